package client

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/coordd/coordd/transport/resp/wire"
)

// scheduleStart reads from the reply to POOL.JOIN when the worker may report its start. The delay
// keeps partitions away from a process that exits soon after it has joined.
func (w *Worker) scheduleStart(ctx context.Context, membership wire.Value) {
	w.startAt = time.Time{}
	if _, expected := membership.Lookup("start_ms"); !expected {
		return
	}
	delay := wire.FieldsOf(membership).Duration("start_ms")
	w.startAt = time.Now().Add(delay)
	if delay == 0 && w.config.Started == nil {
		// Without a debounce, the rebalance has begun when Join returns.
		_ = w.sendStarted(ctx) // reportStart retries
	}
}

// reportStart tells the cluster that the worker has started, unless ctx ends first.
func (w *Worker) reportStart(ctx context.Context) {
	if w.startAt.IsZero() {
		return
	}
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
	if delay := time.Until(w.startAt); delay > 0 && wait(ctx, delay) != nil {
		return
	}
	for attempt := 1; ; attempt++ {
		err := w.sendStarted(ctx)
		if err == nil || hasCode(err, "NOWORKER") || pause(ctx, attempt) != nil {
			return
		}
		w.log.waiting(slog.LevelError, "cannot report the worker's start; retrying", "error", err)
	}
}

func (w *Worker) sendStarted(ctx context.Context) error {
	_, err := w.pool.ask(ctx, append(w.words("POOL.JOIN"), "STARTED")...)
	if err == nil {
		w.started, w.startAt = true, time.Time{}
	}
	return err
}

// workerStartTimeout is how long after Join a call of Do may wait for a partition's first owner.
// It covers the longest debounce of a pool with default settings, which is five seconds.
const workerStartTimeout = 10 * time.Second

// enterWhenAssigned is like enter, but waits while the worker is starting and may still get the
// partition. Join returns before the cluster has assigned any partitions.
func (w *Worker) enterWhenAssigned(ctx context.Context, partition int) (*heldPartition, error) {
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
	owner := w.router.At(partition).Owner.ID
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.prepared == nil {
		w.prepared = make(chan struct{})
	}
	if w.parting != partingNot || w.session.err() != nil {
		return w.prepared, false
	}
	if h := w.held[partition]; h != nil {
		return w.prepared, h.phase == phasePreparing && !h.revoked
	}
	return w.prepared, w.released[partition] == 0 && (owner == "" || owner == w.config.ID)
}

// signalPrepared wakes the calls that wait in enterWhenAssigned. It is called with mu held.
func (w *Worker) signalPrepared() {
	if w.prepared != nil {
		close(w.prepared)
		w.prepared = nil
	}
}
