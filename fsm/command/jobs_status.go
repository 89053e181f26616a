package command

import "github.com/coordd/coordd/fsm/internal/versions"

const (
	kindJobMark        Kind = 53
	kindJobListFailing Kind = 54
	kindJobRemove      Kind = 55
)

// MaxJobStatuses is the number of jobs whose status the cluster keeps. It is lower if their names,
// ticks and client names are long.
const MaxJobStatuses = 100_000

// JobMark is a [JobDone] that leaves the lock with its holder. Close must be false. Any number of
// both ops for one token, in any order, count as one success.
type JobMark JobDone

// Kind implements Op.
func (JobMark) Kind() Kind { return kindJobMark }

// ReadOnly implements Op.
func (JobMark) ReadOnly() bool { return false }

func (o *JobMark) code(c *coder) { (*JobDone)(o).code(c) }

// JobListFailing is a [JobList] of only the jobs that have failed since their last success.
type JobListFailing JobList

// Kind implements Op.
func (JobListFailing) Kind() Kind { return kindJobListFailing }

// ReadOnly implements Op.
func (JobListFailing) ReadOnly() bool { return true }

func (o *JobListFailing) code(c *coder) { (*JobList)(o).code(c) }

// JobRemove removes one slice of the statuses of the jobs whose name matches a glob. It leaves
// their marks, so it causes no run to be repeated. Its cursor and reply are those of [JobForget].
type JobRemove JobForget

// Kind implements Op.
func (JobRemove) Kind() Kind { return kindJobRemove }

// ReadOnly implements Op.
func (JobRemove) ReadOnly() bool { return false }

func (o *JobRemove) code(c *coder) { (*JobForget)(o).code(c) }

func init() {
	introduce(versions.Failures, "job_mark", lock(func(o JobMark) string { return o.Name }), takes,
		func(o JobMark, p Profile) Profile { return jobDoneProfile(JobDone(o), p) }, noEvents)
	introduce(versions.Failures, "job_list_failing", anywhere[JobListFailing], keeps,
		func(o JobListFailing, p Profile) Profile { return jobListProfile(JobList(o), p) }, noEvents)
	introduce(versions.Failures, "job_remove", anywhere[JobRemove], keeps,
		func(o JobRemove, p Profile) Profile { return jobForgetProfile(JobForget(o), p) }, noEvents)
}
