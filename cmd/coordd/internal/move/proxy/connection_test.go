package proxy

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/coordd/coordd/cmd/coordd/internal/move"
)

func TestShutdownDeliversPoppedElement(t *testing.T) {
	f := newFixture(t)
	c := f.client()
	c.send("BRPOP jobs 0", "GET lock:a")
	pop := f.redis.receive("BRPOP jobs 0")
	f.await(func() bool {
		return f.count(func(c *connection) bool { return c.sharedRedis.Load().clientID.Load() > 0 }) > 0
	})
	f.stop()
	unblock := f.redis.receive("CLIENT UNBLOCK 7")
	c.send("GET unread")
	pop.send("+job") // Redis has popped it just before
	f.node.receive("GET lock:a").send(":1")
	unblock.send(":0")
	c.expect("+job", ":1")
}

func TestShutdownDoesNotReportTimeoutOfBlockedCommand(t *testing.T) {
	f := newFixture(t)
	c := f.client()
	c.roundTrip("BRPOP jobs 0", f.redis)
	c.send("BRPOP jobs 0")
	pop := f.redis.receive("BRPOP jobs 0")
	f.stop()
	f.redis.receive("CLIENT UNBLOCK 7").send(":1")
	pop.send("*-1")
	c.expectEnd()
}

func TestShutdownClosesPoppingConnectionsFirst(t *testing.T) {
	f := newFixture(t)
	worker, second := f.client(), f.client()
	second.roundTrip("PING", f.redis)
	worker.roundTrip("BRPOP jobs 0", f.redis)
	worker.send("BRPOP jobs 0")
	pop := f.redis.receive("BRPOP jobs 0")
	f.stop()
	unblock := f.redis.receive("CLIENT UNBLOCK 7")
	pop.send("+job")
	worker.expect("+job")
	second.roundTrip("HSET unacked 1 job", f.redis)
	unblock.send(":0")
	worker.expectEnd()
	second.expectEnd()
}

func TestShutdownDeliversElementOfMovedList(t *testing.T) {
	f := newFixture(t)
	c := f.client()
	c.send("BLPOP lock:signal 0")
	pop := f.node.receive("BLPOP lock:signal 0.100")
	f.stop()
	f.await(func() bool {
		return f.count(func(c *connection) bool { return !c.stopping.Load() }) == 0
	})
	pop.send("+signal")
	c.expect("+signal")
	c.expectEnd()
}

func TestLateReplyClosesConnection(t *testing.T) {
	f := newFixture(t)
	c := f.client()
	c.send("SETNX lock:a me")
	upstream := f.node.receive("SETNX lock:a me")
	f.permitEnded.Store(true)
	upstream.send(":1")
	c.expectEnd()
}

func TestMovedNamesFailAtOnceDuringOutage(t *testing.T) {
	f := newFixture(t)
	f.loseCoordd()
	c := f.client()
	c.send("GET lock:a", "PUBLISH lock:c 1", "SUBSCRIBE lock:c", "PSUBSCRIBE lock:*",
		"SSUBSCRIBE lock:c", "SUBSCRIBE news lock:c", "GET cache:a")
	f.redis.receive("GET cache:a").send(":1")
	c.expect("-LOADING", "-LOADING", "-LOADING", "-LOADING", "-LOADING", "-LOADING", ":1")
}

const renewal = "EVALSHA 6a3d31570dc6f4b0bd32bcdc8e75667747c6f635 "

func TestRenewalIsSplitBySide(t *testing.T) {
	f := newFixture(t)
	c := f.client()
	c.send(renewal + "3 lock:a job lock:b 30 A J B")
	f.redis.receive(renewal+"1 job 30 J").send("*1", ":1")
	f.node.receive(renewal+"2 lock:a lock:b 30 A B").send("*2", ":0", ":1")
	c.expect("*3", ":0", ":1", ":1")

	f.loseCoordd()
	c.send(renewal + "2 lock:a job 30 A J")
	f.redis.receive(renewal+"1 job 30 J").send("*1", ":1")
	c.expect("-LOADING")
	// An error for a full batch would make Redisson skip the next batches.
	c.send(renewal + "100 job " + strings.Repeat("lock:a ", 99) + "30" + strings.Repeat(" J", 100))
	f.redis.receive(renewal+"1 job 30 J").send("*1", ":0")
	c.expect("*100", ":0", ":1")
}

func TestRenewalOfReadLocksIsSplitByItsHash(t *testing.T) {
	for _, hash := range []string{
		"38d2b478dfbe264ab67c221b7e4be62245f00ba0", // Redisson 4.8
		"460fc07f13986fe65befb09ee5e5dbc7e5a5c3c3", // Redisson 4.9
	} {
		f, script := newFixture(t), "EVALSHA "+hash+" "
		c := f.client()
		c.send(script + "4 lock:a lock:a:t job job:t 30 2 A B 1 J")
		f.redis.receive(script+"2 job job:t 30 1 J").send("*1", ":1")
		f.node.receive(script+"2 lock:a lock:a:t 30 2 A B").send("*1", ":0")
		c.expect("*2", ":0", ":1")
	}
}

