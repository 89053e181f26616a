package check

import (
	"cmp"
	"fmt"
	"slices"
	"sort"

	"github.com/coordd/coordd/test/jepsen-lite/history"
	"github.com/coordd/coordd/test/jepsen-lite/workload"
)

// liveContexts compares the time in which each holder relied on a native lock with the log. Unlike
// exclusion-holders, it does not need a second client to take the lock.
func liveContexts(run *Run) Result {
	if run.Log.compacted() {
		return compactedAway("lock contexts")
	}
	commits := run.commitBounds()
	var violations []string
	seen := 0
	for _, held := range run.Holders() {
		hold := run.Log.History.HoldByID(held.Key, held.Holder)
		if hold == nil {
			continue // it has no ID, or durable-grants reports it
		}
		seen++
		if hold.EndedIndex == 0 || hold.Reason == "forced" {
			continue // a forced lock stays reserved for its holder
		}
		i := sort.Search(len(commits), func(i int) bool { return commits[i].Index >= hold.EndedIndex })
		if i < len(commits) && commits[i].At < held.Until {
			violations = append(violations, fmt.Sprintf(
				"%s: %s relied on hold %s until %s, and entry %d had ended it (%s) by %s",
				held.Key, held.Process, hold.ID, run.seconds(held.Until), hold.EndedIndex, hold.Reason,
				run.seconds(commits[i].At)))
		}
	}
	return found("", "lock contexts", seen, fmt.Sprintf("%d lock contexts", seen), violations)
}

// commitBounds returns log indexes in order, each with a time by which it was certainly committed:
// a node had reported it or a later one, or a client had received a grant from there.
func (r *Run) commitBounds() []Said {
	bounds := slices.Clone(r.Said)
	for _, operation := range r.Operations {
		end := operation.End
		if operation.Invoke.Op != workload.OpAcquire || end.Type != history.OK || end.ID == "" {
			continue
		}
		if hold := r.Log.History.HoldByID(operation.Invoke.Key, end.ID); hold != nil {
			bounds = append(bounds, Said{Index: hold.BeganIndex, At: end.At})
		}
	}
	slices.SortFunc(bounds, func(a, b Said) int { return cmp.Compare(a.Index, b.Index) })
	for i := len(bounds) - 2; i >= 0; i-- {
		bounds[i].At = min(bounds[i].At, bounds[i+1].At)
	}
	return bounds
}
