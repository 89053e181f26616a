package check

import (
	"fmt"
	"time"

	"github.com/coordd/coordd/test/jepsen-lite/history"
	"github.com/coordd/coordd/test/jepsen-lite/workload"
)

// availability checks that every workload.BalancedHolder kept its lock. A TTL without a renewal
// counts as a loss even if the key survived, because the holder must then assume that it expired.
func availability(run *Run) Result {
	var violations []string
	held, failure, lost := map[string]history.Event{}, map[string]string{}, map[string]bool{}
	renewals, failed := 0, 0
	for _, note := range run.Events {
		last, acquired := held[note.Key]
		switch note.Op {
		case workload.OpBalancedHeld:
			held[note.Key] = note
		case workload.OpBalancedFailed:
			failed++
			failure[note.Key] = fmt.Sprintf("; its last error, at %s: %s", note.Value, note.Error)
		case workload.OpBalancedLost:
		default:
			continue
		}
		if !acquired || lost[note.Key] {
			continue
		}
		renewals++
		if note.Op == workload.OpBalancedLost || time.Duration(note.At-last.Sent) > workload.BalancedTTL {
			lost[note.Key] = true
			violations = append(violations, fmt.Sprintf(
				"the holder of %s had lost it by %s, and last succeeded at %s%s",
				note.Key, run.seconds(note.At), run.seconds(last.Sent), failure[note.Key]))
		}
	}
	if len(held) == 0 {
		return Result{
			Verdict: Skipped, Of: "renewals", Says: "no fault with a healthy majority lasted 35 s",
		}
	}
	says := fmt.Sprintf("%d of %d locks were kept; %d renewals failed",
		len(held)-len(lost), len(held), failed)
	return found("availability", "renewals", renewals, says, violations)
}
