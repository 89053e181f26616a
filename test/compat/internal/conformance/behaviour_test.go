//go:build integration && linux

package conformance

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// subject is a real Locker or a fake, with the controls that a fake has.
type subject struct {
	locker
	// tap is nil for a fake.
	tap    *tap
	rivals map[string]rival
}

// behaviours are the cases that the real Locker and the fake must both pass.
var behaviours = []struct {
	name string
	body func(*run, subject)
}{
	{"exclusive", exclusiveLock},
	{"queue", queueIsFair},
	{"permits", permitsAndReservations},
	{"weights", permitsHaveWeights},
	{"own-lock", busyErrorNamesTheSameLocker},
	{"loss", lossIsRaised},
	{"outage", outage},
	{"names", namesAreSortedAndShareAToken},
	{"atomic", namesAreTakenAtomically},
	{"max-hold", maxHoldFreesTheLock},
	{"done", doneHidesOnlyTheLossAtTheEnd},
	{"once", onceMarksOnlyFinishedWork},
	{"once-done", doneMarksAtOnce},
	{"once-done-fails", failureAfterDoneIsNotRepeated},
	{"once-waits", onceWaits},
	{"once-lost", onceAfterALoss},
	{"once-keep", onceForgetsATickAfterKeep},
	{"once-outage", onceMarksAfterAnOutage},
	{"period", periodSkipsOnlyAfterASuccess},
	{"period-half", periodEndsAtItsHalf},
	{"period-wait", periodCountsFromTheCall},
	{"period-lost", periodAfterALoss},
	{"holder", holderAndMeta},
	{"wait-lost", waitForALoss},
	{"close", closeEndsOnlyWaits},
	{"hook", hookReportsEachEvent},
	{"arguments", argumentsBeyondTheLimits},
	{"limits", argumentsAtTheLimits},
}

func TestBehaviour(t *testing.T) {
	t.Parallel()
	for _, b := range behaviours {
		t.Run(b.name, func(t *testing.T) {
			eachAsFullUser(t, func(r *run) {
				r.subcase("real", func(r *run) {
					tap := r.tap()
					l := r.lockerWith(r.settings(tap.Address).with("hook", 1))
					b.body(r, subject{l, tap, map[string]rival{}})
				})
				r.subcase("fake", func(r *run) { b.body(r, r.fake()) })
			})
		})
	}
}

func (r *run) fake() subject {
	r.Helper()
	return subject{locker: r.lockerWith(fields{"fake": 1, "hook": 1})}
}

func (s subject) isFake() bool { return s.tap == nil }

func (s subject) tryControl(control, name string) event {
	s.r.Helper()
	return s.call("fake", fields{"do": control, "name": name}).await("faked")
}

// control calls a control of a fake, or else its equivalent for a cluster.
func (s subject) control(control, name string, equivalent func()) {
	s.r.Helper()
	if s.isFake() {
		s.expect(control, s.tryControl(control, name), ok)
	} else {
		equivalent()
	}
}

// take lets another client hold the name.
func (s subject) take(name string) {
	s.r.Helper()
	s.control("take", name, func() { s.rivals[name] = s.r.rival().take(name) })
}

func (s subject) release(name string) {
	s.r.Helper()
	s.control("release", name, func() { s.rivals[name].release() })
}

// losable is the option for a hold that the case passes to lose. A renewal reports the loss.
var losable = fields{"ttl_ms": safeTTL}

// lose ends the holds of the name, and frees it.
func (s subject) lose(name string) {
	s.r.Helper()
	s.control("lose", name, func() {
		s.r.must(s.r.do("LOCK.FORCE", name, "REASON", "test", "NOW").Err())
	})
}

func (s subject) down() {
	s.r.Helper()
	s.control("down", "", func() {
		s.tap.set(refuse("LOADING test", open, renew, lockInfo, jobDone))
	})
}

func (s subject) up() {
	s.r.Helper()
	s.control("up", "", func() { s.tap.set(nil) })
}

// briefly is the wait for a lock that has just been released, because a block may end before its
// release does. It is below the default TTL.
var briefly = fields{"wait_ms": 15 * time.Second}

