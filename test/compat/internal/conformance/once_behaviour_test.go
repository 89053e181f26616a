//go:build integration && linux

package conformance

import "time"

// These cases of TestBehaviour cover when a run counts as done.

func onceForgetsATickAfterKeep(r *run, s subject) {
	const keep = time.Second
	h := s.once(r.name, "1", fields{"keep_ms": keep}).entered()
	time.Sleep(keep / 2) // the time counts from the end of the work
	start := time.Now()
	h.finish()
	r.eventually("the tick runs again", func() bool {
		time.Sleep(100 * time.Millisecond)
		for s.has("hook") {
			s.await("hook") // the queue of events is limited
		}
		return s.once(r.name, "1", fields{"work_ms": 0}).await("left").Get("outcome") == ran
	})
	if d := time.Since(start); d < keep*9/10 {
		r.Errorf("the mark has ended after %v", d)
	}
}

func periodSkipsOnlyAfterASuccess(r *run, s subject) {
	first := s.oncePer(r.name, time.Hour).entered()
	s.oncePer(r.name, time.Hour).skips(runningElsewhere)
	second := s.oncePer(r.name, time.Hour, briefly)
	first.leave(workFailed, fields{"fail": 1})
	second.entered()
	third := s.oncePer(r.name, time.Hour, briefly)
	second.finish()
	third.skips(alreadyDone)
	s.oncePer(r.name, time.Hour).skips(alreadyDone)
	s.oncePer(r.numbered(1), time.Hour).entered().finish() // each job has its own record

	s.take(r.name)
	s.oncePer(r.name, time.Hour).skips(alreadyDone) // although the job's lock is taken
}

func periodEndsAtItsHalf(r *run, s subject) {
	const period = 8 * time.Second
	start := time.Now()
	h := s.oncePer(r.name, period).entered()
	entered := time.Now()
	h.finish()
	time.Sleep(time.Until(start.Add(period * 3 / 10)))
	e := s.oncePer(r.name, period, fields{"work_ms": 0}).await("left")
	if e.Get("outcome") != alreadyDone {
		if time.Since(start) < period*45/100 {
			r.Fatalf("a call in the first half of the period gave %v", e.Values)
		}
		entered = time.Now() // the machine is so busy that the call came too late
	}
	time.Sleep(time.Until(entered.Add(period * 55 / 100)))
	s.oncePer(r.name, period, briefly).entered().finish()
}

func periodCountsFromTheCall(r *run, s subject) {
	const period = 6 * time.Second
	s.take(r.name)
	work := fields{"work_ms": 0}
	copies := []*hold{
		s.oncePer(r.name, period, briefly, work), s.oncePer(r.name, period, briefly, work),
	}
	if !s.isFake() {
		r.awaitQueued(r.name, len(copies))
	}
	time.Sleep(period * 2 / 3)
	if !s.isFake() {
		s.tap.Disconnect() // a repeated request does not begin the call again
	}
	s.release(r.name)
	outcomes := map[string]int{}
	for _, h := range copies {
		outcomes[h.expect("once", h.await("left"), ok).Get("outcome")]++
	}
	if outcomes[ran] != 1 || outcomes[alreadyDone] != 1 {
		r.Fatalf("two calls that began together gave %v", outcomes)
	}
	// The success has just ended, but it began more than half a period ago.
	s.oncePer(r.name, period, briefly).entered().finish()
}

func onceMarksAfterAnOutage(r *run, s subject) {
	tick, period := s.once(r.name, "1").entered(), s.oncePer(r.numbered(1), time.Hour).entered()
	s.down()
	tick.send("leave")
	period.send("leave")
	time.Sleep(time.Second)
	s.up()
	tick.hasRun()
	period.hasRun()
	s.once(r.name, "1").skips(alreadyDone)
	s.oncePer(r.numbered(1), time.Hour).skips(alreadyDone)
}

func periodAfterALoss(r *run, s subject) {
	stopped := s.oncePer(r.name, time.Hour, losable).entered()
	s.lose(r.name)
	stopped.awaitLoss()
	stopped.leave(lost)
	committed := s.oncePer(r.name, time.Hour, briefly, losable).entered()
	committed.done()
	s.lose(r.name)
	committed.send("wait_lost")
	committed.woken()
	committed.finish()
	s.oncePer(r.name, time.Hour).skips(alreadyDone)
}

// schedules has the options of a hold for each way to name a run.
var schedules = []fields{
	{"wait_ms": 0, "tick": "1"},
	{"wait_ms": 0, "period_ms": time.Hour},
}

// awaitMark waits until a call is skipped because of the mark, and not because of the lock.
func (l locker) awaitMark(job string, schedule fields) {
	l.r.Helper()
	l.r.eventually("the run is marked", func() bool {
		for l.has("hook") {
			l.await("hook") // the queue of events is limited
		}
		e := l.expect("once", l.start(job, schedule, fields{"work_ms": 0}).await("left"), ok)
		if e.Get("outcome") == ran {
			l.r.Fatal("the work has run again")
		}
		return e.Get("outcome") == alreadyDone
	})
}

func doneMarksAtOnce(r *run, s subject) {
	if !s.isFake() {
		onlyOnNewNodes(r.T)
	}
	for i, schedule := range schedules {
		job := r.numbered(i)
		h := s.start(job, schedule).entered()
		s.start(job, schedule).skips(runningElsewhere)
		h.done()
		s.awaitMark(job, schedule)
		s.heldBy(job, h, "")
		s.start(job, noWait).fails(busy)
		h.is(ok)
		h.finish()
		s.cycle(job, briefly)
	}
}

// This holds at a node that refuses the early mark too.
func failureAfterDoneIsNotRepeated(r *run, s subject) {
	for i, schedule := range schedules {
		h := s.start(r.numbered(i), schedule).entered()
		h.done()
		h.leave(workFailed, fields{"fail": 1})
		s.start(r.numbered(i), schedule, briefly).skips(alreadyDone)
	}
}
