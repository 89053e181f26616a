//go:build integration && linux

package conformance

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"os"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/bsm/redislock"
	"github.com/redis/go-redis/v9"

	"github.com/coordd/coordd/internal/testkit/respproxy"
)

var noWait = fields{"wait_ms": 0}

func TestExclusiveLock(t *testing.T) {
	each(t, func(r *run) {
		l, name := r.locker(), r.name+" ü€😀\r\n\"{x}"
		h := l.lock(name, noWait)
		holder := r.holder(name)
		if token := number(holder, "token"); h.token != token {
			r.Errorf("the token is %d, want %d", h.token, token)
		}
		host, err := os.Hostname()
		r.must(err)
		client := fmt.Sprintf(`^%s\[%d\] .*(?i:worker)`, regexp.QuoteMeta(host), r.worker.PID())
		if got := text(holder, "client"); !regexp.MustCompile(client).MatchString(got) {
			r.Errorf("the session's name is %q, want the host, process ID and program", got)
		}
		if ttl := number(r.do("SESSION.INFO", text(holder, "session")), "ttl_ms"); ttl != 30_000 {
			r.Errorf("the default TTL is %d ms, want 30 s", ttl)
		}
		l.start(name, noWait).fails(busy) // locks are not reentrant
		h.is(ok)
		h.leave(ok)
		h.is(lost)
		next := l.lock(name)
		if next.token <= h.token {
			r.Errorf("token %d follows token %d", next.token, h.token)
		}
		if e := next.leave(workFailed, fields{"fail": 1}); e.number("carries_loss") != 0 {
			r.Error("the work's error reports a loss")
		}
		r.awaitFree(name)
	})
}

func TestSharedLock(t *testing.T) {
	each(t, func(r *run) {
		l, shared := r.locker(), fields{"shared": 1}
		first, second := l.lock(r.name, shared, noWait), l.lock(r.name, shared, noWait)
		writer := l.start(r.name)
		r.awaitQueued(r.name, 1)
		first.leave(ok)
		l.start(r.name, noWait).fails(busy)
		writer.waiting()
		second.leave(ok)
		writer.entered()
		l.start(r.name, shared, noWait).fails(busy)
		writer.leave(ok)
	})
}

func TestPermits(t *testing.T) {
	each(t, func(r *run) {
		l, two := r.locker(), fields{"limit": 2}
		first, second := l.lock(r.name, two, noWait), l.lock(r.name, two, noWait)
		l.start(r.name, two, noWait).fails(busy)
		l.start(r.name, fields{"limit": 3}).fails(misconfigured)
		third := l.start(r.name, two)
		r.awaitQueued(r.name, 1)
		first.leave(ok)
		third.entered().leave(ok)
		second.leave(ok)
		r.awaitFree(r.name)
	})
}

func TestAtLeast(t *testing.T) {
	each(t, func(r *run) {
		l := r.locker()
		for i, kind := range []fields{{}, {"limit": 1}} {
			l.cycle(r.numbered(i), kind, fields{"at_least_ms": time.Minute})
			l.start(r.numbered(i), kind, noWait).fails(busy)
		}
		start := time.Now()
		l.cycle(r.name, fields{"at_least_ms": 1500 * time.Millisecond})
		l.cycle(r.name)
		if d := time.Since(start); d < 1400*time.Millisecond {
			r.Errorf("the lock was free after %v", d)
		}
	})
}

func TestHoldAndWaitOutlastTheTTL(t *testing.T) {
	each(t, func(r *run) {
		l, ttl := r.locker(), fields{"ttl_ms": safeTTL}
		h := l.lock(r.name, ttl)
		first := l.start(r.name, ttl)
		r.awaitQueued(r.name, 1)
		second := l.start(r.name, fields{"ttl_ms": time.Minute})
		r.awaitQueued(r.name, 2)
		time.Sleep(safeTTL + time.Second)
		first.waiting()
		h.leave(ok)
		first.entered().is(ok)
		second.waiting()
		first.leave(ok)
		second.entered().leave(ok)
	})
}