func exclusiveLock(r *run, s subject) {
	h := s.lock(r.name, noWait)
	h.hasNames(r.name)
	s.start(r.name, noWait).fails(busy)
	h.is(ok)
	h.leave(workFailed, fields{"fail": 1})
	h.is(lost)

	s.take(r.name)
	start := time.Now()
	e := s.start(r.name, fields{"wait_ms": 300 * time.Millisecond}).fails(busy)
	if d := time.Since(start); d < 290*time.Millisecond {
		r.Errorf("the wait has ended after %v", d)
	}
	other := s.holder(r.name).Get("client")
	if other == "" || e.Get("holder") != other {
		r.Errorf("the error names the holder %q, and the query %q", e.Get("holder"), other)
	}
	next := s.start(r.name, briefly)
	s.release(r.name)
	if next.entered().token <= h.token {
		r.Errorf("token %d follows token %d", next.token, h.token)
	}
	next.leave(ok)
}

func queueIsFair(r *run, s subject) {
	shared := fields{"shared": 1}
	first, second := s.lock(r.name, shared, noWait), s.lock(r.name, shared, noWait)
	if first.token != second.token {
		r.Errorf("the readers have the tokens %d and %d", first.token, second.token)
	}
	writer := s.start(r.name)
	r.eventually("a reader cannot pass the waiting writer", func() bool {
		for s.has("hook") {
			s.await("hook") // the queue of events is limited
		}
		return s.start(r.name, shared, noWait, fields{"work_ms": 0}).await("left").kind() == busy
	})
	late := s.start(r.name, shared)
	first.leave(ok)
	writer.waiting()
	second.leave(ok)
	writer.entered()
	late.waiting()
	writer.leave(ok)
	late.entered().leave(ok)
}

func permitsAndReservations(r *run, s subject) {
	two := fields{"limit": 2}
	first, second := s.lock(r.name, two, noWait), s.lock(r.name, two, noWait)
	first.hasNames(r.name)
	s.start(r.name, two, noWait).fails(busy)
	s.start(r.name, fields{"limit": 3}).fails(misconfigured)
	third := s.start(r.name, two, briefly)
	first.leave(ok)
	third.entered().leave(ok)
	second.leave(ok)

	s.cycle(r.numbered(1), fields{"at_least_ms": time.Hour})
	s.start(r.numbered(1), noWait).fails(busy)
	start := time.Now()
	s.cycle(r.numbered(2), fields{"at_least_ms": 500 * time.Millisecond})
	s.cycle(r.numbered(2), briefly)
	if d := time.Since(start); d < 450*time.Millisecond {
		r.Errorf("the lock was free after %v", d)
	}
}

func permitsHaveWeights(r *run, s subject) {
	weight := func(n int) fields { return fields{"limit": 10, "weight": n} }
	six, four := s.lock(r.name, weight(6), noWait), s.lock(r.name, weight(4), noWait)
	s.start(r.name, weight(1), noWait).fails(busy)
	four.leave(ok)
	s.start(r.name, weight(5), fields{"wait_ms": 300 * time.Millisecond}).fails(busy)
	s.cycle(r.name, weight(4), briefly)
	all := s.start(r.name, weight(10), briefly)
	r.eventually("a light permit cannot pass a heavy one", func() bool {
		for s.has("hook") {
			s.await("hook") // the queue of events is limited
		}
		return s.start(r.name, weight(1), noWait, fields{"work_ms": 0}).await("left").kind() == busy
	})
	all.waiting()
	six.leave(ok)
	all.entered().leave(ok)
}

func busyErrorNamesTheSameLocker(r *run, s subject) {
	h := s.lock(r.name)
	s.take(r.numbered(1))
	for name, isOwn := range map[string]bool{r.name: true, r.numbered(1): false} {
		for _, options := range []fields{noWait, {"wait_ms": 300 * time.Millisecond}} {
			e := s.start(name, options).fails(busy)
			if strings.Contains(e.Get("message"), "another call of this Locker") != isOwn {
				r.Errorf("got %v; the same Locker has the lock: %t", e, isOwn)
			}
		}
	}
	next := s.start(r.name, briefly)
	h.leave(ok)
	next.entered().leave(ok)
}

