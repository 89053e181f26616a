//go:build integration && linux

package conformance

import (
	"testing"
	"time"

	"github.com/coordd/coordd/internal/testkit"
)

// handOverLimit is how long leave and close wait by default.
const handOverLimit = 25 * time.Second

// leaving is a call of leave.
type leaving struct{ object }

func (p pool) leave(options ...fields) leaving {
	p.r.Helper()
	return leaving{p.op("pool_leave", options...)}
}

func (l leaving) gives(want bool) event {
	l.r.Helper()
	e := l.expect("leave", l.await("pool_left"), ok)
	if (e.number("has_left") == 1) != want {
		l.r.Fatalf("leave gave %v, want %v", !want, want)
	}
	return e
}

// promptly fails the case if a call that must not wait has taken half of the limit of a wait.
func (r *run) promptly(what string, start time.Time, end event) {
	r.Helper()
	if d := end.at().Sub(start); d > handOverLimit/2 {
		r.Errorf("%s has waited for %v", what, d)
	}
}

func leaveKeepsTheLocker(r *run, s poolSubject) {
	s.leave().gives(true) // there is no worker
	m := s.run()
	s.assign(0)
	started, h, lock := m.started(), s.serve(0).entered(), s.lock(r.name)
	leave := s.leave()
	m.stops(started, false)
	time.Sleep(500 * time.Millisecond)
	leave.lacks("pool_left", "leave has returned during a block")
	h.leave(ok)
	leave.gives(true)
	m.ends(ok)

	s.awaitRoute(0, s.other())
	if e := s.serve(0).fails(notOwner); e.Get("worker") != s.other() {
		r.Errorf("the refusal names %v", e.Values)
	}
	lock.leave(ok)
	s.cycle(r.name)
	s.leave().gives(true)

	again := s.run()
	s.assign(1)
	again.started()
	s.leave().gives(true)
	again.ends(ok)
}

func closeDoesNotWaitAfterALateLeave(r *run, s poolSubject) {
	const limit = 300 * time.Millisecond
	m := s.run()
	s.assign(0)
	started, h := m.started(), s.serve(0).entered()
	start := time.Now()
	late := s.leave(fields{"timeout_ms": limit}).gives(false)
	if d := late.at().Sub(start); d < limit*9/10 {
		r.Errorf("leave has given up after %v", d)
	}
	r.promptly("leave", start, late)
	r.promptly("close", time.Now(), s.call("close").await("closed"))

	// The hand-over goes on.
	m.stops(started, false)
	m.undisturbed()
	h.leave(ok)
	m.ends(ok)
	if s.tap != nil {
		s.awaitOwner(0, rivalID)
	}
}

func TestLeaveAndCloseGiveUpAtTheirLimit(t *testing.T) {
	for name, wait := range map[string]func(pool) event{
		"leave": func(p pool) event { return p.leave().gives(false) },
		"close": func(p pool) event { return p.call("close").await("closed") },
	} {
		t.Run(name, func(t *testing.T) {
			eachAsPoolUser(t, func(r *run) {
				p, _ := r.tappedPool(1, "DRAIN", "600000")
				defer p.call("close")
				m := p.run(fields{"no_work": 1})
				h := p.awaitServe(0, ok)
				start := time.Now()
				if d := wait(p).at().Sub(start); d < handOverLimit-100*time.Millisecond {
					r.Errorf("%s has given up after %v", name, d)
				}
				m.undisturbed()
				h.leave(ok)
				m.ends(ok)
			})
		})
	}
}

func TestLeaveAndCloseDoNotWaitForTheirCaller(t *testing.T) {
	t.Parallel()
	for _, calls := range []string{"leave", "close"} {
		for _, inside := range []string{"function", "load", "save", "health", "block"} {
			t.Run(calls+"-in-"+inside, func(t *testing.T) {
				eachPoolSubject(t, func(r *run, s poolSubject) { callInside(r, s, calls, inside) })
			})
		}
	}
}

