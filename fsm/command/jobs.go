package command

import (
	"strings"

	"github.com/coordd/coordd/fsm/internal/versions"
)

const (
	kindJobAcquire Kind = 49
	kindJobDone    Kind = 50
	kindJobList    Kind = 51
	kindJobForget  Kind = 52
)

// Limits of scheduled jobs, in milliseconds.
const (
	MinJobKeep     = 500
	MaxJobKeep     = 400 * 24 * 3_600_000
	DefaultJobKeep = 26 * 3_600_000 // a local date can have 25 hours
	MinJobPeriod   = 1000
	MaxJobPeriod   = MaxJobKeep
)

// MarkSeparator separates the job and the tick in a mark's name. A tick cannot contain it.
const MarkSeparator = "#once:"

// MarkName returns the name under which permissions, patterns and LockInfo find the mark of a tick.
func MarkName(job, tick string) string { return job + MarkSeparator + tick }

// SplitMarkName is the inverse of [MarkName]. ok is false if name is not that of a mark.
func SplitMarkName(name string) (job, tick string, ok bool) {
	job, tick, ok = strings.CutLast(name, MarkSeparator)
	return job, tick, ok && job != "" && tick != ""
}

// JobRun identifies a run of a scheduled job, by either a tick or a period.
type JobRun struct {
	Tick               string `inspect:"tick"`
	PeriodMilliseconds int64  `inspect:"period_ms"`
	// KeepMilliseconds is how long the mark lasts. The record of a period lasts one period longer.
	KeepMilliseconds int64 `inspect:"keep_ms"`
	// MaxStateBytes is the proposing node's limit on the size of a snapshot, or 0 for none. Marks may
	// use half of it, and half of the replicated limit on memory.
	MaxStateBytes int64 `inspect:"max_state_bytes"`
}

func (c *coder) jobRun(r *JobRun) {
	c.Text(&r.Tick)
	c.Int(&r.PeriodMilliseconds)
	c.Int(&r.KeepMilliseconds)
	c.Int(&r.MaxStateBytes)
}

// Check returns an error reply unless r is a valid run of the job.
func (r JobRun) Check(job string) *Reply {
	switch size := len(job) + len(MarkSeparator) + len(r.Tick); {
	case (r.Tick == "") == (r.PeriodMilliseconds == 0):
		return new(Errorf(CodeGeneric, "a run needs either a tick that is not empty or a period"))
	case r.KeepMilliseconds < MinJobKeep || r.KeepMilliseconds > MaxJobKeep:
		return new(Errorf(CodeGeneric, "a mark must be kept for %d to %d ms, not %d",
			MinJobKeep, int64(MaxJobKeep), r.KeepMilliseconds))
	case r.Tick == "" && (r.PeriodMilliseconds < MinJobPeriod || r.PeriodMilliseconds > MaxJobPeriod):
		return new(Errorf(CodeGeneric, "a period must be %d to %d ms, not %d",
			MinJobPeriod, int64(MaxJobPeriod), r.PeriodMilliseconds))
	case strings.Contains(r.Tick, MarkSeparator):
		return new(Errorf(CodeGeneric, "a tick must not contain %s", MarkSeparator))
	case r.Tick != "" && size > MaxNameBytes:
		return new(Errorf(CodeLimit, "the name and the tick make a mark of %d bytes; the limit is %d",
			size, MaxNameBytes))
	}
	return nil
}

// JobAcquire takes the lock of a job unless its run is done, and reserves the room for its mark.
// The reply is that of HoldAcquire, and a grant has the further field began_ms. Further errors are
// DONE and OOM. A wait ends with DONE as soon as its run is marked.
//
// If the owner or the request number already has a plain hold or wait, it becomes the job's. A hold
// is never ended that way: if the run is done, the error has the details "cancel" and "waiter". A
// repeat that shows a granted call to have begun earlier is checked again, with the same error.
type JobAcquire struct {
	// Acquire is exclusive, has one name, is not reentrant and has no minimum time.
	Acquire HoldAcquire `inspect:"acquire"`
	// Owned gives Acquire the meaning of a HoldAcquireOwned.
	Owned bool   `inspect:"owned"`
	Run   JobRun `inspect:"run"`
	// AgeMilliseconds is the time since the call of a period began.
	AgeMilliseconds int64 `inspect:"age_ms"`
}

// Kind implements Op.
func (JobAcquire) Kind() Kind { return kindJobAcquire }