func TestServerWakesWaitersInOrder(t *testing.T) {
	each(t, func(r *run) {
		l, tap := r.tapped()
		v := r.rival().take(r.name)
		var waiters []*hold
		for i := range 5 {
			waiters = append(waiters, l.start(r.name))
			r.awaitQueued(r.name, i+1)
		}
		// One wait checks twice a second that the node still serves.
		time.Sleep(2 * time.Second)
		asking := map[string]bool{}
		for _, c := range tap.seen(await) {
			asking[c.words[2]] = true
		}
		if acquires := len(tap.seen(acquire)); len(asking) > 1 || acquires != len(waiters) {
			r.Errorf("%d waiters poll, and there were %d acquires", len(asking), acquires)
		}
		tap.set(refuse("QUOTA test", await)) // so only a push can report a grant
		v.release()
		for i, h := range waiters {
			h.entered()
			for _, later := range waiters[i+1:] {
				later.waiting()
			}
			h.leave(ok)
		}
	})
}

// The tap shortens each wait, so that it ends as one of a day does.
func TestUnlimitedWaitQueuesAgain(t *testing.T) {
	each(t, func(r *run) {
		l, tap := r.tapped()
		tap.set(func(c call, request *respproxy.Message) func(*respproxy.Message) {
			wait := c.option("WAIT")
			if ms, _ := strconv.ParseInt(wait, 10, 64); ms > 3_600_000 && ms <= 86_400_000 {
				request.Raw = bytes.Replace(request.Raw,
					fmt.Appendf(nil, "$%d\r\n%s\r\n", len(wait), wait), []byte("$3\r\n600\r\n"), 1)
			}
			return nil
		})
		v := r.rival().take(r.name)
		endless := l.start(r.name, fields{"wait_ms": unlimited})
		week := l.start(r.name, fields{"wait_ms": 7 * 24 * time.Hour, "work_ms": 0})
		r.eventually("the waits queue three times each", func() bool {
			endless.waiting()
			week.waiting()
			places := map[string]bool{}
			for _, c := range tap.seen(acquire) {
				places[text(c.reply, "waiter")] = true
			}
			return len(places) > 6
		})
		v.release()
		endless.entered().leave(ok)
		week.entered()
	})
}

// No cluster can be given such a token, so the tap replaces it.
func TestTokenKeeps64Bits(t *testing.T) {
	each(t, func(r *run) {
		const token = math.MaxInt64 - 4000
		l, tap := r.tapped()
		field := regexp.MustCompile(`token\r\n:\d+`)
		replace := func(m *respproxy.Message) {
			m.Raw = field.ReplaceAll(m.Raw, fmt.Appendf(nil, "token\r\n:%d", token))
		}
		tap.set(afterReply(replace))
		tap.beforePushes(replace)
		first, second := l.lock(r.name), l.start(r.name)
		r.awaitQueued(r.name, 1)
		first.leave(ok)
		second.entered().leave(ok)
		if first.token != token || second.token != token {
			r.Errorf("the tokens are %d and %d, want %d", first.token, second.token, token)
		}
	})
}

func TestRivalWithRedisLibrary(t *testing.T) {
	each(t, func(r *run) {
		app := r.cluster.App
		client := redis.NewClient(&redis.Options{
			Addr: r.cluster.Nodes[0].RedisAddr, TLSConfig: app.TLS,
			Username: app.User, Password: app.Password, ReadTimeout: timeout,
		})
		defer func() { _ = client.Close() }()
		l := r.locker()
		key, err := redislock.Obtain(r.Context(), client, r.name, time.Minute, nil)
		r.must(err)
		l.start(r.name, noWait).fails(busy)
		h := l.start(r.name)
		r.awaitQueued(r.name, 1)
		r.must(key.Release(r.Context()))
		h.entered()
		_, err = redislock.Obtain(r.Context(), client, r.name, time.Minute, nil)
		if !errors.Is(err, redislock.ErrNotObtained) {
			r.Fatalf("the library's acquire of a held lock gave %v", err)
		}
		h.leave(ok)
		r.awaitFree(r.name)
		_, err = redislock.Obtain(r.Context(), client, r.name, time.Second, nil)
		r.must(err)
		l.cycle(r.name) // after the key has expired
	})
}
