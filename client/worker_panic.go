package client

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/coordd/coordd/client/internal/lifecycle"
	"github.com/coordd/coordd/transport/resp/wire"
)

// panicTimeout is how long a panic waits for the other functions and for the cluster.
const panicTimeout = 2 * time.Second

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
	cause, panicked := errors.AsType[*panicError](context.Cause(w.ctx))
	if !panicked {
		w.retireSession(lifecycle.WorkerEnded)
		return
	}
	if w.config.Grace <= 0 || w.leaving { // leaving the pool would cancel the grace
		_ = w.releaseAllBut(cause.partition) // on failure, they move when the session expires
	}
	w.retireSession(lifecycle.WorkerFailed)
}

// retireSession ends the worker's last session, and closes it unless it must expire.
func (w *Worker) retireSession(event lifecycle.CloseEvent) {
	var retired retiredSessions
	retired.add(w.session, event)
	retired.closeAtExit()
}

// releaseAllBut leaves the pool, and releases every partition except one.
func (w *Worker) releaseAllBut(kept int) error {
	if err := w.sendLeave(); err != nil {
		return err
	}
	answer, err := w.pool.askHarmlessIfLate(w.session.ctx, w.words("POOL.ASSIGNMENT")...)
	if err != nil {
		return err
	}
	var released []string
	for pairs := wire.FieldsOf(answer).List("owned"); len(pairs) >= 2; pairs = pairs[2:] {
		partition, _ := pairs[0].Int()
		token, _ := pairs[1].Int()
		if partition != int64(kept) {
			released = append(released, strconv.FormatInt(partition, 10), strconv.FormatInt(token, 10))
		}
	}
	how := w.pool.client.repeated().harmlessIfLate()
	w.sendPairs(w.session.ctx, how, w.words("POOL.ACK"), released)
	return nil
}
