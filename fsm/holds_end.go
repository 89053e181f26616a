package fsm

import (
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// ending is how and why a hold ends.
type ending struct {
	reason string
	at     command.Instant // not after the state's instant
	wished bool            // by its holder, who has therefore stopped: no lock-delay
	now    bool            // nothing is kept for anybody, not even for a floor
	actor  string
	why    string
	// until is how long the next grant waits for the holder's acknowledgement: the deadline that the holder last had. 0 when there is nothing to wait for.
	until command.Instant
	run   pastRun // of a job; endHold sets it
}

// endOf is when a hold or ghost ends by itself, and, when that has come, how.
func (s *reader) endOf(a acquireRecord) (end ending, deadline command.Instant, ended bool) {
	if a.byMinimum {
		deadline = s.reservationEnd(&a)
		return ending{reason: ReasonExpired, at: deadline}, deadline, deadline <= s.now
	}
	if a.stage == stageGhost || a.session.IsZero() {
		end = ending{reason: ReasonExpired, at: a.deadline}
		if a.until != 0 && a.deadline == a.until {
			end.reason = ReasonMaxHold
		}
		return end, a.deadline, a.deadline != 0 && a.deadline <= s.now
	}
	end, deadline, ended = s.sessionEnd(a.session)
	if a.deadline != 0 && a.deadline < deadline && (!ended || a.deadline < end.at) {
		return ending{reason: ReasonMaxHold, at: a.deadline}, a.deadline, a.deadline <= s.now
	}
	return end, deadline, ended
}

// sessionEnd is when a session ends by itself, and, when it has ended, how its holds do.
func (s *reader) sessionEnd(
	id command.SessionID,
) (end ending, deadline command.Instant, ended bool) {
	session, ok := s.sessions.Get(id)
	if !ok {
		return ending{reason: ReasonSessionEnded, at: s.now}, s.now, true
	}
	if !session.ended(s.now) {
		return ending{}, session.deadline, false
	}
	end = ending{reason: ReasonSessionEnded, at: min(session.deadline, s.now)}
	if note, noted := s.ends.Get(id); noted {
		end = ending{reason: note.reason, at: note.at, wished: note.reason == ReasonClosed, now: note.now, actor: note.actor, why: note.why}
	}
	return end, end.at, true
}

// keptUntil is until when the names of a hold stay reserved after its end, for lock-delay and floor.
func (a *acquireRecord) keptUntil(end ending, outages int64) (until command.Instant, delayed bool) {
	if end.now {
		return 0, false
	}
	if a.atLeast > 0 {
		until = a.minimumEnd(outages)
	}
	if delay := a.delayEnd(end); delay > until {
		return delay, true
	}
	return until, false
}

// delayEnd returns when the lock delay after a hold ends, or 0 if there is none.
func (a *acquireRecord) delayEnd(end ending) command.Instant {
	if a.delay == 0 || end.wished {
		return 0
	}
	return end.at.Add(a.delay)
}

// endHold ends a hold on all its names. What it leaves behind is a ghost, when the names are to stay reserved, and a loss, when a live session did not ask for it.
func (e *effects) endHold(id command.WaiterID, a acquireRecord, end ending) {
	s := e.m.state
	keys := e.keysOf(&a)
	e.disown(id, &a)
	if a.job {
		end.run = s.endRun(id, &a, &end)
		a.job, a.marked = false, false
	}
	e.keepHistory(keys, id, &a, &end)
	e.tellHold(EventEnded, id, &a, &end)
	reserved, delayed := a.keptUntil(end, s.outages)
	if e.lose(id, a, end) && end.until > s.now && !end.now {
		a.unheeded, a.unheeding = true, end.until
	}
	kept := max(reserved, a.unheeding)
	if a.session.IsZero() && end.until > s.now && !end.now {
		kept = max(kept, end.until) // nobody can acknowledge for a holder without a session
	}
	if kept <= s.now {
		e.vacate(id, &a)
		return
	}
	for _, key := range keys {
		lock := s.lock(key)
		lock.live--
		s.putLock(key, lock)
		if place := (waiterKey{key, id}); !s.holders.Has(place) {
			s.holders.Put(place, none{}) // the name's row will not say it any more
		}
	}
	if s.atLeast(versions.Jobs) { // the minimum time is kept apart, because outages shorten it
		reserved = a.delayEnd(end)
		delayed = reserved != 0
	}
	a.stage, a.reserved, a.delayed = stageGhost, reserved, delayed
	if a.session.IsZero() {
		a.reserved = max(a.reserved, end.until)
	}
	e.scheduleReservation(id, a)
	for _, key := range keys {
		e.restate(key, s.lock(key))
		e.freed = append(e.freed, key) // readers may join where a reader's place is kept
	}
	e.tell(keys, Event{Type: EventReserved, Waiter: id, Reason: s.causeOf(&a), Deadline: kept}.of(a))
}

// cause is why a ghost keeps its place.
func (a acquireRecord) cause() string {
	switch {
	case a.unheeded && a.unheeding >= a.reserved:
		return "unacknowledged"
	case a.delayed:
		return "delay"
	case a.atLeast > 0:
		return causeMinimum
	}
	return "unacknowledged"
}

// anythingDue reports that time or the end of a session has ended something that is still in the
// tables.
func (s *state) anythingDue() bool {
	at, there := s.nextDeadline()
	return there && at <= s.now || s.dying.Len() > 0
}

// touchHolds ends on a name what time has ended there, and hands over.
func (e *effects) touchHolds(key nameKey) {
	if !e.m.state.anythingDue() {
		return
	}
	e.reap(key)
	e.catchUp(key)
}

// The end of a hold writes some ten rows, that of a key three. So Expire counts it as more ends.
const (
	holdCost  = 4
	holdSlice = command.ExpireSlice / holdCost // holds of one name that a command may end
)

// endCost is what the end of a hold by its deadline takes of an allowance.
func (s *state) endCost(a acquireRecord) int {
	if s.atLeast(versions.BoundedWork) {
		return holdCost * len(a.names)
	}
	return 1
}

// costOf is what the end of a hold takes of an allowance, for each of its names.
func (s *state) costOf() int {
	if s.atLeast(versions.BoundedWork) {
		return holdCost
	}
	return 1
}

// reap ends the holds and ghosts of a name whose time is over. When they are more than one command
// may end, as after the session of very many readers, none is ended: the command is asked again
// when Expire has given them back.
func (e *effects) reap(key nameKey) {
	s := e.m.state
	if e.crowded = e.crowded || e.m.entry.crowded == key; e.crowded {
		return
	}
	var over []command.WaiterID
	s.eachHolder(key, func(id command.WaiterID, a acquireRecord) bool {
		if _, _, ended := s.endOf(a); ended {
			over = append(over, id)
		}
		return len(over) <= holdSlice || !s.atLeast(versions.BoundedWork)
	})
	if len(over) > holdSlice && s.atLeast(versions.BoundedWork) {
		e.crowded, e.m.entry.crowded = true, key
		return
	}
	for _, id := range over {
		a, _ := s.acquires.Get(id)
		e.endOverdue(id, a)
	}
}

// endOverdue ends a hold or ghost that time has ended.
func (e *effects) endOverdue(id command.WaiterID, a acquireRecord) {
	end, _, ended := e.m.state.endOf(a)
	switch {
	case !ended && a.byMinimum: // its minimum time has ended before its lock delay
		e.rescheduleReservation(id, a)
	case !ended:
	case a.stage == stageGhost:
		e.vacate(id, &a)
	default:
		e.endHold(id, a, end)
	}
}
