package native

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/coordd/coordd/fsm/command"
)

// jobOptions are the options that name a run of a job.
type jobOptions struct {
	run   command.JobRun
	ageMs int64
}

// runOption takes TICK, PERIOD or KEEP.
func (j *jobOptions) runOption(o *options) bool {
	return o.text("tick", "a tick", command.MaxNameBytes, &j.run.Tick) ||
		o.milliseconds("period", "PERIOD", command.MinJobPeriod, command.MaxJobPeriod,
			&j.run.PeriodMilliseconds) ||
		o.milliseconds("keep", "KEEP", command.MinJobKeep, command.MaxJobKeep, &j.run.KeepMilliseconds)
}

// check completes and checks the run. periodOnly is the command's option that a tick does not take.
func (j *jobOptions) check(o *options, job, periodOnly string) {
	hasTick := slices.Contains(o.seen, "tick")
	switch {
	case hasTick == slices.Contains(o.seen, "period"):
		o.fail(errorf("%s takes either TICK or PERIOD for a job; see HELP %s", o.command, o.command))
	case hasTick && slices.Contains(o.seen, periodOnly):
		o.fail(errorf("%s takes %s only together with PERIOD", o.command, strings.ToUpper(periodOnly)))
	}
	j.run.KeepMilliseconds = cmp.Or(j.run.KeepMilliseconds, command.DefaultJobKeep)
	o.check(j.run.Check(job))
}

// authorize checks the caller's right to the mark's name, and adds the node's limit to the run.
func (j *jobOptions) authorize(r request, job string) *command.Reply {
	j.run.MaxStateBytes = r.service.maxStateBytes
	account := r.who.Account
	if j.run.Tick == "" || account.UsesAll() {
		return nil
	}
	if mark := command.MarkName(job, j.run.Tick); !account.Uses(mark) {
		refusal := account.NotItsName(mark)
		refusal.Text = append(refusal.Text, "; a run with a tick also needs that name"...)
		return &refusal
	}
	return nil
}

// jobOption takes an option of LOCK.ACQUIRE that makes it the acquire of a job.
func (a *Acquisition) jobOption(o *options) bool {
	word := o.left[0]
	if !is(word, "tick") && !is(word, "period") && !is(word, "keep") && !is(word, "age") {
		return false
	}
	if a.job == nil {
		a.job = new(jobOptions)
	}
	return a.job.runOption(o) || o.milliseconds("age", "AGE", 0, math.MaxInt64/2, &a.job.ageMs)
}

func (a *Acquisition) checkJob(o *options) {
	if a.Op.Mode != command.Exclusive || a.Op.AtLeast != 0 || a.Op.Reentrant {
		o.fail(errorf("%s does not take SHARED, ATLEAST or REENTRANT for a job", o.command))
	}
	a.job.check(o, a.Op.Names[0], "age")
}

// parseJobDone parses JOB.DONE.
func parseJobDone(r request) (Call, *command.Reply) {
	op := command.JobDone{Name: string(r.argv[1])}
	var hold command.HoldRef
	var job jobOptions
	keepsLock := false
	o := holdOptions(r.database, "JOB.DONE", r.argv, 3, &hold)
	for o.more() {
		switch {
		case job.runOption(o), o.milliseconds("began", "BEGAN", 0, math.MaxInt64, &op.Began),
			o.session(&op.By), o.text("owner", "an owner", command.MaxOwnerBytes, &op.Owner):
		case o.flag("close"):
			op.Close = true
		case o.flag("hold"):
			keepsLock = true
		default:
			o.unknown()
		}
	}
	job.check(o, op.Name, "began")
	switch {
	case hold.Token == 0:
		o.fail(errorf("JOB.DONE needs the token of the grant, not its waiter ID"))
	case job.run.Tick == "" && op.Began == 0:
		o.fail(errorf("JOB.DONE with PERIOD needs BEGAN with the began_ms of the grant"))
	case op.Close && keepsLock:
		o.fail(errorf("JOB.DONE takes either HOLD or CLOSE, because a close ends the hold"))
	case op.Close && op.By.Session.IsZero():
		o.fail(errorf("JOB.DONE takes CLOSE only together with SESSION"))
	}
	o.check(job.authorize(r, op.Name))
	op.Token, op.Run = hold.Token, job.run
	if !keepsLock {
		return Call{Op: op}, o.problem()
	}
	if !o.failed {
		o.check(r.service.checkEarlyMarks())
	}
	return Call{Op: command.JobMark(op)}, o.problem()
}