func lossIsRaised(r *run, s subject) {
	a, b, c := r.numbered(1), r.numbered(2), r.numbered(3)
	both, failing := s.lock("", several(a, b), losable), s.lock(c, losable)
	waiter := s.start(b, briefly)
	s.lose(a)
	s.lose(c)
	waiter.entered().leave(ok) // the names of a hold end together
	both.awaitLoss()
	if e := both.leave(lost); !strings.Contains(e.Get("message"), "taken away by force") {
		r.Errorf("the loss does not name its reason: %v", e)
	}
	failing.awaitLoss()
	if e := failing.leave(workFailed, fields{"fail": 1}); e.number("carries_loss") == 0 {
		r.Error("the work's error does not carry the loss")
	}
}

func outage(r *run, s subject) {
	h := s.lock(r.name, fields{"ttl_ms": shortTTL})
	s.down()
	plain, job := s.start(r.numbered(1), noWait), s.once(r.numbered(2), "1")
	s.expect("holder", s.holder(r.name), unavailable)
	plain.fails(unavailable)
	job.fails(unavailable)
	h.awaitLoss()
	s.up()
	h.leave(lost)
	s.cycle(r.name, briefly)
	s.once(r.numbered(2), "1").entered().finish()
}

func namesAreSortedAndShareAToken(r *run, s subject) {
	// In UTF-16, the last two have the opposite order.
	sorted := []string{r.name + "B", r.name + "a", r.name + "\uff5e", r.name + "😀"}
	given := append(slices.Clone(sorted), sorted[1])
	slices.Reverse(given)
	h := s.lock("", several(given...), noWait, fields{"meta": "all"})
	h.hasNames(sorted...)
	for _, name := range sorted {
		s.heldBy(name, h, "all")
	}
	s.start(sorted[2], noWait).fails(busy)
	h.leave(ok)
	next := s.lock("", several(sorted...), briefly)
	if next.token <= h.token {
		r.Errorf("token %d follows token %d", next.token, h.token)
	}
	next.leave(ok)

	one := s.lock("", several(r.name, r.name), fields{"shared": 1})
	one.hasNames(r.name)
	one.leave(ok)
}

func namesAreTakenAtomically(r *run, s subject) {
	a, b := r.numbered(1), r.numbered(2)
	s.take(b)
	s.start("", several(a, b), noWait).fails(busy)
	s.cycle(a, noWait)
	work := fields{"work_ms": 1}
	var transfers []*hold
	for range 3 {
		transfers = append(transfers,
			s.start("", several(a, b), work, briefly), s.start("", several(b, a), work, briefly))
	}
	s.start("", several(a, b), fields{"wait_ms": 300 * time.Millisecond}).fails(busy)
	s.hasNoHolder(a)
	for _, h := range transfers {
		h.waiting()
	}
	s.release(b)
	for _, h := range transfers {
		h.entered().expect("a transfer", h.await("left"), ok)
	}
}

// The holds are renewed before they reach their limit.
func maxHoldFreesTheLock(r *run, s subject) {
	const maxHold = shortTTL
	limited := fields{"ttl_ms": safeTTL, "max_hold_ms": maxHold}
	start := time.Now()
	hung := s.lock(r.name, limited)
	end := time.Now().Add(maxHold)
	permit := s.lock(r.numbered(1), limited, fields{"limit": 1})
	finished := s.lock(r.numbered(2), limited)
	finished.done()
	next := s.start(r.name, briefly)
	for !next.has("entered") && !next.has("left") {
		hung.expect("a check beyond max_hold", hung.check(max(time.Until(end), 0)), lost)
		time.Sleep(250 * time.Millisecond)
	}
	if d := next.entered().at.Sub(start); d < maxHold*9/10 {
		r.Errorf("the lock was free after %v", d)
	}
	hung.is(lost)
	hung.awaitLoss()
	if e := hung.leave(lost); !regexp.MustCompile(`(?i)max_?hold`).MatchString(e.Get("message")) {
		r.Errorf("the loss does not name its reason: %v", e)
	}
	next.leave(ok)
	s.cycle(r.numbered(1), fields{"limit": 1}, briefly)
	permit.leave(lost)
	s.cycle(r.numbered(2), briefly)
	finished.is(lost)
	finished.leave(ok)
}

