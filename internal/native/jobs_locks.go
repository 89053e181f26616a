package native

import (
	"context"

	"github.com/coordd/coordd/fsm/command"
)

// Until the cluster has machine version 16, a node runs the jobs with a tick on plain locks, which
// nodes of release 0.14 can apply. The mark is then a lock with a minimum time.

// hasJobs reports whether this node has applied the raise to machine version 16.
func (s *Service) hasJobs() bool {
	if !s.jobsVersion.Load() && s.node.Status().MachineVersion >= command.VersionJobs {
		s.jobsVersion.Store(true)
	}
	return s.jobsVersion.Load()
}

// worksWithLocks reports whether a lock can be the mark of the run.
func (j *jobOptions) worksWithLocks() bool {
	return j.run.Tick != "" && (j.defaultKeep || j.run.KeepMilliseconds <= command.MaxAtLeast)
}

// explainVersion replaces the error of a job's op that the cluster's machine version lacks. The op
// is sent all the same, because the node waits for a version that is about to be raised.
func (s *Service) explainVersion(reply command.Reply) command.Reply {
	if reply.Code != command.CodeGeneric || s.hasJobs() {
		return reply
	}
	return errorf("a job with a period, with a keep above 24 hours, without a session or over HTTP "+
		"needs the finalization of the cluster's upgrade to machine version %d; nothing was done; "+
		`see "coordd status"`, command.VersionJobs)
}

// awaitJobs is hasJobs for a node that may lag. A run may have begun at a node that has seen the
// raise, and must then be continued with the same ops.
func (s *Service) awaitJobs(pipeline *Pipeline) (hasJobs bool, refusal *command.Reply) {
	if s.hasJobs() {
		return true, nil
	}
	if err := s.catchUp(s.killed, pipeline); err != nil {
		return false, new(Refusal(err))
	}
	return s.hasJobs(), nil
}

// adaptJob returns the call for the acquire of a job at the cluster's machine version.
func (s *Service) adaptJob(call Call) (Call, *command.Reply) {
	a := call.job
	if hasJobs, refusal := s.awaitJobs(a.caller.Pipeline); hasJobs || refusal != nil {
		return call, refusal
	}
	if a.job.worksWithLocks() && !a.Op.By.Session.IsZero() && !a.caller.NeedsJobsVersion {
		return s.acquireWithLocks(call)
	}
	if call.Wait != nil {
		call.Wait = checkedWait{a, func(_ context.Context, _ uint64, reply command.Reply) command.Reply {
			return s.explainVersion(reply)
		}}
	}
	return call.then(s.explainVersion), nil
}

// acquireWithLocks reads the mark, acquires the job's lock, and reads the mark again. The node must
// have caught up.
func (s *Service) acquireWithLocks(call Call) (Call, *command.Reply) {
	a := call.job
	name, run := a.Op.Names[0], a.job.run
	// An acquire without an owner repeats nothing, so this only looks for the mark.
	if s.node.IsResent(command.JobAcquire{Acquire: command.HoldAcquire{Names: a.Op.Names}, Run: run}) {
		return Call{}, new(errDone(name, command.Reply{}))
	}
	a.job = nil
	read := command.LockInfoBrief{Name: command.MarkName(name, run.Tick)}
	if call.Wait != nil {
		check := func(ctx context.Context, lane uint64, acquired command.Reply) command.Reply {
			if acquired.IsError() && acquired.Code != command.CodeWaitTimeout {
				return acquired
			}
			return withMark(name, acquired, s.execute(ctx, lane, read))
		}
		return Call{Wait: checkedWait{a, check}}, nil
	}
	var acquired command.Reply
	plain := call
	call.First = &Step{a.Wrapped(), func(reply command.Reply) { acquired = plain.Answered(reply) }}
	call.Op, call.answer = read, nil
	call.filter = func(mark command.Reply) command.Reply { return withMark(name, acquired, mark) }
	return call, nil
}

