package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/coordd/coordd/client/internal/lifecycle"
	"github.com/coordd/coordd/client/internal/membership"
)

// panicTimeout is how long a panic waits for the other functions and for the cluster.
const panicTimeout = 2 * time.Second

// crashReportTimeout is how long the report of Worker.Abort may delay the close of the session.
const crashReportTimeout = time.Second

// errAborted is the cause with which a worker ends after Worker.Abort.
var errAborted = fmt.Errorf("the worker was aborted: %w", ErrClosed)

// panicError is the cause with which a worker ends after the function of Run has panicked.
type panicError struct{ partition int }

// Error implements error.
func (e *panicError) Error() string {
	return fmt.Sprintf("the work for partition %d panicked", e.partition)
}

// Unwrap returns ErrClosed, because the worker ends as if it were closed.
func (e *panicError) Unwrap() error { return ErrClosed }

// endAfterPanic ends the worker, and then continues the first panic. It must be called by the
// deferred function that recovered value, so that the trace still shows where the panic began.
func (f *funcHandler) endAfterPanic(h *heldPartition, value any, returned chan<- struct{}) {
	first := !f.panicked.Swap(true)
	cause := &panicError{h.number}
	h.worker.end(cause)
	h.worker.loseAll(cause) // the worker's goroutine may be waiting for a reply
	f.logger.Error("the work for a partition panicked", "partition", h.number, "panic", value)
	close(returned)
	if first {
		select {
		case <-h.worker.Done():
		case <-time.After(panicTimeout):
		}
		f.repanic(value)
		close(f.survived)
	}
}

// closeSession ends the last session of a worker whose work has returned.
//
// After a panic, the partition that caused it must not reach another worker sooner than after a
// crash. If its data is the cause, it would otherwise kill workers faster than they restart.
func (w *Worker) closeSession() {
	cause := context.Cause(w.ctx)
	panicked, is := errors.AsType[*panicError](cause)
	if !is {
		if errors.Is(cause, errAborted) {
			w.update((*membership.State).Crash)
			w.sendLastReports(crashReportTimeout)
		}
		w.retireSession(lifecycle.WorkerEnded)
		return
	}
	if w.config.Grace <= 0 || w.mayHaveLeft() { // leaving the pool would cancel the grace
		w.update(func(state *membership.State) { state.LeaveAfterPanic(panicked.partition) })
		w.sendLastReports(panicTimeout) // on failure, the partitions move when the session expires
	}
	w.retireSession(lifecycle.WorkerFailed)
}

// retireSession ends the worker's last session, and closes it unless it must expire.
func (w *Worker) retireSession(event lifecycle.CloseEvent) {
	var retired retiredSessions
	retired.add(w.session, event)
	retired.closeAtExit()
}

// sendLastReports sends what a worker has to report after its end, up to the first failure.
func (w *Worker) sendLastReports(timeout time.Duration) {
	ctx, cancel := context.WithTimeout(w.session.ctx, timeout)
	defer cancel()
	for {
		request, needed := w.nextRequest()
		if !needed || w.take(w.send(ctx, w.session, request)) != nil {
			return
		}
	}
}
