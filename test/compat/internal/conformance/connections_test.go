//go:build integration && linux

package conformance

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/internal/testkit/haproxy"
	"github.com/coordd/coordd/internal/testkit/relay"
	"github.com/coordd/coordd/internal/testkit/respproxy"
	"github.com/coordd/coordd/internal/testkit/testsize"
)

func TestIdleLocker(t *testing.T) {
	each(t, func(r *run) {
		l, tap := r.tapped()
		h, waiter := l.lock(r.name, fields{"ttl_ms": safeTTL}), l.start(r.name)
		r.awaitQueued(r.name, 1)
		h.leave(ok)
		waiter.entered().leave(ok)
		tap.awaitClosed()
		time.Sleep(time.Second)
		tap.expectQuiet(testsize.Pick(3*time.Second, 40*time.Second))
		l.cycle(r.name, noWait)

		// A load balancer closes idle connections.
		tap.Disconnect()
		accepted := tap.accepted()
		time.Sleep(time.Second)
		if tap.accepted() > accepted {
			r.Error("the idle Locker has connected again")
		}
		l.cycle(r.name, noWait)

		// Address translation forgets them silently.
		wait, _ := r.gate()
		accepted = tap.accepted()
		tap.set(func(c call, _ *respproxy.Message) func(*respproxy.Message) {
			if c.connection <= accepted {
				wait()
			}
			return nil
		})
		l.cycle(r.name, noWait)
		r.awaitFree(r.name)
	})
}

func TestSilentNodeIsLeft(t *testing.T) {
	each(t, func(r *run) {
		link, healthy := r.relay(0), r.cluster.Nodes[1].RedisAddr
		l := r.locker(link.Address, healthy)
		h := l.lock(r.numbered(1), fields{"ttl_ms": 9 * time.Second})
		link.Hold(relay.ToServer)
		for name, l := range map[string]locker{"an open": l, "a new": r.locker(link.Address, healthy)} {
			start := time.Now()
			next := l.lock(r.name)
			r.took("leaving "+name+" connection", start, 0, 1500*time.Millisecond)
			next.leave(ok)
		}
		r.eventually("the hold is renewed at another node", func() bool {
			h.is(ok)
			return number(r.holder(r.numbered(1)), "held_ms") > 5000 && h.check(4*time.Second).kind() == ok
		})
		h.leave(ok)
	})
}

func TestTimeoutsGrow(t *testing.T) {
	each(t, func(r *run) {
		l, tap := r.tapped()
		tap.set(afterReply(func(*respproxy.Message) { time.Sleep(1500 * time.Millisecond) },
			"INFO", open, acquire, closing))
		l.cycle(r.name)
		r.awaitFree(r.name)
	})
}

func TestRetriesBackOffWithJitter(t *testing.T) {
	each(t, func(r *run) {
		const duration = 6 * time.Second
		var taps []*tap
		var holds []*hold
		for i := range 3 {
			l, tap := r.tapped()
			tap.set(refuse("BUSY test", open))
			taps, holds = append(taps, tap), append(holds, l.start(r.numbered(i)))
		}
		time.Sleep(duration)
		var pauses []time.Duration
		for _, tap := range taps {
			calls := tap.seen(open)
			tap.set(nil)
			if len(calls) < 3 || len(calls) > 25 {
				r.Fatalf("the package made %d attempts in %v", len(calls), duration)
			}
			for i := max(1, len(calls)-4); i < len(calls); i++ {
				pauses = append(pauses, calls[i].at.Sub(calls[i-1].at))
			}
		}
		if slices.Max(pauses)-slices.Min(pauses) < 100*time.Millisecond {
			r.Errorf("the last pauses have no jitter: %v", pauses)
		}
		for _, h := range holds {
			h.entered().leave(ok)
		}
	})
}

func TestRenewalsArePipelined(t *testing.T) {
	each(t, func(r *run) {
		l, tap := r.tapped()
		var holds []*hold
		for i := range 20 {
			holds = append(holds, l.start(r.numbered(i), fields{"ttl_ms": 12 * time.Second}))
		}
		for _, h := range holds {
			h.entered()
		}
		waiter := l.start(r.numbered(0), fields{"ttl_ms": 12 * time.Second})
		tap.set(afterReply(func(*respproxy.Message) { time.Sleep(30 * time.Millisecond) }, renew))
		tap.awaitMore(renew, len(holds))
		if !slices.ContainsFunc(tap.seen(renew), func(c call) bool { return c.pipelined }) {
			r.Error("each renewal waited for the reply to the previous one")
		}
		for _, h := range holds {
			h.leave(ok)
		}
		waiter.entered().leave(ok)
	})
}

