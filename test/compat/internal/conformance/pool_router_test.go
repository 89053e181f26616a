//go:build integration && linux

package conformance

import (
	"encoding/hex"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coordd/coordd/internal/testkit/respproxy"
	"github.com/coordd/coordd/ring"
)

func TestPartitionAgreesWithGo(t *testing.T) {
	eachAsPoolUser(t, func(r *run) {
		l, tap := r.tapped()
		random := rand.New(rand.NewPCG(1, 2))
		letters := []rune("az09 :/%+éü€語😀\U0010ffff")
		counts := []int{65536, 65535, 4096, 1000, 7, 1}
		// xxhash64 reads steps of 32, 8, 4 and 1 bytes.
		for length := range 140 {
			raw, word := make([]byte, length), make([]rune, length)
			for i := range length {
				raw[i], word[i] = byte(random.Uint32()), letters[random.IntN(len(letters))]
			}
			long := strings.Repeat(string(word), length)
			for i, c := range []struct{ key, field, value string }{
				{string(raw), "hex", hex.EncodeToString(raw)},
				{string(word), "key", string(word)},
				{long, "key", long},
			} {
				count := counts[i*length%len(counts)]
				e := l.call("pool_partition", fields{
					"pool": r.numbered(count), "partitions": count, c.field: c.value,
				}).await("partition")
				want := ring.Partition(c.key, count)
				if l.expect("partition", e, ok).number("partition") != int64(want) {
					r.Fatalf("%.200q is in partition %s of %d, want %d",
						c.key, e.Get("partition"), count, want)
				}
			}
		}
		if tap.accepted() > 0 {
			r.Error("the Locker has connected to compute a partition")
		}
	})
}

// routedPool returns a router of a pool whose two partitions belong to the worker "a", and a
// function that moves a partition between "a" and "b".
func (r *run) routedPool() (_ pool, _ *tap, move func(partition int, worker string)) {
	r.Helper()
	p, tap := r.tappedPool(2)
	a, b := r.rivalWorker("a", "a:80"), r.rivalWorker("b", "b:80")
	move = func(partition int, worker string) { p.move(partition, worker, a, b) }
	move(0, "a")
	move(1, "a")
	p.awaitRoute(0, "a")
	return p, tap, move
}

func dropPush(push *respproxy.Message) { push.Raw = nil }

func TestOwnerFollowsByPushes(t *testing.T) {
	eachAsPoolUser(t, func(r *run) {
		p, tap, move := r.routedPool()
		defer p.close()
		const moves = 12
		for i := range moves {
			worker := []string{"b", "a"}[i%2]
			move(0, worker)
			route := p.awaitRoute(0, worker)
			if route.Get("address") != worker+":80" ||
				route.number("token") != number(p.ownerOf(0), "token") {
				r.Fatalf("the route is %v", route.Values)
			}
		}
		if requests := len(tap.seen(poolWatch, poolTable)); requests >= moves {
			r.Errorf("the router sent %d requests for %d moves", requests, moves)
		}
		if len(tap.seen(open, "POOL.OWNER", "POOL.CREATE")) > 0 {
			r.Error("the router sent more than requests for the table")
		}
	})
}

func TestTableWithAGapIsNotApplied(t *testing.T) {
	eachAsPoolUser(t, func(r *run) {
		p, tap, move := r.routedPool()
		defer p.close()
		tap.beforePushes(dropPush)
		move(0, "b")
		time.Sleep(300 * time.Millisecond) // the node combines pushes
		tap.beforePushes(nil)
		move(1, "b")
		p.awaitRoute(1, "b")
		if worker := p.owner(0).Get("worker"); worker != "b" {
			r.Errorf("the table has missed a change: partition 0 belongs to %q", worker)
		}
	})
}

func TestTableDoesNotGoBack(t *testing.T) {
	eachAsPoolUser(t, func(r *run) {
		p, tap, move := r.routedPool()
		defer p.close()
		var old atomic.Pointer[[]byte]
		tap.beforePushes(func(push *respproxy.Message) { old.Store(new(slices.Clone(push.Raw))) })
		move(0, "b")
		p.awaitRoute(0, "b")
		r.eventually("a push arrives", func() bool { return old.Load() != nil })
		tap.beforePushes(nil)
		move(0, "a")
		want := p.awaitRoute(0, "a").Get("token")
		tap.set(afterReply(func(reply *respproxy.Message) {
			reply.Raw = slices.Concat(reply.Raw, *old.Load())
		}, poolTable, poolWatch))
		if got := p.owner(0, fields{"newer": 1, "wait_ms": 500}).Get("token"); got != want {
			r.Errorf("the table went back from token %s to token %s", want, got)
		}
	})
}

