package client

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/coordd/coordd/client/internal/membership"
)

// awaitStart allows the start when the program is ready and the cluster's delay has passed, unless
// ctx ends first. The delay keeps partitions away from a process that exits soon after its join.
func (w *Worker) awaitStart(ctx context.Context) {
	for started := w.config.Started; started != nil; {
		select {
		case <-started:
			started = nil
		case <-time.After(slowCall):
			w.log.waiting(slog.LevelWarn, "waiting for WorkerConfig.Started")
		case <-ctx.Done():
			return
		}
	}
	if delay := time.Until(w.startAt); delay <= 0 || wait(ctx, delay) == nil {
		w.update((*membership.State).AllowStart)
	}
}

// hasStarted reports whether a worker that joins again may skip the start.
func (w *Worker) hasStarted() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.state != nil && w.state.Started() && w.unhealthy == nil
}

// workerStartTimeout is how long after Join a call of Do may wait for a partition's first owner.
// It covers the longest debounce of a pool with default settings, which is five seconds.
const workerStartTimeout = 10 * time.Second

// enterWhenAssigned is like enter, but waits while the worker is starting and may still get the
// partition. Join returns before the cluster has assigned any partitions.
func (w *Worker) enterWhenAssigned(ctx context.Context, partition int) (*heldPartition, error) {
	if h, err := w.enter(partition); err == nil || time.Since(w.joined) >= workerStartTimeout {
		return h, err
	}
	for {
		left := workerStartTimeout - time.Since(w.joined)
		if left <= 0 {
			return w.enter(partition)
		}
		// Both channels are taken before the state is read, so that no change is missed.
		routed := w.router.change()
		prepared, pending := w.pending(partition)
		h, err := w.enter(partition)
		if err == nil || !pending {
			return h, err
		}
		select {
		case <-routed:
		case <-prepared:
		case <-time.After(left):
		case <-w.ctx.Done():
			return nil, err
		case <-ctx.Done():
			return nil, errors.Join(err, context.Cause(ctx))
		}
	}
}

// pending reports whether this worker may be about to serve a partition. The channel is closed when
// the next call of OnAssigned has returned.
func (w *Worker) pending(partition int) (prepared <-chan struct{}, pending bool) {
	route := w.router.At(partition)
	owner := route.Owner.ID
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.prepared == nil {
		w.prepared = make(chan struct{})
	}
	if w.parting != partingNot || w.session.err() != nil || route.Parked {
		return w.prepared, false
	}
	if h := w.held[partition]; h != nil {
		return w.prepared, h.phase == phasePreparing && h.staying.Err() == nil
	}
	return w.prepared, !w.state.HasStopped(partition) && (owner == "" || owner == w.config.ID)
}

// signalPrepared wakes the calls that wait in enterWhenAssigned. It is called with mu held.
func (w *Worker) signalPrepared() {
	if w.prepared != nil {
		close(w.prepared)
		w.prepared = nil
	}
}