// withMark combines the replies to a plain acquire and to the later read of its mark. If the read
// has failed, a grant lacks began_ms, which tells the client to repeat the acquire.
func withMark(name string, acquired, mark command.Reply) command.Reply {
	state, read := mark.Lookup("state")
	_, granted := acquired.Lookup("token")
	switch {
	case !read, acquired.IsError() && acquired.Code != command.CodeHeld &&
		acquired.Code != command.CodeWaitTimeout && acquired.Code != command.CodeNotHeld:
	case string(state.Text) != "free":
		return errDone(name, acquired)
	case granted:
		acquired.Elements = append(acquired.Elements, text("began_ms"), command.Integer(0))
	}
	return acquired
}

// errDone tells the client to cancel its acquire. The node must not do that, because the request
// may be a late copy of one whose client is working.
func errDone(name string, acquired command.Reply) command.Reply {
	details := new(command.Details).Bool("cancel", true)
	if waiter, found := acquired.Lookup("waiter"); found {
		details.Text("waiter", string(waiter.Text))
	}
	return command.Errorf(command.CodeDone, "this run of %s is already done", quoteName(name)).
		With(details)
}

// checkedWait is a blocking acquire whose reply passes through check.
type checkedWait struct {
	*Acquisition
	check func(ctx context.Context, lane uint64, reply command.Reply) command.Reply
}

func (w checkedWait) wait(
	ctx context.Context, s *Service, lane uint64, client Client,
) command.Reply {
	reply := w.Acquisition.wait(ctx, s, lane, client)
	return w.check(ctx, lane, s.explainTimeout(w.Acquisition, reply))
}

// markHoldMs is the TTL of the lock that becomes a mark, in case its release is lost.
const markHoldMs = 5000

// finishWithLocks takes the lock of the mark and releases that of the job. The mark has no session,
// because the job's may have ended.
//
// The release of the mark and the close of the session follow the reply, since no other client
// depends on them. A close among the ops would end its log entry, so the JOB.DONE commands of a
// connection could not share one, and would delay its renewals.
func (s *Service) finishWithLocks(op command.JobDone) (Call, *command.Reply) {
	if s.Overfull() { // nothing shows here that a run was admitted
		return Call{}, new(s.RefuseFull())
	}
	name := command.MarkName(op.Name, op.Run.Tick)
	keepMs := min(op.Run.KeepMilliseconds, command.MaxAtLeast)
	take := command.HoldAcquire{
		Names: []string{name}, TTLMilliseconds: min(keepMs, markHoldMs), AtLeast: keepMs,
	}
	var taken command.Reply
	finish := func(released command.Reply) command.Reply {
		var later []command.Op
		if token, granted := taken.Lookup("token"); granted {
			hold := command.HoldRef{Token: command.Token(token.Integer)}
			later = append(later, command.HoldRelease{Name: name, Hold: hold})
		}
		reply := command.OK()
		switch {
		case taken.IsError() && taken.Code != command.CodeHeld:
			reply = taken
		case released.IsError() && released.Code != command.CodeNotHeld &&
			released.Code != command.CodeNoSession:
			reply = released
		case op.Close:
			later = append(later, command.SessionClose{Session: op.By.Session, SecretHash: op.By.Secret})
		}
		s.executeLater(later)
		return reply
	}
	return Call{
		First: &Step{take, func(reply command.Reply) { taken = reply }},
		Op: command.HoldRelease{
			Name: op.Name, Hold: command.HoldRef{Token: op.Token}, By: op.By, Owner: op.Owner, All: true,
		},
		filter: finish,
	}, nil
}

// executeLater runs ops in the background that only end something before it would expire.
func (s *Service) executeLater(ops []command.Op) {
	if len(ops) == 0 {
		return
	}
	s.inBackground(func(ctx context.Context, lane uint64) {
		if _, err := s.node.Execute(ctx, lane, ops); err != nil {
			s.logger.Debug("cleaning up after a job failed", "error", err)
		}
	})
}
