package fsm

import (
	"fmt"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/paged"
	"github.com/coordd/coordd/fsm/internal/table"
	"github.com/coordd/coordd/fsm/internal/versions"
)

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
	exact                string // the only name that pattern matches, from machine version 17 on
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

// forgetFrom walks a table from the cursor on. For an exact name, it visits only the given keys.
func forgetFrom[K comparable, V any](
	f *forgetting, t *table.Flat[K, V], from K, yield func(K, V) bool, exact ...K,
) {
	if f.exact == "" {
		t.From(from, yield)
		return
	}
	for _, key := range exact {
		if value, found := t.Get(key); found {
			yield(key, value)
		}
	}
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
	return e.forgetSlice(op, forgetSteps[:]...)
}

// removeJobs removes one slice of the statuses that a pattern matches.
func (e *effects) removeJobs(op command.JobRemove) command.Reply {
	return e.forgetSlice(command.JobForget(op), (*effects).forgetStatuses)
}

func (e *effects) forgetSlice(
	op command.JobForget, steps ...func(*effects, *forgetting),
) command.Reply {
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
	if s.atLeast(versions.Failures) {
		f.exact, _ = exactName(op.Match)
	}
	for ; f.step < len(steps); f.step, f.from = f.step+1, (paged.Prefix{}) {
		steps[f.step](e, f)
		if f.stopped {
			return reply(f.String(), f.removed)
		}
	}
	return reply("", f.removed)
}

// forgetMarks removes marks and, from machine version 17 on, the reservations of lost runs.
func (e *effects) forgetMarks(f *forgetting) {
	s := e.m.state
	exact := []markKey{jobKeyOf(f.exact).reservation()}
	if job, tick, ok := command.SplitMarkName(f.exact); ok {
		exact = append(exact, markKeyOf(job, tick), markKeyOf(job, tick).reservation())
	}
	var keys []markKey
	forgetFrom(f, s.marks, markKey{prefix: f.from}, func(key markKey, mark markRecord) bool {
		if f.reach(key.prefix) && (!key.isReservation() || s.atLeast(versions.Failures)) &&
			mark.deadline.revision <= f.revision && mark.deadline.at > s.now && f.selects(key.name()) {
			keys = append(keys, key)
		}
		return !f.stopped
	}, exact...)
	for _, key := range keys {
		s.forgetMark(key)
	}
}

// forgetStatuses spares a job that has ended a run since the operator's command began.
func (e *effects) forgetStatuses(f *forgetting) {
	s := e.m.state
	var keys []markKey
	forgetFrom(f, s.statuses, markKey{prefix: f.from}, func(key markKey, status jobStatus) bool {
		if f.reach(key.prefix) && max(status.success.token, status.failure.token) <= f.token &&
			f.selects(key.job) {
			keys = append(keys, key)
		}
		return !f.stopped
	}, jobKeyOf(f.exact))
	for _, key := range keys {
		s.statuses.Remove(key)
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
	forgetFrom(f, s.jobs, markKey{prefix: f.from}, func(key markKey, job jobRecord) bool {
		if f.reach(key.prefix) && job.began != 0 && job.revision <= f.revision &&
			job.expires > s.now && f.selects(key.job) {
			keys = append(keys, key)
		}
		return !f.stopped
	}, jobKeyOf(f.exact))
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
	forgetFrom(f, s.names, nameKey{hash: f.from.High}, func(key nameKey, record nameRecord) bool {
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
	}, keyOf(command.Name{Key: f.exact}))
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
