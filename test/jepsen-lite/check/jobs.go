package check

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/test/jepsen-lite/history"
	"github.com/coordd/coordd/test/jepsen-lite/workload"
)

// periodMargin allows for the error of the cluster's elapsed clock over half a period, which grows
// at each change of the leader.
const periodMargin = 600 * time.Millisecond

// jobCall is one call of a job. Its times are those of the history, and 0 if it did not get so far.
type jobCall struct {
	history.Operation
	token             int64
	worked, succeeded int64 // when its work began, and when that returned without an error
	resumed           int64 // when work that had stalled after its early mark returned
	lost, stalled     bool
}

func (c *jobCall) ended(outcome client.Outcome) bool { return c.End.Value == string(outcome) }

// mayHaveMarked includes a runner that died after its work.
func (c *jobCall) mayHaveMarked() bool { return c.succeeded != 0 && c.End.Type != history.Fail }

// markedBefore reports whether the cluster must have had the mark of c when it granted the lock to
// next. A runner that has lost its lock counts only if its mark was answered before next began.
func (c *jobCall) markedBefore(next *jobCall, ttl time.Duration) bool {
	if !c.ended(client.Ran) || c.token >= next.token {
		return false
	}
	answered := c.End.At-c.succeeded < int64(ttl) // the client gives up only after a TTL
	return !c.lost && !c.stalled || answered && c.End.At < next.Invoke.At
}

// skippedEarly reports whether the call was skipped for its tick while only an early mark can have
// been the cause.
func (c *jobCall) skippedEarly(successes []*jobCall) bool {
	return c.ended(client.AlreadyDone) && c.Invoke.ID != "" &&
		!slices.ContainsFunc(successes, func(success *jobCall) bool {
			stalled := success.stalled && (success.resumed == 0 || success.resumed > c.End.At)
			return success.Invoke.ID == c.Invoke.ID && success.succeeded <= c.End.At && !stalled
		})
}

// began returns the times between which the cluster may place the start of the call. A delay of the
// request makes that later, and the call's age has the error of the clocks' rates.
func (c *jobCall) began() (earliest, latest int64) {
	latest = c.End.At
	if c.worked != 0 {
		latest = c.worked
	}
	drift := (latest - c.Invoke.At) / 10
	return c.Invoke.At - drift, latest + drift
}

// covers reports whether a success of c may, and whether it must, make the cluster skip next.
func (c *jobCall) covers(next *jobCall) (may, must bool) {
	if next.Invoke.ID != "" {
		same := c.Invoke.ID == next.Invoke.ID
		return same, same
	}
	half, margin := next.Invoke.TTL*int64(time.Millisecond)/2, int64(periodMargin)
	earliest, latest := c.began()
	nextEarliest, nextLatest := next.began()
	return latest+margin > nextEarliest-half, earliest-margin > nextLatest-half
}

// jobCalls returns the calls of each job with their notes.
func (r *Run) jobCalls() map[string][]*jobCall {
	jobs, byProcess := map[string][]*jobCall{}, map[string][]*jobCall{}
	for _, operation := range r.Operations {
		if invoke := operation.Invoke; invoke.Op == workload.OpOnce {
			call := &jobCall{Operation: operation}
			jobs[invoke.Key] = append(jobs[invoke.Key], call)
			byProcess[invoke.Process] = append(byProcess[invoke.Process], call)
		}
	}
	type hold struct {
		name  string
		token int64
	}
	current, byHold := map[string]*jobCall{}, map[hold]*jobCall{}
	for _, event := range r.Events {
		call := current[event.Process]
		switch {
		case event.Type == history.Invoke && event.Op == workload.OpOnce:
			left := byProcess[event.Process]
			current[event.Process], byProcess[event.Process] = left[0], left[1:]
		case event.Op == workload.OpWorkBegins:
			call.token, call.worked = event.Token, event.At
			byHold[hold{event.Key, event.Token}] = call
		case event.Op == workload.OpWorkSucceeds:
			call.succeeded = event.At
		case event.Op == workload.OpWorkStalls:
			call.stalled = true
		case event.Op == workload.OpWorkResumes:
			call.resumed = event.At
		case event.Op == workload.OpJobLost && byHold[hold{event.Key, event.Token}] != nil:
			byHold[hold{event.Key, event.Token}].lost = true
		}
	}
	return jobs
}

