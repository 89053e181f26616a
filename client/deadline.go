package client

import (
	"time"

	"github.com/coordd/coordd/client/internal/lifecycle"
)

// leaseClock turns instants of the cluster's clock into deadlines on this machine's.
type leaseClock struct {
	now func() time.Duration
	lifecycle.Drift
}

func newLeaseClock(options Options) leaseClock {
	drift := lifecycle.Drift{RateTolerance: options.RateTolerance, Margin: options.Margin}
	return leaseClock{now: options.Clock, Drift: drift}
}
