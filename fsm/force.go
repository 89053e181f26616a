package fsm

import (
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/canonical"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// forceUnlock ends holds at an operator's wish. Unless it is to be at once, the next grant waits for the holders' acknowledgement or for the deadlines that
// they last had, so that a holder that lives has stopped by then (safety case S5).
func (e *effects) forceUnlock(op command.ForceUnlock) command.Reply {
	return e.forceHolders(op, nil)
}

// forceHolders runs a forced unlock. If seen is not nil, the holders must have that fingerprint.
func (e *effects) forceHolders(op command.ForceUnlock, seen *command.Fingerprint) command.Reply {
	problem := firstProblem(e.m.state.checkName(op.Name), checkReason(op.Reason, op.Actor))
	if problem != nil {
		return *problem
	}
	s := e.m.state
	key := keyOf(command.Name{Key: op.Name})
	record := e.touch(key)
	progress := s.forcingOf(key, e.request)
	// Ending a hold can change the fingerprint, so later entries rely on seen.Newest instead.
	_, _, marked := s.markNamed(op.Name)
	if seen != nil && progress.ended == 0 && (marked || !record.absent()) &&
		e.view().computeFingerprint(key) != *seen {
		if !progress.last.IsZero() {
			s.forcing.Remove(key)
		}
		return command.Errorf(command.CodeConflict,
			"the holders of %s have changed since the fingerprint was read", quote(op.Name))
	}
	if record.isRedis() && progress.ended == 0 {
		if !op.Waiter.IsZero() {
			return s.noSuchHold(key, command.HoldRef{Waiter: op.Waiter})
		}
		if !op.Now && s.atLeast(versions.LateCommands) {
			return command.Errorf(command.CodeGeneric, "%s is a Redis key, whose holder cannot be told "+
				"to stop, so nothing was unlocked; stop the holder, and then force the unlock with the "+
				`option "now"`, quote(op.Name))
		}
		e.end(key, record, ReasonForced)
		change := e.changes.of(key, record)
		change.actor, change.why = op.Actor, op.Reason
		return s.forced(1, 0)
	}
	if progress.last.IsZero() && s.forceMark(op) {
		progress.ended++
	}
	ids, more := s.forcible(key, op, progress.last)
	for _, id := range ids {
		a, ok := s.acquires.Get(id)
		switch {
		case !ok || a.token > progress.token: // it came after an unlock that takes several entries
			continue
		case seen != nil && id.Compare(seen.Newest) > 0:
			more = false
			continue
		case a.stage == stageGhost && op.Now:
			e.m.tracer.unreserve(&a)
			e.vacate(id, &a)
		case a.stage == stageHeld:
			e.endHold(id, a, s.forcedEnding(a, op))
		default:
			continue
		}
		progress.ended++
		if ghost, kept := s.acquires.Get(id); kept {
			progress.until = max(progress.until, s.reservationEnd(&ghost))
		}
	}
	if more {
		progress.last, e.goesOn = ids[len(ids)-1], true
		s.forcing.Put(key, progress)
		return command.Again()
	}
	s.forcing.Remove(key)
	if progress.ended == 0 {
		return command.Errorf(command.CodeNotHeld,
			"%s has no such hold; nothing was unlocked",
			quote(op.Name)).With(new(command.Details).Text("name", op.Name).Token("token", record.token))
	}
	return s.forced(int(progress.ended), progress.until)
}

func (s *state) forcedEnding(a acquireRecord, op command.ForceUnlock) ending {
	_, deadline, _ := s.endOf(a)
	return ending{reason: ReasonForced, at: s.now, now: op.Now, actor: op.Actor, why: op.Reason, until: deadline}
}

func (s *state) forced(ended int, until command.Instant) command.Reply {
	return command.Map(text("ended"), command.Integer(int64(ended)), text("until_ms"), command.Integer(int64(until)), text("now_ms"), command.Integer(int64(s.now)))
}

// forcible lists the acquires behind the last one that a force-unlock means, as many as one entry
// may end, and reports whether there are more.
func (s *state) forcible(
	key nameKey,
	op command.ForceUnlock,
	last command.WaiterID,
) (ids []command.WaiterID, more bool) {
	s.eachPlace(key, last, func(id command.WaiterID) bool {
		switch {
		case id == last || !op.Waiter.IsZero() && op.Waiter != id:
			return true
		case len(ids) == holdSlice && s.atLeast(versions.BoundedWork):
			more = true
			return false
		}
		ids = append(ids, id)
		return true
	})
	return ids, more
}

// forcingRecord is how far a force-unlock has come that takes several entries.
type forcingRecord struct {
	session command.SessionID // of the request
	number  uint64
	token   command.Token    // of the entry in which it began: who has a newer one stays
	last    command.WaiterID // the hold that it looked at last
	ended   uint64
	until   command.Instant // as in the answer
}

func codeForcingRecord(c *canonical.Coder, r *forcingRecord) {
	codePosition(c, &r.session)
	c.Uint(&r.number)
	c.Uint((*uint64)(&r.token))
	codePosition(c, &r.last)
	c.Uint(&r.ended)
	c.Int((*int64)(&r.until))
}

// forcingOf is the progress of this request. What another one left behind is none.
func (s *state) forcingOf(key nameKey, request command.Request) forcingRecord {
	if r, ok := s.forcing.Get(key); ok && r.session == request.Session && r.number == request.Number {
		return r
	}
	return forcingRecord{session: request.Session, number: request.Number, token: s.token()}
}

// checkReason refuses an operator's act that does not say why.
func checkReason(reason, actor string) *command.Reply {
	var problem command.Reply
	switch {
	case reason == "":
		problem = command.Errorf(command.CodeGeneric,
			"a reason is required; it is recorded in the history")
	case len(reason) > command.MaxReasonBytes:
		problem = command.Errorf(command.CodeLimit, "a reason has at most %d bytes; this one has %d", command.MaxReasonBytes, len(reason))
	case len(actor) > command.MaxActorBytes:
		problem = command.Errorf(command.CodeLimit, "an operator's name has at most %d bytes; this one has %d", command.MaxActorBytes, len(actor))
	default:
		return nil
	}
	return &problem
}

// killSession makes a session end: at the deadline that its client knows, without another renewal, or at once.
func (e *effects) killSession(op command.SessionKill) command.Reply {
	if problem := checkReason(op.Reason, op.Actor); problem != nil {
		return *problem
	}
	s := e.m.state
	session, ok := s.sessions.Get(op.Session)
	switch {
	case !ok || session.ended(s.now):
		return command.Errorf(command.CodeNoSession, "session %s is unknown or has ended", op.Session)
	case session.node:
		return command.Errorf(command.CodeGeneric,
			"session %s belongs to a node and cannot be killed; stop the node instead",
			op.Session)
	}
	at := session.deadline
	if op.Now {
		at = s.now
	}
	e.dropWaits(op.Session)
	s.ends.Put(op.Session, endRecord{doomed: true, now: op.Now, reason: ReasonKilled, actor: op.Actor,
		why: op.Reason, at: at})
	e.event(Event{Type: EventSessionKilled, Session: op.Session, Reason: ReasonKilled, Actor: op.Actor, Why: op.Reason, Deadline: at})
	if op.Now {
		e.endSession(op.Session, session, ReasonKilled)
		e.giveBack(op.Session, command.ExpireSlice)
	}
	return command.Map(text("session"), text(op.Session.String()), text("at_ms"), command.Integer(int64(at)), text("now_ms"), command.Integer(int64(s.now)))
}

// dropWaits ends all waits of a session that is to get nothing more.
func (e *effects) dropWaits(id command.SessionID) {
	s := e.m.state
	for {
		belonging, ok := s.firstBelonging(id)
		if !ok || !belonging.waiting {
			return
		}
		a, _ := s.acquires.Get(belonging.id)
		e.dropClaim(belonging.id, a, ReasonKilled)
	}
}

// reasonAtDeadline is why a session ends whose time is over.
func (s *state) reasonAtDeadline(id command.SessionID) string {
	if note, doomed := s.ends.Get(id); doomed {
		return note.reason
	}
	return ReasonExpired
}