func TestDistantClient(t *testing.T) {
	each(t, func(r *run) {
		// The distance is the time of a round trip, and in the full form also that of one direction.
		delays := []time.Duration{200 * time.Millisecond, 400 * time.Millisecond}
		for _, delay := range delays[:testsize.Pick(1, 2)] {
			link := r.relay(delay)
			l := r.locker(link.Address)
			h := l.lock(r.name, noWait, fields{"ttl_ms": 15 * time.Second})
			link.Reset()
			l.cycle(r.numbered(1), noWait)
			link.Reset()
			session := text(r.holder(r.name), "session")
			deadline := number(r.do("SESSION.INFO", session), "deadline_ms")
			r.eventually("the hold is renewed", func() bool {
				return number(r.do("SESSION.INFO", session), "deadline_ms") > deadline
			})
			h.leave(ok)
			r.awaitFree(r.name)
		}
	})
}

func TestNodeOfAnotherCluster(t *testing.T) {
	each(t, func(r *run) {
		other := r.newCluster(1, nil)
		r.must(other.Start(r.Context()))
		own, foreign := r.tap(), r.tap()
		l := r.locker(own.Address, foreign.Address)
		h := l.lock(r.name, fields{"ttl_ms": 15 * time.Second})
		foreign.leadTo(other)
		sessionCommands := []string{open, renew, closing, acquire, await}
		before := len(foreign.seen(sessionCommands...))

		// The other cluster would grant the held lock at once.
		own.set(refuse("LOADING test"))
		own.Disconnect()
		second := l.start(r.name)
		asked := len(foreign.seen("INFO"))
		r.eventually("the other cluster is tried three times", func() bool {
			second.waiting()
			return len(foreign.seen("INFO")) >= asked+3
		})
		own.set(nil)
		r.awaitQueued(r.name, 1)
		h.leave(ok)
		second.entered()
		if calls := foreign.seen(sessionCommands...); len(calls) > before {
			r.Fatalf("the other cluster got %s", calls[before].command)
		}

		// When all endpoints lead to the other cluster, it has replaced the first.
		own.leadTo(other)
		moved := time.Now()
		r.eventually("the Locker uses the new cluster", func() bool {
			return l.start(r.numbered(1), noWait, fields{"work_ms": 0}).await("left").kind() == ok
		})
		second.awaitLoss()
		second.leave(lost)
		session := text(r.holder(r.name), "session")
		for _, c := range slices.Concat(own.seen(renew), foreign.seen(renew)) {
			if c.at.After(moved) && c.words[1] == session {
				r.Error("a session of the former cluster was renewed at the new one")
			}
		}
	})
}

// The tap makes the second cluster claim that it was restored from a backup of the first.
func TestRestoredCluster(t *testing.T) {
	each(t, func(r *run) {
		restored := r.newCluster(1, nil)
		r.must(restored.Start(r.Context()))
		id := regexp.MustCompile(`cluster_id:(\w+)`).FindSubmatch(r.do("INFO", "coordd").Text)[1]
		l, tap := r.tapped()
		h := l.lock(r.name)
		tap.set(afterReply(func(reply *respproxy.Message) {
			info := strings.Replace(string(reply.Text), "predecessors:", "predecessors:"+string(id), 1)
			reply.Raw = fmt.Appendf(nil, "$%d\r\n%s\r\n", len(info), info)
		}, "INFO"))
		tap.leadTo(restored)
		l.cycle(r.numbered(1))
		h.awaitLoss()
		h.leave(lost)

		// The former cluster may come back, but it must not be used again.
		tap.leadTo(r.cluster)
		tap.set(nil)
		l.start(r.numbered(1), noWait).fails(unavailable)
	})
}

func TestTwoConnectionsSuffice(t *testing.T) {
	each(t, func(r *run) {
		l := r.lockerWithQuota("connections=2")
		h := l.lock(r.name)
		waiter := l.start(r.name)
		r.awaitQueued(r.name, 1)
		time.Sleep(2 * time.Second)
		waiter.waiting()
		h.leave(ok)
		waiter.entered().leave(ok)
	})
}

func TestLoadBalancer(t *testing.T) {
	each(t, func(r *run) {
		r.cluster = r.newCluster(3, nil)
		r.must(r.cluster.Start(r.Context()))
		var servers []haproxy.Server
		for _, n := range r.cluster.Nodes {
			servers = append(servers, haproxy.Server{Name: n.Name, Address: n.RedisAddr, HTTP: n.HTTPAddr})
		}
		address := r.closedAddress()
		config, err := haproxy.Manual(filepath.Join(suite.root, haproxy.Page), address, servers)
		r.must(err)
		group, dir := r.group()
		_, err = haproxy.Start(r.Context(), group, dir, config, address)
		r.must(err)
		leader, _, err := r.cluster.Leader(r.Context())
		r.must(err)
		r.workThrough(r.locker(address), leader.Kill)
	})
}
