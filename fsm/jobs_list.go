package fsm

import (
	"math"
	"slices"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/paged"
	"github.com/coordd/coordd/fsm/internal/table"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// searchedJobs is how many jobs one page looks at if it selects some. It is part of machine version
// 17.
const searchedJobs = 4 * command.MaxListCount

func (v *view) jobList(op command.JobList) command.Reply {
	if !v.s.atLeast(versions.Failures) {
		return v.listSuccesses(op)
	}
	return v.listJobs(op, false)
}

func (v *view) jobListFailing(op command.JobListFailing) command.Reply {
	return v.listJobs(command.JobList(op), true)
}

// listJobs reads one page of the jobs that have a status, or that take room for marks.
func (v *view) listJobs(op command.JobList, failing bool) command.Reply {
	most := int(min(max(1, op.Count), command.MaxListCount))
	looks := most
	if op.Match != "" || failing {
		looks = searchedJobs
	}
	var rows []command.Reply
	cursor, keys := "", v.jobsAfter(op, looks+1, failing)
	for i, key := range keys {
		if len(rows) == most || i == looks || !v.visit(1) {
			cursor = keys[max(0, i-1)].job
			break
		}
		if op.Match != "" && !v.matches(op.Match, key.job) {
			continue
		}
		if row, listed := v.jobRow(key, failing); listed {
			rows = append(rows, row)
		}
	}
	return command.Map(text("cursor"), text(cursor), text("jobs"), command.Array(rows...))
}

// jobsAfter returns, in order, the keys of at least the first count jobs that may be on op's page.
func (v *view) jobsAfter(op command.JobList, count int, failing bool) []markKey {
	var after markKey
	if op.Cursor != "" {
		after = jobKeyOf(op.Cursor)
	}
	if name, exact := exactName(op.Match); exact {
		if key := jobKeyOf(name); compareMarks(key, after) > 0 {
			return []markKey{key}
		}
		return nil
	}
	keys := keysAfter(v.s.statuses, after, count)
	if failing {
		return keys
	}
	keys = append(keys, keysAfter(v.s.jobs, after, count)...)
	// A job that has only lost runs has no record, and its status may be gone.
	for found := v.s.counts.reservations > 0; found && count > 0; count-- {
		found = false
		if next, ok := markAfterJob(after); ok {
			v.s.marks.From(next, func(key markKey, _ markRecord) bool {
				after, found = jobKeyOf(key.job), true
				keys = append(keys, after)
				return false
			})
		}
	}
	slices.SortFunc(keys, compareMarks)
	return slices.Compact(keys)
}

func keysAfter[V any](t *table.FlatReader[markKey, V], after markKey, count int) (keys []markKey) {
	t.From(after, func(key markKey, _ V) bool {
		if key != after {
			keys = append(keys, key)
		}
		return len(keys) < count
	})
	return keys
}

// markAfterJob returns a key above all of a job's marks and reservations, unless none can follow.
func markAfterJob(job markKey) (key markKey, ok bool) {
	return markKey{prefix: paged.Prefix{High: job.prefix.High + 1}}, job.prefix.High < math.MaxUint64
}

// countReservations returns the number of a job's lost runs whose room is reserved.
func (s *reader) countReservations(job markKey) int {
	if s.counts.reservations == 0 {
		return 0
	}
	end := s.marks.Len()
	if next, ok := markAfterJob(job); ok {
		end = s.marks.Rank(next)
	}
	return end - s.marks.Rank(markKey{prefix: job.prefix}.reservation())
}

func (v *view) jobRow(key markKey, onlyFailing bool) (row command.Reply, listed bool) {
	status, stored := v.s.jobStatusOf(key)
	if onlyFailing && status.failures == 0 {
		return row, false
	}
	reservations := v.s.countReservations(key)
	if !stored && status.isEmpty() && reservations == 0 {
		return row, false
	}
	fields := append(v.successFields(key, &status.success),
		text("reservations"), command.Integer(int64(reservations)),
		text("failures"), command.Integer(status.failures),
	)
	if run := &status.success; run.outcome != noRun {
		fields = append(fields, text("last_success"), run.reply(run.outcome.String()))
	}
	if run := &status.failure; run.outcome != noRun {
		fields = append(fields, text("last_failure"), run.reply(run.outcome.String()))
	}
	if status.skip != noSkip {
		fields = append(fields, text("last_skip"), command.Map(
			text("at_unix_ms"), command.Integer(status.skipUnixMs),
			text("reason"), text(skipReasons[status.skip]),
		))
	}
	if run, running := v.runInProgress(key.job); running {
		fields = append(fields, text("running"), run)
	}
	return command.Map(fields...), true
}

// successFields are the fields that a job has in every machine version.
func (v *view) successFields(key markKey, success *endedRun) []command.Reply {
	return []command.Reply{
		text("name"), text(key.job),
		text("tick"), text(success.tick),
		text("period_ms"), command.Integer(success.period),
		text("last_success_unix_ms"), command.Integer(success.unixMs),
		text("marks"), command.Integer(int64(v.s.countMarks(key))),
	}
}

func (r *endedRun) reply(outcome string) command.Reply {
	return command.Map(
		text("outcome"), text(outcome),
		text("at_unix_ms"), command.Integer(r.unixMs),
		text("duration_ms"), command.Integer(r.durationMs),
		text("tick"), text(r.tick),
		text("period_ms"), command.Integer(r.period),
		text("client"), text(r.client),
		text("token"), command.Integer(int64(r.token)),
	)
}

// runInProgress describes the run that holds a job's lock. Its time is that of the grant.
func (v *view) runInProgress(job string) (reply command.Reply, running bool) {
	id, a, held := v.s.firstHolder(keyOf(command.Name{Key: job}))
	if !held || !a.job {
		return reply, false
	}
	if _, _, ended := v.s.endOf(a); ended {
		return reply, false
	}
	granted, _ := v.s.runs.Get(id)
	run := v.s.runUntil(v.clock, pastRun{tick: granted.tick, period: granted.period}, &a)
	run.unixMs = v.s.unixMilliseconds(a.since)
	if a.marked {
		return run.reply(RunSucceeded.String()), true
	}
	return run.reply("running"), true
}

// listSuccesses is the list of machine version 16, which has only the records of jobs.
func (v *view) listSuccesses(op command.JobList) command.Reply {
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
			rows = append(rows, command.Map(v.successFields(key, new(job.success()))...))
		}
		return true
	})
	if !more {
		last = ""
	}
	return command.Map(text("cursor"), text(last), text("jobs"), command.Array(rows...))
}
