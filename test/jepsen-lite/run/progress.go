package run

import (
	"context"
	"fmt"
	"time"

	"github.com/coordd/coordd/test/jepsen-lite/cluster"
)

// progressInterval is the time between progress messages.
const progressInterval = 5 * time.Second

// printProgress prints the progress of the run until ctx ends.
func (r *run) printProgress(ctx context.Context) {
	begin := time.Now()
	for cluster.Pause(ctx, progressInterval) == nil {
		r.say("%s, %d operations succeeded",
			r.progress(time.Since(begin)), r.tracker.Successes())
	}
}

// progress describes the remaining time of the fault phase.
func (r *run) progress(since time.Duration) string {
	left := (r.plan.Duration - since).Round(time.Second)
	if left > 0 {
		return fmt.Sprintf("%v left", left)
	}
	return "overtime, until each nemesis has run and the cluster has recovered"
}
