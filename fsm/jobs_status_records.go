package fsm

import (
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/canonical"
)

// RunOutcome is how the run of a job has ended. It is 0 for a hold that was no run.
type RunOutcome byte

// The outcomes.
const (
	noRun        RunOutcome = iota
	RunSucceeded            // it was marked
	RunFailed               // its client gave the lock back without a mark
	RunLost                 // its lock expired, or an operator took it
)

// String returns "succeeded", "failed" or "lost", or "" for a hold that was no run.
func (o RunOutcome) String() string {
	switch o {
	case RunSucceeded:
		return "succeeded"
	case RunFailed:
		return "failed"
	case RunLost:
		return "lost"
	}
	return ""
}

// pastRun is what the history of a lock keeps of a run.
type pastRun struct {
	outcome RunOutcome
	tick    string
	period  int64
}

func codePastRun(c *canonical.Coder, r *pastRun) {
	if c.Byte((*byte)(&r.outcome), byte(RunLost)); r.outcome != noRun {
		c.Text(&r.tick)
		c.Int(&r.period)
	}
}

// codePastMode codes the mode of a past hold and its run. The hold of a run is exclusive, so it can
// have a mode of its own, and other holds keep the encoding of earlier machine versions.
func codePastMode(c *canonical.Coder, r *pastRecord) {
	const modeOfRun = "run"
	if c.Writing && r.run.outcome != noRun {
		c.Text(new(modeOfRun))
		codePastRun(c, &r.run)
		return
	}
	if c.Text(&r.mode); r.mode == modeOfRun {
		r.mode = command.Exclusive.String()
		if codePastRun(c, &r.run); r.run.outcome == noRun {
			c.Fail()
		}
	}
}

// endedRun is a success or a failure in a job's status. It is zero if there was none.
type endedRun struct {
	pastRun
	token      command.Token
	client     string // the name of its session, or else its owner
	unixMs     int64  // of the mark, or of the end of the hold
	durationMs int64  // from the grant until then; 0 if the grant is unknown
}

func codeEndedRun(c *canonical.Coder, r *endedRun) {
	if codePastRun(c, &r.pastRun); r.outcome != noRun {
		c.Uint((*uint64)(&r.token))
		c.Text(&r.client)
		c.Int(&r.unixMs)
		c.Int(&r.durationMs)
	}
}

// skipReason is why a call of a job did not run.
type skipReason byte

const (
	noSkip skipReason = iota
	skipDone
	skipRunning
	skipNoRoom
)

var skipReasons = [...]string{
	skipDone: "already_done", skipRunning: "running_elsewhere", skipNoRoom: "no_room",
}

// jobStatus is how a job is doing.
type jobStatus struct {
	used     command.Instant // when it was last written, to within statusAgeStep
	repeated bool            // the job has had more than one run, not counting further attempts
	failures int64           // since the last success

	success, failure endedRun
	// earlierFailure becomes the last one if a late mark turns that into a success.
	earlierFailure endedRun

	skip       skipReason
	skipUnixMs int64
}

// isEmpty reports whether no run has ended, and no call was skipped.
func (r *jobStatus) isEmpty() bool { return *r == jobStatus{used: r.used} }

func codeJobStatus(c *canonical.Coder, r *jobStatus) {
	c.Int((*int64)(&r.used))
	c.Bool(&r.repeated)
	c.Int(&r.failures)
	codeEndedRun(c, &r.success)
	codeEndedRun(c, &r.failure)
	codeEndedRun(c, &r.earlierFailure)
	c.Byte((*byte)(&r.skip), byte(skipNoRoom))
	c.Int(&r.skipUnixMs)
}
