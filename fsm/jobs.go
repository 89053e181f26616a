package fsm

import (
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// beganOffset is added to the elapsed time at which a call began. It exceeds the age of any call,
// so the result is positive even for a call that is older than the cluster, and 0 can mean "none".
const beganOffset = 1 << 36

// runOf returns the run that op asks for. op must have one name.
func (s *reader) runOf(op *command.JobAcquire) runRecord {
	run := runRecord{job: op.Acquire.Names[0], tick: op.Run.Tick, period: op.Run.PeriodMilliseconds}
	if run.tick == "" {
		run.began = beganOffset + int64(s.elapsed()) - op.AgeMilliseconds
	}
	return run
}

func (s *state) checkJobAcquire(op *command.JobAcquire) *command.Reply {
	a := &op.Acquire
	if problem := s.checkShape(*a); problem != nil {
		return problem
	}
	if len(a.Names) > 1 || a.Mode != command.Exclusive || a.AtLeast != 0 || a.Reentrant {
		return new(command.Errorf(command.CodeGeneric,
			"the lock of a job is exclusive, is not reentrant, and has one name and no minimum time"))
	}
	if op.AgeMilliseconds < 0 {
		return new(command.Errorf(command.CodeGeneric, "the age of a call must not be negative"))
	}
	return op.Run.Check(a.Names[0])
}

// acquireJob takes the lock of a job, or a place in its queue, unless the run is done.
func (e *effects) acquireJob(op command.JobAcquire) command.Reply {
	s := e.m.state
	if problem := s.checkJobAcquire(&op); problem != nil {
		return *problem
	}
	if by := op.Acquire.By; !by.Session.IsZero() {
		if _, problem := s.authorize(by.Session, by.Secret); problem != nil {
			return *problem
		}
	}
	s.expireJobs(4) // as many as a run adds, so that a backlog cannot grow
	run := s.runOf(&op)
	id := s.attemptOf(e.meet(run.job), &op)
	var problem *command.Reply
	if id.IsZero() {
		if problem = e.admitRun(run, &op); problem != nil {
			s.noteSkip(run.job, problem.Code)
		}
	} else {
		run, problem = e.continueRun(id, &op)
	}
	if problem != nil {
		return *problem
	}
	e.run = run
	var reply command.Reply
	if op.Owned {
		reply = e.acquireOwned(command.HoldAcquireOwned(op.Acquire))
	} else {
		reply = e.acquireHold(op.Acquire)
	}
	if e.acquires == e.position && !reply.IsError() {
		s.runs.Put(e.position, run)
		if op.Acquire.WaitMilliseconds > 0 {
			s.listWait(e.position, run)
		}
	}
	s.noteSkip(run.job, reply.Code)
	return reply
}

// attemptOf returns the hold or wait that op's owner has from an earlier attempt, or zero.
func (s *reader) attemptOf(key nameKey, op *command.JobAcquire) command.WaiterID {
	if op.Owned && op.Acquire.By.Session.IsZero() && op.Acquire.Owner != "" {
		id, _ := s.findAttempt(op.Acquire)
		return id
	}
	if id, a, found := s.acquireOf(key, op.Acquire.By.Session, op.Acquire.Owner); found &&
		a.sameAs(op.Acquire) {
		return id
	}
	return command.WaiterID{}
}

// admitRun returns the reason why a run cannot start, or nil.
func (e *effects) admitRun(run runRecord, op *command.JobAcquire) *command.Reply {
	if e.m.state.isDone(run) {
		return new(doneReply(run.job))
	}
	if oldest := op.Run.KeepMilliseconds + run.period/2; op.AgeMilliseconds > oldest {
		return new(command.Errorf(command.CodeGeneric, "the call of %s began %d ms ago, and after %d "+
			"ms its job's record may be gone; raise its keep, or use a tick",
			quote(run.job), op.AgeMilliseconds, oldest))
	}
	return e.checkRoom(run, op.Run.MaxStateBytes)
}

// continueRun applies a repeated request to its hold or wait. If that is a plain acquire, which a
// node made before machine version 16, it becomes the job's.
func (e *effects) continueRun(
	id command.WaiterID, op *command.JobAcquire,
) (runRecord, *command.Reply) {
	s := e.m.state
	a, _ := s.acquires.Get(id)
	run := s.runOf(op)
	checked := a.job // whether an earlier check of the run still applies
	if a.job {
		first, _ := s.runs.Get(id)
		if first.tick != run.tick || first.period != run.period {
			return run, new(command.Errorf(command.CodeConflict, "the owner or request number already "+
				"has or wants %s for another run; nothing was done", quote(run.job)))
		}
		// A delay can only have made it later, so that a run that is done looked like the next one.
		checked, run.began = first.began <= run.began, min(run.began, first.began)
	}
	switch {
	case a.stage == stageWaiting && s.isDone(run):
		e.skipWait(id, a)
		return run, new(doneReply(run.job))
	case !checked && s.isDone(run): // this may be a late copy, whose client is working
		return run, new(doneReply(run.job).With(
			new(command.Details).Bool("cancel", true).Text("waiter", id.String())))
	case !a.job && !s.predatesJobs(id):
		if problem := e.admitRun(run, op); problem != nil {
			return run, problem
		}
	}
	if !a.job {
		a.job = true
		s.acquires.Put(id, a)
		s.listWait(id, run)
	}
	s.runs.Put(id, run)
	return run, nil
}

// predatesJobs reports whether an acquire began before it could reserve the room for a mark.
func (s *reader) predatesJobs(id command.WaiterID) bool {
	return id.Index <= s.raisedAt(versions.Jobs)
}

// recallJob answers a JobAcquire whose request number already has the acquire id.
func (e *effects) recallJob(id command.WaiterID, op command.JobAcquire) command.Reply {
	s := e.m.state
	if problem := s.checkJobAcquire(&op); problem != nil {
		return *problem
	}
	run := s.runOf(&op)
	e.meet(run.job)
	if _, live := s.outcomeOf(run.job, id); !live {
		if s.isDone(run) {
			return doneReply(run.job)
		}
	} else if _, problem := e.continueRun(id, &op); problem != nil {
		return *problem
	}
	return s.acquired(run.job, id)
}

func doneReply(job string) command.Reply {
	return command.Errorf(command.CodeDone, "this run of %s is already done", quote(job))
}
