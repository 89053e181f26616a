//go:build integration && linux

package conformance

import "time"

// These cases of TestPoolBehaviour cover load and save.

// stateful is the option for a run with a load and a save.
var stateful = fields{"load": 1, "save": 1}

// loadLimit is how long serve waits for load.
const loadLimit = 5 * time.Second

// inOrder expects that no event was written before the one that precedes it here.
func (r *run) inOrder(events ...event) {
	r.Helper()
	for i, e := range events[1:] {
		if e.at().Before(events[i].at()) {
			r.Errorf("%q came before %q", e.Get("event"), events[i].Get("event"))
		}
	}
}

// haveState expects that the events have the result of load for their token.
func (r *run) haveState(events ...event) {
	r.Helper()
	for _, e := range events {
		if want := "state-" + e.Get("token"); e.Get("state") != want {
			r.Errorf("%q has the state %q, want %q", e.Get("event"), e.Get("state"), want)
		}
	}
}

func loadThenWorkThenSave(r *run, s poolSubject) {
	m := s.run(stateful, fields{"load_ms": time.Second, "save_ms": time.Second})
	for range 2 { // each token has its own state
		s.assign(0)
		if state := m.await("loading").Get("state"); state != "" {
			r.Errorf("load has found the state %q", state)
		}
		h := s.serve(0)
		entered, loaded, started := h.await("entered"), m.await("loaded"), m.started()
		r.inOrder(loaded, entered)
		r.inOrder(loaded, started)

		s.revoke(0)
		m.stops(started, false)
		time.Sleep(300 * time.Millisecond)
		m.lacks("saving", "save has begun during a block")
		h.leave(ok)
		s.awaitRoute(0, s.other())
		moved := time.Now()
		saved := m.await("saved")
		if saved.at().After(moved) || saved.number("lost") != 0 {
			r.Errorf("the partition was released before its save had ended: %v", saved.Values)
		}
		r.haveState(entered, started, m.await("saving"), saved)
	}
	m.lacks("saving", "save was called again")
}

func serveGivesUpOnASlowLoad(r *run, s poolSubject) {
	m := s.run(fields{"load": 1, "load_fail_times": 1000})
	s.assign(0)
	m.await("loading")
	s.awaitRoute(0, workerID)
	start := time.Now()
	refused := s.serve(0).fails(notOwner)
	if d := refused.at().Sub(start); d < loadLimit-100*time.Millisecond {
		r.Errorf("serve has given up after %v", d)
	}
	if refused.Get("worker") != workerID {
		r.Errorf("the refusal names %v", refused.Values)
	}
	if s.tap != nil {
		s.tap.awaitReport(time.Time{}, "FAILING", true)
	}
}

func failedLoadIsRepeated(r *run, s poolSubject) {
	m := s.run(stateful, fields{"load_fail_times": 2})
	s.assign(0)
	started := m.started()
	r.inOrder(m.await("loading"), m.await("loading"), m.await("loading"), m.await("loaded"), started)
	r.haveState(started)
	s.leave().gives(true)
	r.inOrder(m.stops(started, false), m.await("saving"))
	m.lacks("loading", "load was called after its success")
}

func noSaveWithoutALoad(_ *run, s poolSubject) {
	m := s.run(stateful, fields{"load_fail_times": 1000})
	s.assign(0)
	m.await("loading")
	h := s.serve(0)
	s.revoke(0)
	h.fails(notOwner)
	s.awaitRoute(0, s.other())
	s.leave().gives(true)
	m.lacks("started", "the function was called without a state")
	m.lacks("saving", "save was called without a state")
}

func partitionMovesAfterAFailedSave(r *run, s poolSubject) {
	m := s.run(fields{"save": 1, "save_fails": 1, "no_work": 1})
	s.assign(0)
	s.awaitServe(0, ok).leave(ok)
	s.revoke(0)
	if state := m.await("saved").Get("state"); state != "" {
		r.Errorf("the state is %q without a load", state)
	}
	s.awaitRoute(0, s.other())
	m.undisturbed()
	s.leave().gives(true)
	if m.await("saving"); m.has("saving") {
		r.Error("save was repeated")
	}
}

func noSaveAfterALoss(r *run, s poolSubject) {
	for _, isMoving := range []bool{false, true} {
		m := s.run(stateful)
		s.assign(0)
		started, h := m.started(), s.serve(0).entered()
		if isMoving {
			s.revoke(0)
			m.stops(started, false)
		}
		s.lose(0)
		if s.tap != nil {
			r.eventually("the worker notices the loss", func() bool { return !s.hasStarted() })
		}
		s.leave(fields{"timeout_ms": 0}).gives(false) // so that it does not join again
		h.leave(lost)
		m.ends(ok)
		m.lacks("saving", "save was called after a loss")
	}
}
