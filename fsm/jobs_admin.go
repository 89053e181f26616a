package fsm

import (
	"fmt"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/paged"
)

// jobList reads one page of the jobs.
func (v *view) jobList(op command.JobList) command.Reply {
	most := int(min(max(1, op.Count), command.MaxListCount))
	var from markKey
	if op.Cursor != "" {
		from = jobKeyOf(op.Cursor)
	}
	last, looked, more := "", 0, false
	var rows []command.Reply
	v.s.jobs.From(from, func(key markKey, job jobRecord) bool {
		if key == from {
			return true
		}
		more = len(rows) == most || looked == 10*command.MaxListCount
		if more || !v.visit(1) {
			return false
		}
		last, looked = key.job, looked+1
		if job.revision != 0 && job.expires > v.clock &&
			(op.Match == "" || v.matches(op.Match, key.job)) {
			rows = append(rows, command.Map(
				text("name"), text(key.job),
				text("tick"), text(job.tick),
				text("period_ms"), command.Integer(job.period),
				text("last_success_unix_ms"), command.Integer(job.unixMs),
				text("marks"), command.Integer(int64(v.s.countMarks(key))),
			))
		}
		return true
	})
	if !more {
		last = ""
	}
	return command.Map(text("cursor"), text(last), text("jobs"), command.Array(rows...))
}

// forgetCursor is the progress of a JobForget.
type forgetCursor struct {
	// Marks after this revision, and locks after this token, came later and stay.
	revision uint64
	token    command.Token
	step     int // an index of forgetSteps
	from     paged.Prefix
}

const forgetCursorFormat = "%x.%x.%x.%x.%x"

func (c forgetCursor) String() string {
	return fmt.Sprintf(forgetCursorFormat,
		c.revision, uint64(c.token), c.step, c.from.High, c.from.Low)
}

func parseForgetCursor(cursor string) (c forgetCursor, ok bool) {
	_, err := fmt.Sscanf(cursor, forgetCursorFormat,
		&c.revision, (*uint64)(&c.token), &c.step, &c.from.High, &c.from.Low)
	return c, err == nil && c.String() == cursor && c.step >= 0 && c.step < len(forgetSteps)
}

// These limits of one JobForget are part of machine version 16.
const (
	forgetRows       = 8 * command.ExpireSlice // that it visits
	forgetMatchSteps = 1 << 20
	forgetRemovals   = command.ExpireSlice
)

// forgetting is one slice of a JobForget.
type forgetting struct {
	forgetCursor
	pattern              string
	rows, steps, removed int
	stopped              bool
}

// forgetSteps each walk one table from the cursor on.
var forgetSteps = [...]func(*effects, *forgetting){
	(*effects).forgetMarks, (*effects).forgetPeriods, (*effects).forgetMarkLocks,
}

// reach moves the cursor to a row, and reports whether the slice includes that row. Rows with the
// same prefix stay together, because the cursor cannot tell them apart.
func (f *forgetting) reach(prefix paged.Prefix) bool {
	f.stopped = prefix != f.from &&
		(f.rows >= forgetRows || f.steps >= forgetMatchSteps || f.removed >= forgetRemovals)
	f.from = prefix
	f.rows++
	return !f.stopped
}

// selects reports whether the pattern matches a name, which then counts as removed.
func (f *forgetting) selects(name string) bool {
	matches, steps := globSteps(f.pattern, name)
	f.steps += int(steps)
	if matches {
		f.removed++
	}
	return matches
}

