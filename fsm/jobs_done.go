package fsm

import (
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// finishJob marks a run and releases its lock.
func (e *effects) finishJob(op command.JobDone) command.Reply {
	s := e.m.state
	id, problem := e.markJob(&op, false)
	if problem != nil {
		return *problem
	}
	if !id.IsZero() {
		if a, found := s.acquires.Get(id); found && a.stage == stageHeld {
			a.marked = a.job
			e.letGo(id, a, true, ReasonReleased)
		}
	}
	if op.Close {
		return e.closeSession(command.SessionClose{Session: op.By.Session, SecretHash: op.By.Secret})
	}
	return command.OK()
}

// markJobEarly marks a run that keeps its lock.
func (e *effects) markJobEarly(op command.JobMark) command.Reply {
	if op.Close {
		return command.Errorf(command.CodeGeneric,
			"a run cannot both keep its lock and close its session; nothing was done")
	}
	if _, problem := e.markJob((*command.JobDone)(&op), true); problem != nil {
		return *problem
	}
	return command.OK()
}

// markJob marks a run. It returns the ID of the hold that had op's token, or zero.
func (e *effects) markJob(op *command.JobDone, keepsLock bool) (command.WaiterID, *command.Reply) {
	s := e.m.state
	if problem := s.checkJobDone(op); problem != nil {
		return command.WaiterID{}, problem
	}
	key := keyOf(command.Name{Key: op.Name})
	// The name is brought up to date only after the mark. Otherwise a hold that has just expired
	// would go to a waiter for the same run.
	id, a, held := s.firstHolder(key)
	if held = held && a.token == op.Token && a.mode == command.Exclusive; !held {
		id, a = command.WaiterID{}, acquireRecord{}
	}
	if held && (a.session != op.By.Session || op.Owner != "" && a.owner != op.Owner) {
		return id, new(s.notHeld(key, command.HoldRef{Token: op.Token},
			"that hold belongs to another session or owner"))
	}
	run := runRecord{op.Name, op.Run.Tick, op.Run.PeriodMilliseconds, op.Began}
	if problem := s.checkGrantedRun(&run, op.Token, id); problem != nil {
		return id, problem
	}
	job := s.liveJob(jobKeyOf(op.Name))
	repeats := keepsLock && a.marked || !held && job.token == op.Token && job.tick == run.tick
	if !repeats {
		if !held || !s.hasReserved(id, run) {
			if problem := e.checkRoom(run, op.Run.MaxStateBytes); problem != nil {
				return id, problem
			}
		}
		e.noteSuccess(run, op.Token, &a)
		s.markRun(run, op.Token, op.Run.KeepMilliseconds, a.marked)
		e.skipDoneWaits(key, run)
	}
	if a.job && !a.marked && s.atLeast(versions.Failures) {
		// Otherwise the caller ends the hold, which saves this write.
		if _, _, expired := s.endOf(a); keepsLock || expired {
			a.marked = true
			s.acquires.Put(id, a)
		}
	}
	e.meet(op.Name)
	return id, nil
}

// checkGrantedRun refuses a run other than the one for which the token was granted, as long as the
// hold or its history tells. id is that of the hold, or zero if it has ended. The beginning of a
// period is corrected instead, because a repeated acquire can have changed it since the grant.
func (s *state) checkGrantedRun(
	run *runRecord, token command.Token, id command.WaiterID,
) *command.Reply {
	if !s.atLeast(versions.Failures) {
		return nil
	}
	granted, known := s.runs.Get(id)
	if id.IsZero() {
		past, _ := s.pastHold(keyOf(command.Name{Key: run.job}), command.HoldRef{Token: token})
		granted = runRecord{run.job, past.run.tick, past.run.period, run.began}
		known = past.run.outcome != noRun
	}
	switch {
	case !known:
	case granted.tick == run.tick && granted.period == run.period:
		run.began = granted.began
	case granted.tick != "":
		return new(command.Errorf(command.CodeConflict, "token %d of %s was granted for the tick %s, "+
			"and marks no other run; nothing was done", token, quote(run.job), quote(granted.tick)))
	default:
		return new(command.Errorf(command.CodeConflict, "token %d of %s was granted for a period of "+
			"%d ms, and marks no other run; nothing was done", token, quote(run.job), granted.period))
	}
	return nil
}

// hasReserved reports whether the hold id may mark a run without a check of the room.
func (s *reader) hasReserved(id command.WaiterID, run runRecord) bool {
	if reserved, found := s.runs.Get(id); found {
		return reserved.tick == run.tick
	}
	return s.predatesJobs(id)
}

func (s *state) checkJobDone(op *command.JobDone) *command.Reply {
	if problem := firstProblem(s.checkName(op.Name), op.Run.Check(op.Name)); problem != nil {
		return problem
	}
	switch {
	case op.Token == 0 || op.Token > s.token():
		return new(command.Errorf(command.CodeGeneric,
			"this cluster has not granted the token %d; nothing was done", op.Token))
	case op.Began < 0 || op.Began > beganOffset+int64(s.elapsed()) ||
		(op.Began == 0) == (op.Run.Tick == ""):
		return new(command.Errorf(command.CodeGeneric,
			"%d is not the began_ms of a grant for this run; nothing was done", op.Began))
	case op.By.Session.IsZero():
		return nil
	}
	if _, problem := s.authenticate(op.By.Session, op.By.Secret); problem != nil &&
		problem.Code == command.CodeBadSecret {
		return problem
	}
	return nil
}