func doneHidesOnlyTheLossAtTheEnd(r *run, s subject) {
	early, failing := s.lock(r.name, losable), s.lock(r.numbered(1), losable)
	late := s.lock(r.numbered(2), losable)
	early.done()
	early.done()
	failing.done()
	s.start(r.name, noWait).fails(busy)
	early.is(ok)
	for _, h := range []*hold{early, failing, late} {
		s.lose(h.names[0])
		h.send("wait_lost")
	}
	for _, h := range []*hold{early, failing, late} {
		h.woken()
		h.is(lost)
	}
	if early.has("signalled") || failing.has("signalled") {
		r.Error("the work was cancelled after done")
	}
	early.leave(ok)
	if e := failing.leave(workFailed, fields{"fail": 1}); e.number("carries_loss") != 0 {
		r.Error("the work's error carries a loss after done")
	}
	late.done() // the commit has happened, although the loss came first
	late.leave(ok)
}

func onceMarksOnlyFinishedWork(r *run, s subject) {
	first := s.once(r.name, "1", fields{"meta": "first"}).entered()
	first.hasNames(r.name)
	s.heldBy(r.name, first, "first")
	s.once(r.name, "1").skips(runningElsewhere)
	s.once(r.name, "2").skips(runningElsewhere)
	first.leave(workFailed, fields{"fail": 1})

	s.once(r.name, "1", briefly).entered().finish()
	s.once(r.name, "1").skips(alreadyDone)

	second := s.once(r.name, "2", briefly).entered()
	s.once(r.name, "1").skips(alreadyDone) // although the job's lock is taken
	second.leave(workFailed, fields{"fail": 1})
	s.once(r.name, "2", briefly).entered().finish()
	s.once(r.numbered(1), "1").entered().finish() // each job has its own ticks

	s.take(r.name)
	s.once(r.name, "3").skips(runningElsewhere)
}

func onceWaits(r *run, s subject) {
	first := s.once(r.name, "1").entered()
	copies := []*hold{s.once(r.name, "1", briefly), s.once(r.name, "1", briefly)}
	s.once(r.name, "1", fields{"wait_ms": 300 * time.Millisecond}).skips(runningElsewhere)
	first.finish()
	for _, h := range copies {
		h.skips(alreadyDone)
	}
}

func onceAfterALoss(r *run, s subject) {
	a, b := r.numbered(1), r.numbered(2)
	stopped, committed := s.once(a, "1", losable).entered(), s.once(b, "1", losable).entered()
	committed.done()
	s.lose(a)
	s.lose(b)
	stopped.awaitLoss()
	stopped.leave(lost)
	s.once(a, "1", briefly).entered().finish()
	committed.send("wait_lost")
	committed.woken()
	committed.finish()
	s.once(b, "1").skips(alreadyDone)
}

func holderAndMeta(r *run, s subject) {
	s.hasNoHolder(r.name)
	const address = "10.0.0.1:80 ü€😀 {\"a\":\r\n"
	leader := s.lock(r.name, fields{"meta": address})
	standby := s.start(r.name, fields{"meta": "standby"}, briefly)
	s.heldBy(r.name, leader, address)
	leader.leave(ok)
	s.heldBy(r.name, standby.entered(), "standby")
	standby.leave(ok)
	r.eventually("the lock has no holder", func() bool {
		return s.expect("holder", s.holder(r.name), ok).number("found") == 0
	})

	for i, kind := range []fields{{"shared": 1}, {"limit": 2}} {
		first := s.lock(r.numbered(i), kind, fields{"meta": "first", "at_least_ms": time.Hour})
		second := s.lock(r.numbered(i), kind)
		s.heldBy(r.numbered(i), first, "first")
		first.leave(ok)
		r.eventually("a hold that has ended is not the holder", func() bool {
			return s.holder(r.numbered(i)).Get("meta") == ""
		})
		s.heldBy(r.numbered(i), second, "")
		second.leave(ok)
	}
	s.once(r.name, "1").entered().finish()
	r.eventually("the reserved mark has no holder", func() bool {
		return s.expect("holder", s.holder(mark(r.name, "1")), ok).number("found") == 0
	})
}