// ReadOnly implements Op.
func (JobAcquire) ReadOnly() bool { return false }

func (o *JobAcquire) code(c *coder) {
	o.Acquire.code(c)
	c.Bool(&o.Owned)
	c.jobRun(&o.Run)
	c.Int(&o.AgeMilliseconds)
}

// JobDone marks a run, and releases the hold with the token if it still exists. The reply is OK,
// also for a repetition and after a loss. It is OOM only if no JobAcquire has reserved the room.
// From machine version 17 on, it is CONFLICT if the token was granted for another run.
type JobDone struct {
	Name  string `inspect:"lock"`
	Token Token  `inspect:"token"`
	Run   JobRun `inspect:"run"`
	// Began is the began_ms of the grant of a period.
	Began int64       `inspect:"began_ms"`
	By    Credentials `inspect:"session"`
	// Owner, if it is not empty, must be that of the hold.
	Owner string `inspect:"owner"`
	// Close also closes the session.
	Close bool `inspect:"close"`
}

// Kind implements Op.
func (JobDone) Kind() Kind { return kindJobDone }

// ReadOnly implements Op.
func (JobDone) ReadOnly() bool { return false }

func (o *JobDone) code(c *coder) {
	c.Text(&o.Name)
	c.token(&o.Token)
	c.jobRun(&o.Run)
	c.Int(&o.Began)
	c.credentials(&o.By)
	c.Text(&o.Owner)
	c.Bool(&o.Close)
}

// JobList reads one page of the jobs, in no particular order. The reply is a map with "cursor",
// which is empty after the last page, and "jobs". Before machine version 17, it has only the jobs
// whose last success is still marked.
type JobList struct {
	Cursor string `inspect:"cursor"` // the last name of the previous page
	Count  int64  `inspect:"count"`  // at most MaxListCount
	Match  string `inspect:"match"`  // a glob; empty for all
}

// Kind implements Op.
func (JobList) Kind() Kind { return kindJobList }

// ReadOnly implements Op.
func (JobList) ReadOnly() bool { return true }

func (o *JobList) code(c *coder) { c.Text(&o.Cursor); c.Int(&o.Count); c.Text(&o.Match) }

// JobForget removes one slice of the marks whose [MarkName] matches a glob, and of the records of
// periods whose job matches it. The reply is a map with "removed" and "cursor", which is empty
// after the last slice. Without a cursor it removes nothing, and returns one that covers only the
// marks that exist then. A late copy of any of these commands therefore spares later marks.
// From machine version 17 on, it also removes the room that lost runs with these names reserve.
type JobForget struct {
	Match  string `inspect:"match"`
	Cursor string `inspect:"cursor"`
	Reason string `inspect:"reason"`
	Actor  string `inspect:"actor"`
}

// Kind implements Op.
func (JobForget) Kind() Kind { return kindJobForget }

// ReadOnly implements Op.
func (JobForget) ReadOnly() bool { return false }

func (o *JobForget) code(c *coder) {
	c.Text(&o.Match)
	c.Text(&o.Cursor)
	c.Text(&o.Reason)
	c.Text(&o.Actor)
}

func init() {
	introduce(versions.Jobs, "job_acquire",
		several(func(o JobAcquire) []Name { return lockNames(o.Acquire.Names) }), takes,
		func(o JobAcquire, p Profile) Profile {
			return acquireProfile(o.Acquire, p).plusNative(len(o.Run.Tick))
		}, noEvents)
	introduce(versions.Jobs, "job_done", lock(func(o JobDone) string { return o.Name }), takes,
		jobDoneProfile, noEvents)
	introduce(versions.Jobs, "job_list", anywhere[JobList], keeps, jobListProfile, noEvents)
	introduce(versions.Jobs, "job_forget", anywhere[JobForget], keeps, jobForgetProfile, noEvents)
}

func jobListProfile(o JobList, p Profile) Profile {
	return p.plus(len(o.Cursor) + len(o.Match)).in(ClassScan)
}

func jobForgetProfile(o JobForget, p Profile) Profile {
	return p.plus(len(o.Match) + len(o.Cursor) + len(o.Reason) + len(o.Actor)).costing(2 * ExpireSlice)
}

func jobDoneProfile(o JobDone, p Profile) Profile {
	p = p.plusNative(len(o.Run.Tick) + len(o.Owner)).costing(holdCost)
	if o.Close {
		p.EndsHolds = true
		return p.ending(o.By.Session)
	}
	return p
}