func TestNewerRoute(t *testing.T) {
	eachAsPoolUser(t, func(r *run) {
		p, tap, move := r.routedPool()
		defer p.close()
		start := time.Now()
		if route := p.owner(0, fields{"newer": 1, "wait_ms": 300}); route.Get("worker") != "a" {
			r.Errorf("without a change, the route is %v", route.Values)
		}
		if d := time.Since(start); d < 290*time.Millisecond {
			r.Errorf("the wait for a newer route has ended after %v", d)
		}

		// This call waits for a push.
		newer := fields{"newer": 1, "wait_ms": time.Minute, "key": p.key(0)}
		waiting := p.op("pool_owner", newer)
		move(0, "b")
		if route := waiting.await("route"); route.Get("worker") != "b" {
			r.Errorf("after a move, the route is %v", route.Values)
		}

		// By itself, a router asks only every two seconds.
		want := len(tap.seen(poolTable)) + 10
		r.eventually("a call asks for the changes", func() bool {
			p.expect("owner", p.owner(0, fields{"newer": 1, "wait_ms": 10}), ok)
			return len(tap.seen(poolTable)) >= want
		})

		tap.beforePushes(dropPush)
		move(0, "a")
		before := len(tap.seen(poolWatch, poolTable))
		tap.set(afterReply(func(*respproxy.Message) { time.Sleep(500 * time.Millisecond) }, poolTable))
		var calls []object
		for range 10 {
			calls = append(calls, p.op("pool_owner", newer.with("wait_ms", 1000)))
		}
		for _, c := range calls {
			c.expect("owner", c.await("route"), ok)
		}
		if requests := len(tap.seen(poolWatch, poolTable)) - before; requests >= len(calls) {
			r.Errorf("%d calls sent %d requests", len(calls), requests)
		}
		p.awaitRoute(0, "a")
	})
}

func TestRouterFollowsAPoolThatIsCreatedAgain(t *testing.T) {
	eachAsPoolUser(t, func(r *run) {
		p, _ := r.tappedPool(1)
		defer p.close()
		p.awaitRoute(0, "")
		v := r.rivalWorker("a", "a:80")
		p.awaitRoute(0, "a")
		v.release()
		r.deletePool()
		r.createPool(1)
		r.rivalWorker("b", "b:80")
		p.awaitRoute(0, "b")
	})
}

func TestWatchKeepsNoProcessAlive(t *testing.T) {
	eachAsPoolUser(t, func(r *run) {
		w := r.ownWorker()
		r.routedPool()
		r.must(w.input.Close())
		r.awaitExit()
	})
}

// The interfaces share one cluster, so that it fails only once. No other case runs meanwhile,
// because an election can take very long on saturated processors.
func TestPoolThroughAFailoverAndWithoutAQuorum(t *testing.T) {
	owner := newRun(t, suite.programs[0])
	c := owner.newCluster(3, nil)
	owner.must(c.Start(t.Context()))
	type instance struct {
		router pool
		m      member
		a, b   rivalWorker
	}
	var all []instance
	for _, program := range suite.programs {
		r := newRun(t, program)
		r.cluster, r.user, r.name = c, poolUser, prefix+program.name
		r.createPool(2)
		r.pin(0, workerID)
		_, l := r.lockerAt(true)
		i := instance{router: pool{l, 2}, a: r.rivalWorker("a", "a:80"), b: r.rivalWorker("b", "b:80")}
		defer l.call("close")
		i.router.move(1, "a", i.a, i.b)
		i.m = i.router.run(fields{"ttl_ms": 2 * time.Minute})
		i.router.move(0, workerID, i.a, i.b)
		i.m.started()
		i.router.awaitRoute(1, "a")
		all = append(all, i)
	}
	killLeader := func() {
		leader, _, err := c.Leader(t.Context())
		owner.must(err)
		leader.Kill()
	}
	follow := func(worker string) {
		for _, i := range all {
			i.router.move(1, worker, i.a, i.b)
			i.router.awaitRoute(1, worker)
			i.m.undisturbed()
		}
	}
	killLeader()
	follow("b")

	killLeader()
	var first []object
	for _, i := range all {
		first = append(first, pool{i.router.r.locker(), 2}.op("pool_owner", fields{"key": "k"}))
	}
	for _, o := range first {
		o.expect("owner without a table", o.await("route"), unavailable)
	}
	for _, i := range all {
		if route := i.router.owner(1); route.Get("worker") != "b" {
			t.Errorf("%s: without a quorum, the route is %v", i.router.r.name, route.Values)
		}
		i.router.serve(0).entered().leave(ok)
	}
	owner.must(c.Start(t.Context()))
	follow("a")
}