func TestRenewalOfWaitersIsSplitBySide(t *testing.T) {
	const script = "EVALSHA 06daf4d397ae38bffd2c85a2a01394011f537908 "
	f := newFixture(t)
	c := f.client()
	for _, test := range []struct{ redis, node, want string }{
		{"$-1", "$-1", "$-1"}, {"$-1", "-ERR node", "-ERR node"}, {"-ERR redis", "$-1", "-ERR redis"},
	} {
		c.send(script + "4 lock:a lock:a:t job job:t 30 300 2 A B 1 J")
		f.redis.receive(script + "2 job job:t 30 300 1 J").send(test.redis)
		f.node.receive(script + "2 lock:a lock:a:t 30 300 2 A B").send(test.node)
		c.expect(test.want)
	}
}

func TestMovedNamesSurviveRedisOutage(t *testing.T) {
	f := newFixture(t)
	holder, cache := f.client(), f.client()
	holder.roundTrip("GET lock:a", f.node)
	cache.send("AUTH viewer secret")
	cache.expect("+OK")
	cache.roundTrip("GET cache:a", f.redis)
	holder.send("INCR cache:n", renewal+"2 job lock:a 30 J A")
	f.redis.receive("INCR cache:n")
	f.redis.receive(renewal + "1 job 30 J")
	f.loseRedis()
	cache.expectEnd()
	f.node.receive(renewal+"1 lock:a 30 A").send("*1", ":1")
	holder.expect("-ERR", "-ERR")

	late, unknown := f.client(), f.client()
	late.send("AUTH viewer secret", "PING", "GET cache:a", "DEL lock:a")
	late.expect("+OK", "+PONG", "-LOADING", "-NOPERM")
	late.roundTrip("GET lock:a", f.node)
	unknown.send("AUTH viewer wrong")
	unknown.expectEnd()
}

func TestIdleRedisConnectionIsRestored(t *testing.T) {
	f := newFixture(t)
	c := f.client()
	c.roundTrip("GET lock:a", f.node)
	check(t, c.roundTrip("SELECT 2", f.redis).Close())
	f.await(func() bool {
		return f.count(func(c *connection) bool { return c.sharedRedis.Load().usable() }) == 0
	})
	c.send("GET cache:a")
	f.redis.receive("SELECT 2").send("+OK")
	f.redis.receive("GET cache:a").send(":2")
	c.expect(":2")
}

func TestIdleConnectionsLeaveFailedNode(t *testing.T) {
	f := newFixture(t)
	first, second := f.client(), f.client()
	second.roundTrip("GET lock:a", f.node)
	first.send("GET lock:a")
	check(t, f.node.receive("GET lock:a").Close())
	first.expectEnd()
	second.roundTrip("GET lock:a", f.nextNode)
}

func TestRevisionWaitsOnlyForCommandsOnAddedPrefix(t *testing.T) {
	f := newFixture(t)
	worker, waiter := f.client(), f.client()
	worker.send("BLPOP jobs 0")
	f.redis.receive("BLPOP jobs 0")
	waiter.send("BLPOP cron:signal 0")
	pop := f.redis.receive("BLPOP cron:signal 0")
	record := f.Record
	record.Pending, record.Revision = []string{"cron:"}, 9
	f.setRecord(record)
	check(t, f.checkPrimary(t.Context()))
	f.await(func() bool {
		return f.count(func(c *connection) bool { return c.adopted.Load() > 0 }) > 0
	})
	predates := func(c *connection) bool { return c.sharedRedis.Load().predates(f.table.Load()) }
	confirmed := func() (is bool) {
		f.observed.update(func(r *move.Report) { is = r.Revision == 9 })
		return is
	}
	if f.count(predates) != 1 || confirmed() {
		t.Fatal("a pop of an added name without a permit does not delay the confirmation")
	}
	pop.send(":1")
	f.await(confirmed)
}

func TestSlowClientGetsAllReplies(t *testing.T) {
	f := newFixture(t)
	const replies = 64
	c, value := f.client(), "+"+strings.Repeat("v", backlogBytes)+"\r\n"
	var upstream *peer
	for range replies {
		c.send("GET page")
		upstream = f.redis.receive("GET page")
	}
	go func() { _, _ = io.WriteString(upstream, strings.Repeat(value, replies)) }()
	above := func(limit int) bool {
		return f.count(func(c *connection) bool { return c.output.Waiting() > limit }) > 0
	}
	for range replies / 8 {
		f.await(func() bool { return above(backlogBytes) })
		if above(3 * backlogBytes) {
			t.Fatal("the proxy reads replies faster than its client")
		}
		c.expect(value)
	}
	c.send("GET lock:a") // it must not wait until the client reads
	f.node.receive("GET lock:a").send(":1")
	c.expect(append(slices.Repeat([]string{value}, replies*7/8), ":1")...)
}
