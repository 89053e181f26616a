//go:build integration && linux

package conformance

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/internal/testkit/testsize"
)

// failover controls the leader of a cluster that the interfaces share.
type failover struct {
	// fail and repair wait until every run has called them or has ended. They then act once.
	fail, repair func()
}

// throughFailover runs a case for all interfaces at once. The leader is paused, or else killed.
func throughFailover(t *testing.T, paused bool, body func(*run, failover)) {
	owner := newRun(t, suite.programs[0])
	c := owner.newCluster(3, nil)
	owner.must(c.Start(t.Context()))
	var failing, repairing, running sync.WaitGroup
	failing.Add(len(suite.programs))
	repairing.Add(len(suite.programs))
	var leader *localcluster.Node
	fail := sync.OnceValue(func() (err error) {
		failing.Wait()
		if leader, _, err = c.Leader(t.Context()); err != nil {
			return err
		}
		if paused {
			return leader.Process.Suspend()
		}
		leader.Kill()
		return nil
	})
	repair := sync.OnceValue(func() error {
		repairing.Wait()
		if paused {
			return leader.Process.Resume()
		}
		return c.Start(t.Context())
	})
	for _, p := range suite.programs {
		mayFail, mayRepair := sync.OnceFunc(failing.Done), sync.OnceFunc(repairing.Done)
		// Parallel subtests would wait for each other if -parallel were below their number.
		running.Go(func() {
			defer mayRepair()
			defer mayFail()
			t.Run(p.name, func(t *testing.T) {
				r := newRun(t, p)
				r.cluster, r.user = c, fullUser
				body(r, failover{
					fail:   func() { mayFail(); r.must(fail()) },
					repair: func() { mayRepair(); r.must(repair()) },
				})
			})
		})
	}
	running.Wait()
}

// withBothFaults runs a case through a killed and through a paused leader, each in its own cluster.
func withBothFaults(t *testing.T, body func(*run, failover)) {
	for name, paused := range map[string]bool{"killed": false, "paused": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			throughFailover(t, paused, body)
		})
	}
}

// Calls without a wait have five seconds, so no other case runs meanwhile.
func TestEveryCallThroughAFailover(t *testing.T) {
	withBothFaults(t, func(r *run, f failover) {
		_, l := r.lockerAt(true)
		_, stopping := r.lockerAt(true)
		a, b, c, job := r.numbered(1), r.numbered(2), r.numbered(3), r.numbered(4)
		leader := l.lock("", several(a, b), fields{"meta": "leader"})
		leader.send("wait_lost")
		standby := l.start("", several(c, b), fields{"meta": "standby"})
		r.awaitQueued(b, 1)
		kept, abandoned := stopping.lock(r.name), stopping.start(a)
		r.awaitQueued(a, 1)
		l.once(job, "1").entered().finish()
		running := l.once(job, "2").entered()
		limited := fields{"max_hold_ms": shortTTL}
		hung, committed := l.lock(r.numbered(5), limited), l.lock(r.numbered(6), limited)
		committed.done()
		successor := l.start(r.numbered(5))

		f.fail()
		running.send("leave")
		finished, fresh := l.once(job, "1"), l.once(r.numbered(7), "1")
		pair := l.start("", several(r.numbered(8), r.numbered(9)), noWait)
		closeCall := stopping.call("close")
		l.heldBy(b, leader, "leader")
		finished.skips(alreadyDone)
		fresh.entered().finish()
		pair.entered().leave(ok)
		if e := running.expect("once", running.await("left"), ok); e.Get("outcome") != ran {
			r.Errorf("once gave %q after its work", e.Get("outcome"))
		}
		l.once(job, "2").skips(alreadyDone)
		closeCall.await("closed")
		abandoned.fails(closed)
		f.repair() // a paused node now runs the requests that it has received

		successor.entered()
		hung.is(lost)
		hung.leave(lost)
		successor.leave(ok)
		l.cycle(r.numbered(6))
		committed.is(lost)
		committed.leave(ok)
		kept.leave(ok)
		standby.waiting()
		if leader.has("waited") {
			r.Error("the failover has ended the wait for a loss")
		}
		leader.leave(ok)
		l.heldBy(c, standby.entered(), "standby")
		standby.leave(ok)
		l.once(job, "2").skips(alreadyDone)
		for i := 1; i <= 9; i++ {
			r.awaitFree(r.numbered(i))
		}
		r.awaitFree(r.name)
	})
}

// schedule is a job that several instances start at each tick.
type schedule struct {
	failover
	job string
	// failoverTick is the tick in whose work the leader fails.
	failoverTick int
	working      atomic.Int32
	// These count the work of each tick.
	attempts, successes []atomic.Int32
}

// runTick repeats once, as a job queue does, until the tick has succeeded here or elsewhere.
func (s *schedule) runTick(l locker, tick int) {
	r := l.r
	for start := time.Now(); time.Since(start) < timeout; time.Sleep(250 * time.Millisecond) {
		h := l.once(s.job, fmt.Sprint(tick))
		e, entered := h.awaitEither("entered", "left")
		switch {
		case entered && s.work(h, tick), e.Get("outcome") == alreadyDone:
			return
		case !entered && e.kind() != unavailable && e.Get("outcome") != runningElsewhere:
			r.Fatalf("once gave %v", e)
		}
	}
	r.Fatalf("tick %d has not succeeded", tick)
}

// work reports whether it has succeeded. The first attempt at every other tick fails.
func (s *schedule) work(h *hold, tick int) bool {
	if s.working.Add(1) > 1 {
		h.r.Errorf("the work of tick %d overlaps other work", tick)
	}
	fails := s.attempts[tick].Add(1) == 1 && tick%2 == 0
	time.Sleep(200 * time.Millisecond)
	if tick == s.failoverTick {
		s.fail()
	}
	s.working.Add(-1)
	if fails {
		h.leave(workFailed, fields{"fail": 1})
		return false
	}
	s.successes[tick].Add(1)
	h.done()
	h.finish()
	return true
}

// Two instances start each tick together. The copy of the third is late, and for every other tick
// it comes after the next tick. In the full form, each instance is a process.
func TestOnceRunsEachTickOnce(t *testing.T) {
	const period, instances = 5 * time.Second, 3
	ticks := testsize.Pick(3, 13)
	body := func(r *run, f failover) {
		s := &schedule{
			failover: f, job: r.name, failoverTick: ticks/2 | 1,
			attempts: make([]atomic.Int32, ticks), successes: make([]atomic.Int32, ticks),
		}
		var lockers []locker
		for i := range instances {
			if testsize.Full() {
				r.ownWorker()
			}
			_, l := r.lockerAt(i != 0)
			lockers = append(lockers, l)
		}
		var calls sync.WaitGroup
		start := time.Now()
		for tick := range ticks {
			for i, l := range lockers {
				due := start.Add(time.Duration(tick) * period)
				if i == tick%instances {
					due = due.Add(period/5 + time.Duration(tick%2)*period)
				}
				calls.Go(func() {
					time.Sleep(time.Until(due))
					r.subcase(fmt.Sprintf("tick-%d-at-%d", tick, i), func(r *run) {
						s.runTick(locker{object{r, l.worker, l.id}}, tick)
					})
				})
			}
		}
		calls.Wait()
		for tick := range ticks {
			if count := s.successes[tick].Load(); count != 1 {
				r.Errorf("tick %d has succeeded %d times", tick, count)
			}
		}
	}
	t.Parallel()
	if testsize.Full() {
		withBothFaults(t, body)
	} else {
		throughFailover(t, false, body)
	}
}
