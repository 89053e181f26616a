package fsm

import (
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/canonical"
)

// A minimum hold time is counted in elapsed time, so each outage brings its end forward on the
// cluster's clock. A reservation that the minimum time determines is therefore listed in
// minimumEnds, by elapsed time, and an outage changes no row. If a lock delay or an unacknowledged
// loss turns out to last longer, the reservation moves to the table of deadlines.
//
// Before machine version 16, acquireRecord.reserved includes the minimum time, so such reservations
// stay in the table of deadlines.

// causeMinimum is how replies and events name a reservation for a minimum time.
const causeMinimum = "floor"

// codeMinimum codes the minimum time of an acquire. A negative sign announces the fields of machine
// version 16, so other rows keep their encoding.
func codeMinimum(c *canonical.Coder, r *acquireRecord) {
	coded := r.atLeast
	if r.outages != 0 || r.byMinimum {
		coded = -coded
	}
	c.Int(&coded)
	if !c.Writing {
		r.atLeast, r.outages, r.byMinimum = max(coded, -coded), 0, false
	}
	if coded < 0 {
		c.Int(&r.outages)
		c.Bool(&r.byMinimum)
		if r.atLeast < 0 || r.outages == 0 && !r.byMinimum {
			c.Fail()
		}
	}
}

// minimumEnd returns when the minimum time of a granted acquire ends on the cluster's clock, given
// the total of all outages. It returns 0 if there is no minimum time.
func (r *acquireRecord) minimumEnd(outages int64) command.Instant {
	if r.atLeast == 0 {
		return 0
	}
	return r.since.Add(r.atLeast - (outages - r.outages))
}

// minimumRow returns the key of a reservation in minimumEnds.
func (r *acquireRecord) minimumRow(id command.WaiterID, first nameKey) deadlineKey {
	return holdDeadline(id, first, r.minimumEnd(0))
}

// fixedEnd returns the part of a reservation that outages do not shorten.
func (r *acquireRecord) fixedEnd() command.Instant { return max(r.reserved, r.unheeding) }

// reservationEnd returns when a reservation ends on the cluster's clock, unless an outage follows.
func (s *reader) reservationEnd(a *acquireRecord) command.Instant {
	return max(a.fixedEnd(), a.minimumEnd(s.outages))
}

// causeOf returns why a reservation lasts.
func (s *reader) causeOf(a *acquireRecord) string {
	if a.minimumEnd(s.outages) > a.fixedEnd() {
		return causeMinimum
	}
	return a.cause()
}

// scheduleReservation stores a reservation that has not ended, and schedules its end.
func (e *effects) scheduleReservation(id command.WaiterID, a acquireRecord) {
	s := e.m.state
	end := s.reservationEnd(&a)
	if end == a.fixedEnd() {
		e.putDeadline(id, a, end)
		return
	}
	first := e.keysOf(&a)[0]
	s.hints.deadlineChanged(id, end)
	s.unschedule(id, first, &a)
	a.deadline, a.byMinimum = end, true
	s.minimumEnds.Put(a.minimumRow(id, first), none{})
	s.acquires.Put(id, a)
}

// rescheduleReservation is scheduleReservation for a reservation that its names already show.
func (e *effects) rescheduleReservation(id command.WaiterID, a acquireRecord) {
	e.scheduleReservation(id, a)
	for _, key := range e.keysOf(&a) {
		e.restate(key, e.m.state.lock(key))
	}
}

// unschedule removes the row by which an acquire ends.
func (s *state) unschedule(id command.WaiterID, first nameKey, a *acquireRecord) {
	switch {
	case a.byMinimum:
		s.minimumEnds.Remove(a.minimumRow(id, first))
	case a.deadline != 0:
		s.deadlines.Remove(holdDeadline(id, first, a.deadline))
	}
}

// firstDeadline returns the earliest row of deadlines and minimumEnds, on the cluster's clock.
func (s *reader) firstDeadline() (deadlineKey, bool) {
	first, found := s.deadlines.FirstKey()
	if s.minimumEnds.Len() == 0 { // a lookup would change the effort in released machine versions
		return first, found
	}
	minimum, _ := s.minimumEnds.FirstKey()
	minimum.at = minimum.at.Add(-s.outages)
	if found && first.at <= minimum.at {
		return first, true
	}
	return minimum, true
}

// minimumsEndedBy returns how many rows of minimumEnds are due at an instant of cluster time.
func (s *reader) minimumsEndedBy(at command.Instant) int {
	if s.minimumEnds.Len() == 0 {
		return 0
	}
	return s.minimumEnds.Rank(deadlineKey{at: at.Add(s.outages + 1)})
}

// awaitMinimums makes a read wait for the last minimum time that ends by clock.
func (v *view) awaitMinimums(clock command.Instant) {
	if ended := v.s.minimumsEndedBy(clock); ended > 0 {
		last, _, _ := v.s.minimumEnds.At(ended - 1)
		v.passed(last.at.Add(-v.s.outages))
	}
}

// eachEndedMinimum yields the names of the reservations whose minimum time is due.
func (v *view) eachEndedMinimum(yield func(nameKey)) {
	if v.s.minimumEnds.Len() == 0 {
		return
	}
	for due := range v.s.minimumEnds.All {
		if due.at > v.s.elapsed() || !v.visit(1) {
			return
		}
		a, _ := v.s.acquires.Get(due.id)
		for _, key := range a.keys() {
			yield(key)
		}
	}
}