func waitForALoss(r *run, s subject) {
	leader, resigning := s.lock(r.name, losable), s.lock(r.numbered(1))
	start := time.Now()
	if leader.waitLost(0) || leader.waitLost(200*time.Millisecond) {
		r.Fatal("a loss is reported for a lock that is held")
	}
	if d := time.Since(start); d < 190*time.Millisecond {
		r.Errorf("the wait has ended after %v", d)
	}
	const waiters = 3
	for range waiters {
		leader.send("wait_lost")
	}
	resigning.send("wait_lost", fields{"timeout_ms": time.Hour})
	leader.is(ok)
	if leader.has("waited") {
		r.Fatal("a wait without a limit has ended before the loss")
	}
	s.lose(r.name)
	for range waiters {
		leader.woken()
	}
	leader.is(lost)
	if !leader.waitLost(0) {
		r.Error("a later wait does not report the loss")
	}
	leader.leave(lost)
	if resigning.has("waited") {
		r.Fatal("the loss of another lock has ended the wait")
	}
	resigning.leave(ok)
	resigning.woken()
}

func closeEndsOnlyWaits(r *run, s subject) {
	h, job := s.lock(r.name), s.once(r.numbered(1), "1").entered()
	endless := fields{"wait_ms": unlimited}
	waits := []*hold{
		s.start(r.name, endless), s.start("", several(r.name, r.numbered(2)), endless),
		s.once(r.numbered(1), "1", endless),
	}
	s.start(r.name, fields{"wait_ms": 300 * time.Millisecond}).fails(busy)
	s.close()
	s.close()
	free := r.numbered(3)
	for _, refused := range append(waits,
		s.start(free), s.start(free, fields{"limit": 1}), s.once(free, "1"),
	) {
		refused.fails(closed)
	}
	s.expect("holder", s.holder(r.name), closed)
	h.is(ok)
	if h.has("signalled") {
		r.Error("the close has cancelled a running block")
	}
	h.leave(ok)
	job.finish()
}

func hookReportsEachEvent(r *run, s subject) {
	const pause = 300 * time.Millisecond
	lasted := func(e event, least time.Duration, start time.Time) {
		r.Helper()
		d, err := time.ParseDuration(e.Get("ms") + "ms")
		r.must(err)
		if most := time.Since(start); d < least*9/10 || d > most+25*time.Millisecond {
			r.Errorf("%s has the duration %v, want %v to %v", e.kind(), d, least, most)
		}
	}
	a, b := r.numbered(1), r.numbered(2)
	start := time.Now()
	h := s.lock("", several(b, a))
	lasted(s.reports("granted", "", a, b), 0, start)
	asked := time.Now()
	s.start(a, fields{"wait_ms": pause}).fails(busy)
	lasted(s.reports("refused", busy, a), pause, asked)
	h.leave(workFailed, fields{"fail": 1})
	lasted(s.reports("released", "", a, b), pause, start)

	asked = time.Now()
	h = s.lock(a, losable)
	lasted(s.reports("granted", "", a), 0, asked)
	h.done()
	time.Sleep(pause)
	s.lose(a)
	lasted(s.reports("lost", lost, a), pause, asked) // before the end of the block
	h.leave(ok)

	s.once(b, "1", briefly).entered().finish()
	s.reports("granted", "", b)
	s.reports("released", "", b)
	s.once(b, "1").skips(alreadyDone)
	s.cycle(r.name) // so nothing was reported for the mark, or for the run that was done
	s.reports("granted", "", r.name)
}

func TestFakeRefusesImpossibleControls(t *testing.T) {
	each(t, func(r *run) {
		s := r.fake()
		h := s.lock(r.name)
		if s.tryControl("take", r.name).kind() == ok {
			r.Error("another client has taken a lock that is held")
		}
		if s.tryControl("lose", r.numbered(1)).kind() == ok {
			r.Error("a lock without a holder was lost")
		}
		r.fake().cycle(r.name, noWait) // fakes share nothing
		s.lose(r.name)
		h.is(lost) // at once
		s.cycle(r.name, noWait)
		h.leave(lost)
	})
}
