package check

import (
	"fmt"
	"slices"
	"time"

	"github.com/coordd/coordd/test/jepsen-lite/check/grants"
	"github.com/coordd/coordd/test/jepsen-lite/history"
	"github.com/coordd/coordd/test/jepsen-lite/workload"
)

// maxNotifyDelay is how long a committed grant may take to reach its client when there is no fault.
const maxNotifyDelay = 2 * time.Second

// faultGrace is how long after a fault a grant may still arrive late, because clients must detect
// broken connections and reconnect.
const faultGrace = 10 * time.Second

// waits checks that no queue in the log stalled, and that clients learned of their grants soon
// after the commit.
func waits(run *Run) Result {
	if run.Log.compacted() {
		return compactedAway("waits")
	}
	fair := run.Log.fairness()
	if fair.err != nil {
		return Result{Verdict: Unknown, Says: fair.err.Error()}
	}
	late := run.lateNotifications()
	seen := fair.seen[grants.Waits]
	return found("", "waits", seen, fmt.Sprintf("%d waits", seen),
		append(slices.Clone(fair.violations[grants.Waits]), late...))
}

// lateNotifications returns the grants that reached their client long after the commit, without a
// recent fault.
func (r *Run) lateNotifications() (violations []string) {
	times, faults := r.times(), r.faultTimes()
	for _, operation := range r.Operations {
		begin, end := operation.Invoke, operation.End
		if begin.Op != workload.OpAcquire || end.Type != history.OK || end.ID == "" {
			continue
		}
		name := begin.Key
		if len(begin.Names) > 0 {
			name = begin.Names[0]
		}
		hold := r.Log.History.HoldByID(name, end.ID)
		if hold == nil {
			continue // durable-grants reports this
		}
		granted, known := times.of(hold.BeganIndex)
		granted = max(granted, begin.At)
		late := time.Duration(end.At-granted) - times.still(granted, end.At)
		near := slices.ContainsFunc(faults, func(f [2]int64) bool {
			return f[0] < end.At && f[1]+int64(faultGrace) > granted
		})
		if known && !near && late > maxNotifyDelay {
			violations = append(violations, fmt.Sprintf("%s: entry %d granted it to %s, which was notified "+
				"%v later, at %s", name, hold.BeganIndex, begin.Process, late.Round(time.Millisecond),
				r.seconds(end.At)))
		}
	}
	return violations
}

// faultTimes returns the start and end of each fault, from the nemesis events.
func (r *Run) faultTimes() (spans [][2]int64) {
	open := map[string]int{}
	for _, event := range r.Events {
		if event.Process != "nemesis" {
			continue
		}
		if at, begun := open[event.Op]; begun && event.Value != "begin" {
			spans[at][1] = event.At
			continue
		}
		open[event.Op] = len(spans)
		spans = append(spans, [2]int64{event.At, history.Never / 2})
	}
	return spans
}
