package client

import (
	"context"
	"fmt"
	"time"

	"github.com/coordd/coordd/client/internal/membership"
)

const (
	checkInterval = 2 * time.Second
	checkTimeout  = 5 * time.Second
)

var errCheckTimeout = fmt.Errorf("the health check has not returned within %v", checkTimeout)

// checkHealth runs WorkerConfig.Healthy until the worker ends.
func (w *Worker) checkHealth() {
	for w.ctx.Err() == nil {
		began := time.Now()
		w.checkOnce()
		_ = wait(w.ctx, checkInterval-time.Since(began)) // the loop sees why
	}
}

// checkOnce returns when the check has returned or the worker has ended. A late result is ignored,
// or a check that is always slow would make the worker healthy and unhealthy in turn.
func (w *Worker) checkOnce() {
	ctx, cancel := context.WithTimeout(w.ctx, checkTimeout)
	defer cancel()
	result := make(chan error, 1)
	go func() { result <- w.config.Healthy(ctx) }()
	select {
	case err := <-result:
		w.setHealth(err)
	case <-ctx.Done():
		w.setHealth(errCheckTimeout)
		select {
		case <-result: //nolint:errcheck // a late result does not count
		case <-w.ctx.Done():
		}
	}
}

func (w *Worker) setHealth(failure error) {
	if w.ctx.Err() != nil {
		return // the check was cancelled
	}
	w.mu.Lock()
	before := w.unhealthy
	w.checked, w.unhealthy = true, failure
	w.state.SetHealth(failure)
	w.mu.Unlock()
	w.hurry()
	if failure != nil && before == nil {
		w.log.Warn("the worker is unhealthy", "error", failure)
	} else if failure == nil && before != nil {
		w.log.Info("the worker is healthy again")
	}
}

// countFailing passes the number of Run's failing functions to the state, until the worker ends.
// It polls, so that many functions that fail together cause one report.
func (w *Worker) countFailing(health *WorkerHealth) {
	for wait(w.ctx, checkInterval) == nil {
		count := health.keepFailing()
		w.update(func(state *membership.State) { state.SetFailing(count) })
	}
}