// scheduledJobs checks that no work begins for a run that is marked, and that every skip has a
// cause.
func scheduledJobs(run *Run) Result {
	var violations []string
	var ran, lost, skippedTicks, skippedPeriods, skippedEarly int
	jobs := run.jobCalls()
	for _, name := range slices.Sorted(maps.Keys(jobs)) {
		successes := slices.DeleteFunc(slices.Clone(jobs[name]), func(c *jobCall) bool {
			return !c.mayHaveMarked()
		})
		violations = append(violations, run.workAfterSkips(jobs[name])...)
		for _, call := range jobs[name] {
			if call.skippedEarly(successes) {
				skippedEarly++
			}
			if violation := run.checkJobCall(call, successes); violation != "" {
				violations = append(violations, violation)
			}
			switch {
			case call.ended(client.Ran) && call.lost:
				lost++
			case call.ended(client.Ran):
				ran++
			case call.ended(client.AlreadyDone) && call.Invoke.ID != "":
				skippedTicks++
			case call.ended(client.AlreadyDone):
				skippedPeriods++
			}
		}
	}
	says := fmt.Sprintf("%d runs succeeded, and %d more lost their lock after the work; "+
		"%d calls were skipped for their tick, %d of them by an early mark, and %d for their period",
		ran, lost, skippedTicks, skippedEarly, skippedPeriods)
	return found("jobs", "skipped calls of all three kinds",
		3*min(skippedTicks, skippedEarly, skippedPeriods), says, violations)
}

// workAfterSkips returns the calls that worked although they began after a skip of their tick. That
// covers the marks of runners that crashed, and so never learned of them.
func (r *Run) workAfterSkips(calls []*jobCall) (violations []string) {
	firstSkip := map[string]int64{}
	for _, call := range calls {
		at, seen := firstSkip[call.Invoke.ID]
		if call.Invoke.ID != "" && call.ended(client.AlreadyDone) && (!seen || call.End.At < at) {
			firstSkip[call.Invoke.ID] = call.End.At
		}
	}
	for _, call := range calls {
		if at, seen := firstSkip[call.Invoke.ID]; seen && call.worked != 0 && call.Invoke.At > at {
			violations = append(violations, fmt.Sprintf(
				"%s: the call of %s at %s worked for tick %s, which was reported as done at %s",
				call.Invoke.Key, call.Invoke.Process, r.seconds(call.Invoke.At), call.Invoke.ID,
				r.seconds(at)))
		}
	}
	return violations
}

// checkJobCall returns how a call breaks the rules, or "".
func (r *Run) checkJobCall(call *jobCall, successes []*jobCall) string {
	what := fmt.Sprintf("%s: the call of %s at %s", call.Invoke.Key, call.Invoke.Process,
		r.seconds(call.Invoke.At))
	if call.Invoke.ID != "" {
		what += " for tick " + call.Invoke.ID
	}
	explained := false
	for _, success := range successes {
		may, must := success.covers(call)
		if must && call.worked != 0 && success.markedBefore(call, r.TTL) {
			return fmt.Sprintf("%s worked with token %d, although the call at %s had succeeded "+
				"with token %d", what, call.token, r.seconds(success.Invoke.At), success.token)
		}
		explained = explained || may && success.succeeded <= call.End.At
	}
	switch {
	case call.ended(client.AlreadyDone) && !explained:
		return what + " was skipped without a success that covers it"
	case call.ended(client.Ran) && call.succeeded == 0:
		return what + " reported a run, although its work did not succeed"
	}
	return ""
}