// checkEarlyMarks refuses JOB.DONE with HOLD below machine version 17. The node would refuse the op
// too, but while a member is silent it first waits for a raise, which would delay the renewals and
// the final JOB.DONE of the connection.
func (s *Service) checkEarlyMarks() *command.Reply {
	if s.hasEarlyMarks.Load() {
		return nil
	}
	if version := s.node.Status().MachineVersion; version < command.VersionFailures {
		return new(errorf("JOB.DONE with HOLD needs machine version %d, and the cluster has version "+
			"%d; nothing was done; repeat it without HOLD when the work ends",
			command.VersionFailures, version))
	}
	s.hasEarlyMarks.Store(true)
	return nil
}

// parseJobList parses JOB.LIST.
func parseJobList(r request) (Call, *command.Reply) {
	var op command.JobList
	count, failing := uint64(DefaultCount), false
	o := &options{command: "JOB.LIST", left: r.argv[1:]}
	for o.more() {
		switch {
		case o.text("cursor", "a cursor", command.MaxNameBytes, &op.Cursor),
			o.number("count", 1, command.MaxListCount, &count),
			o.text("match", "a pattern", command.MaxPatternBytes, &op.Match):
		case o.flag("failing"):
			failing = true
		default:
			o.unknown()
		}
	}
	op.Count = int64(count)
	if r.who.Account.UsesAll() && !failing {
		return Call{Op: op}, o.problem()
	}
	page := func(cursor string) command.Op {
		if op.Cursor = cursor; failing {
			return command.JobListFailing(op)
		}
		return op
	}
	return Call{Wait: filteredList{page, op.Cursor, "jobs", r.who.Account}}, o.problem()
}

// parseJobForget parses JOB.FORGET.
func parseJobForget(r request) (Call, *command.Reply) {
	op := command.JobForget{Match: string(r.argv[1]), Actor: r.who.actor()}
	statuses := false
	o := &options{command: "JOB.FORGET", left: r.argv[2:]}
	for o.more() {
		switch {
		case o.text("reason", "a reason", command.MaxReasonBytes, &op.Reason),
			o.text("cursor", "a cursor", command.MaxNameBytes, &op.Cursor):
		case o.flag("status"):
			statuses = true
		default:
			o.unknown()
		}
	}
	prefix := op.Match
	if i := strings.IndexAny(prefix, `*?[\`); i >= 0 {
		prefix = prefix[:i]
	}
	switch account := r.who.Account; {
	case op.Match == "" || len(op.Match) > command.MaxPatternBytes:
		o.fail(errorf("JOB.FORGET takes a pattern of 1 to %d bytes", command.MaxPatternBytes))
	case op.Reason == "":
		o.fail(errorf("JOB.FORGET needs REASON text for the audit log"))
	case prefix == op.Match && account.Uses(prefix), account.UsesAllOf(prefix):
	default:
		o.fail(account.NotItsName(op.Match))
	}
	removal, what := command.Op(op), "began to remove marks of jobs"
	if statuses {
		removal, what = command.JobRemove(op), "began to remove statuses of jobs"
	}
	if op.Cursor != "" {
		return Call{Op: removal}, o.problem()
	}
	return r.logged(removal, what, "match", op.Match, "reason", op.Reason), o.problem()
}