// forgetJobs removes one slice of the marks and records that a pattern matches.
func (e *effects) forgetJobs(op command.JobForget) command.Reply {
	s := e.m.state
	if problem := firstProblem(checkReason(op.Reason, op.Actor),
		tooMany("bytes of a pattern", len(op.Match), command.MaxPatternBytes)); problem != nil {
		return *problem
	}
	reply := func(cursor string, removed int) command.Reply {
		return command.Map(text("cursor"), text(cursor), text("removed"), command.Integer(int64(removed)))
	}
	if op.Cursor == "" {
		return reply(forgetCursor{revision: s.revision, token: s.token()}.String(), 0)
	}
	cursor, ok := parseForgetCursor(op.Cursor)
	if !ok {
		return command.Errorf(command.CodeGeneric,
			"the cursor is not one that JOB.FORGET has returned; nothing was removed")
	}
	f := &forgetting{forgetCursor: cursor, pattern: op.Match}
	for ; f.step < len(forgetSteps); f.step, f.from = f.step+1, (paged.Prefix{}) {
		forgetSteps[f.step](e, f)
		if f.stopped {
			return reply(f.String(), f.removed)
		}
	}
	return reply("", f.removed)
}

func (e *effects) forgetMarks(f *forgetting) {
	s := e.m.state
	var keys []markKey
	s.marks.From(markKey{prefix: f.from}, func(key markKey, mark markRecord) bool {
		if f.reach(key.prefix) && !key.isReservation() && mark.deadline.revision <= f.revision &&
			mark.deadline.at > s.now && f.selects(command.MarkName(key.job, key.tick)) {
			keys = append(keys, key)
		}
		return !f.stopped
	})
	for _, key := range keys {
		s.forgetMark(key)
	}
}

func (s *state) forgetMark(mark markKey) {
	s.removeMark(mark)
	key := jobKeyOf(mark.job)
	if job := s.liveJob(key); job.revision != 0 && job.began == 0 && s.countMarks(key) == 0 {
		s.retireJob(key, job)
	}
}

// retireJob hides the record of a job that has no mark left, and lets it expire soon.
func (s *state) retireJob(key markKey, job jobRecord) {
	job.revision, job.expires = 0, min(job.expires, s.now.Add(repeatTime))
	s.putJob(key, job)
}

func (e *effects) forgetPeriods(f *forgetting) {
	s := e.m.state
	var keys []markKey
	s.jobs.From(markKey{prefix: f.from}, func(key markKey, job jobRecord) bool {
		if f.reach(key.prefix) && job.began != 0 && job.revision <= f.revision &&
			job.expires > s.now && f.selects(key.job) {
			keys = append(keys, key)
		}
		return !f.stopped
	})
	for _, key := range keys {
		job := s.liveJob(key)
		job.began = 0
		if s.countMarks(key) == 0 {
			s.retireJob(key, job)
		} else {
			s.putJob(key, job)
		}
	}
}

// forgetMarkLocks removes the marks that are locks reserved by their minimum time; see isDone.
func (e *effects) forgetMarkLocks(f *forgetting) {
	s := e.m.state
	var ids []command.WaiterID
	s.names.From(nameKey{hash: f.from.High}, func(key nameKey, record nameRecord) bool {
		if key.database != 0 || !f.reach(paged.Prefix{High: key.hash}) {
			return false
		}
		if _, _, isMark := command.SplitMarkName(key.key); isMark && record.isReserved() {
			s.eachHolder(key, func(id command.WaiterID, a acquireRecord) bool {
				if s.causeOf(&a) == causeMinimum && a.modeName() == command.Exclusive.String() &&
					a.token <= f.token && s.reservationEnd(&a) > s.now && f.selects(key.key) {
					ids = append(ids, id)
				}
				return false
			})
		}
		return true
	})
	for _, id := range ids {
		a, _ := s.acquires.Get(id)
		e.m.tracer.unreserve(&a)
		e.vacate(id, &a)
	}
}

// forceMark removes the mark that a forced unlock names, and reports whether there was one.
func (s *state) forceMark(op command.ForceUnlock) bool {
	key, _, found := s.markNamed(op.Name)
	if found = found && op.Now && op.Waiter.IsZero(); found {
		s.forgetMark(key)
	}
	return found
}