func callInside(r *run, s poolSubject, calls, inside string) {
	call := fields{"calls": calls, "inside": inside}
	m := s.run(stateful, call, fields{"health": "ok"})
	s.control("assign", 0, func() {
		r.pin(0, workerID)
		testkit.Eventually(r, timeout, "the worker gets the partition", func() bool {
			s.rival.handOver()
			return m.has("loading")
		})
	})
	m.await("loading")
	start, caller, block := time.Now(), m.object, (*hold)(nil)
	switch inside {
	case "save":
		m.started()
		s.revoke(0)
	case "health":
		block = s.serve(0).entered() // the worker cannot end before this does
		m.setHealth(s.locker, "call")
	case "block":
		block = s.serve(0, call).entered()
		caller = block.object
	}
	called := caller.await("called")
	r.promptly(calls, start, called)
	if called.number("has_left") != 0 {
		r.Error("leave gave true before the worker had ended")
	}
	if block != nil {
		block.leave(ok)
	}
	if m.await("saved").number("lost") != 0 {
		r.Error("the partition was lost before its save had ended")
	}
	m.ends(ok)
}

// leaveBesideRival begins a leave of a worker with all partitions, of which two may move at once.
func leaveBesideRival(r *run, options ...string) (pool, member, rivalWorker, leaving) {
	r.Helper()
	p, _ := r.tappedPool(48, append([]string{"MOVES", "2"}, options...)...)
	m := p.run(fields{"stop_ms": 5 * time.Second})
	for range p.partitions {
		m.started()
	}
	v := r.rivalWorker(rivalID, rivalAddress)
	return p, m, v, p.leave()
}

func TestLeaveWithoutAWarmUpMovesAllPartitionsTogether(t *testing.T) {
	onlyOnNewNodes(t)
	eachAsPoolUser(t, func(r *run) {
		// At the cluster's pace, this leave would take two minutes.
		p, m, _, leave := leaveBesideRival(r)
		defer p.call("close")
		leave.gives(true)
		var moves []event
		for range p.partitions {
			moves = append(moves, m.await("moving"))
			if moves[len(moves)-1].number("lost") != 0 {
				r.Fatal("a partition was lost")
			}
			if !m.has("stopped") {
				r.Fatal("leave has returned before all functions")
			}
			m.await("stopped")
		}
		if d := moves[len(moves)-1].at().Sub(moves[0].at()); d < 500*time.Millisecond {
			r.Errorf("all partitions were told to move within %v, want the first ones earlier", d)
		}
		m.ends(ok)
		p.awaitOwner(p.partitions-1, rivalID)
	})
}

func TestLeaveWithAWarmUpWaitsForTheCluster(t *testing.T) {
	eachAsPoolUser(t, func(r *run) {
		p, m, v, leave := leaveBesideRival(r, "WARMUP", "600000")
		defer p.call("close")
		time.Sleep(5 * time.Second)
		m.undisturbed() // the rival has reported no partition as ready
		leave.lacks("pool_left", "leave has returned during the warm-up")
		p.serve(0).entered().leave(ok)
		r.must(r.do("POOL.EVICT", r.name, workerID, "REASON", "test", "NOW").Err())
		v.release()
		m.ends(ok)
	})
}

func TestRefusedLeaveIsRepeated(t *testing.T) {
	eachAsPoolUser(t, func(r *run) {
		p, tap := r.tappedPool(1)
		defer p.call("close")
		m := p.run()
		started := m.started()
		tap.set(refuse("ERR test", poolSync))
		leave := p.leave()
		tap.awaitReport(time.Time{}, "LEAVING", true)
		tap.awaitMore(poolSync, 3)
		m.undisturbed()
		tap.set(nil)
		m.stops(started, false)
		leave.gives(true)
		m.ends(ok)
	})
}
