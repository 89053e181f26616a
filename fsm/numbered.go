package fsm

import (
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// runNumbered runs an op of a session under a number of that session: from memory when it ran before, not at all when it came too late (safety case S17). What it
// changes in the session is taken back with the op, should that have to be proposed again.
func (e *effects) runNumbered(op command.Numbered) command.Reply {
	s := e.m.state
	session, problem := s.authenticate(op.By.Session, op.By.Secret)
	switch {
	case problem != nil:
		return *problem
	case op.Number == 0:
		return command.Errorf(command.CodeGeneric, "request numbers begin with 1")
	}
	if op.LowWater > session.lowWater {
		session = s.forget(op.By.Session, session, op.LowWater)
		s.sessions.Amend(op.By.Session, session)
	}
	if op.Number <= session.lowWater {
		return command.Errorf(command.CodeStaleRequest, "request %d of session %s was acknowledged by its client before (low-water mark %d); it was not run again", op.Number, op.By.Session, session.lowWater)
	}
	if record, found := s.results.Get(resultKey{op.By.Session, op.Number}); found {
		if s.atLeast(versions.Retries) && !record.answersOp(op.Op) {
			return reusedNumber(op)
		}
		e.acquires, e.acquired, e.briefly = record.waiter, record.lock, record.lock != ""
		e.keptByClient = s.keptOnce(op.Op)
		if job, is := op.Op.(command.JobAcquire); is && record.lock != "" {
			return e.recallJob(record.waiter, job)
		}
		return s.recall(record)
	}
	if problem := s.windowFull(op.By.Session, session, op.Number); problem != nil {
		return *problem
	}
	e.numbered = true
	reply := e.m.execute(e, op.Op)
	e.settle()
	s.keepResult(resultKey{op.By.Session, op.Number}, s.addFingerprint(e.resultOf(reply), op.Op))
	e.keptByClient = s.keptOnce(op.Op)
	return reply
}

// runUnlessStale refuses the cancel or close of a process whose session has since been adopted. The
// inner op reports a wrong secret or an ended session itself.
func (e *effects) runUnlessStale(op command.UnlessStale) command.Reply {
	session, problem := e.m.state.authenticate(op.By.Session, op.By.Secret)
	if problem == nil && op.Number <= session.lowWater {
		return command.Errorf(command.CodeStaleRequest,
			"request %d of session %s is not above the low-water mark %d; nothing was done",
			op.Number, op.By.Session, session.lowWater)
	}
	return e.m.execute(e, op.Op)
}

// keptOnce reports whether only the client's session remembers the reply to a numbered op. If that
// session ends before the node resends the op, the reply is NOSESSION although the op ran. This is
// harmless for an acquire or a release, because the hold is gone in either case.
func (s *state) keptOnce(op command.Op) bool {
	kind := op.Kind()
	_, isJob := op.(command.JobAcquire)
	return (kind == command.KindHoldAcquire || kind == command.KindHoldRelease || isJob) &&
		s.atLeast(versions.Capacity)
}

// oldestRequests is how many requests above the low-water mark may be remembered with twice the
// bytes that the others have.
const oldestRequests = 1024

// windowFull refuses a request when the session's client has not acknowledged as many as may be
// kept. The oldest requests have room of their own: while they wait, the client cannot move the
// mark, and all that is remembered above it stays.
func (s *state) windowFull(
	id command.SessionID,
	r sessionRecord,
	number uint64,
) *command.Reply {
	most := uint32(command.MaxRememberedBytes)
	if s.atLeast(versions.BoundedWork) {
		if number == r.lowWater+1 {
			return nil
		}
		if number <= r.lowWater+oldestRequests {
			most *= 2
		}
	}
	if r.remembered < command.MaxRememberedResults && r.bytes < most {
		return nil
	}
	problem := command.Errorf(command.CodeLimit, "session %s has %d results (%d bytes) that its "+
		"client has not acknowledged; the limit is %d results or %d bytes; the request was not run: "+
		"move the low-water mark", id, r.remembered, r.bytes, command.MaxRememberedResults, most)
	return &problem
}

// forswear makes sure that a request that was cancelled has no effect any more, also when it has not come yet.
//
// With a full window it cannot be remembered: the client is told so, and repeats the cancel.
func (e *effects) forswear(op command.HoldCancel) *command.Reply {
	s := e.m.state
	session, _ := s.sessions.Get(op.By.Session)
	if op.Number == 0 || op.Number <= session.lowWater {
		return nil // it will not run anyway
	}
	key := resultKey{op.By.Session, op.Number}
	if old, found := s.results.Get(key); found && old.lock == "" {
		return nil // it was answered for good
	} else if !found && s.atLeast(versions.BoundedWork) {
		if problem := s.windowFull(op.By.Session, session, op.Number); problem != nil {
			return problem
		}
	}
	cancelled := command.Errorf(
		command.CodeCancelled,
		"request %d for %s was withdrawn",
		op.Number,
		quote(op.Name),
	)
	s.keepResult(
		key,
		resultRecord{
			reply: command.AppendReply(nil, clipErrors(cancelled, maxRememberedError)),
			cost:  replyCost(cancelled),
		},
	)
	return nil
}
