package client

import (
	"context"
	"errors"
	"time"

	"github.com/coordd/coordd/client/internal/membership"
)

// PoolPreparer is a [PoolHandler] that warms up before it takes a partition over from a live
// worker. Its methods are called only in a pool with [PoolSettings.Warmup]. For any other handler,
// the worker reports at once that it is ready.
//
// The calls for one partition come one after another: OnPrepare, and then either OnAssigned or
// OnDiscard. OnAssigned also comes without OnPrepare, for example after the owner has crashed.
type PoolPreparer interface {
	PoolHandler

	// OnPrepare loads what the worker will need for a partition that from still serves. The hand-over
	// begins when it returns, or after the pool's Warmup. The worker does not own the partition yet
	// and must not write to it, and from may change it until OnAssigned is called.
	//
	// The context ends with the cause [ErrAssigned] if the worker gets the partition, and with another
	// cause if it does not. If OnPrepare is still running then, it should return, because OnAssigned
	// waits for it.
	OnPrepare(ctx context.Context, partition int, from Member)

	// OnDiscard frees what OnPrepare has loaded, because the partition will not come after all.
	OnDiscard(partition int)
}

var (
	// ErrAssigned is the cause with which the context of [PoolPreparer.OnPrepare] ends when the worker
	// has become the partition's owner.
	ErrAssigned = errors.New("the partition was assigned to this worker")

	errHandoverCancelled = errors.New("the hand-over was cancelled")
)

// preparation is a partition of which the worker is the next owner. The worker's mutex guards its
// fields.
type preparation struct {
	cancel   context.CancelCauseFunc
	ended    time.Time     // when end was first called
	finished chan struct{} // closed when the handler has returned from everything
}

// end is called with mu held.
func (p *preparation) end(cause error) {
	p.cancel(cause)
	if p.ended.IsZero() {
		p.ended = time.Now()
	}
}

// zoneOf returns the zone of a member, or "" if the table does not have it.
func (r *Router) zoneOf(id string) string {
	for _, member := range r.table.Load().members {
		if member.ID == id {
			return member.Zone
		}
	}
	return ""
}

// prepare is called with mu held.
func (w *Worker) prepare(partition int, from Member) {
	ctx, cancel := context.WithCancelCause(w.session.ctx)
	p := &preparation{cancel: cancel, finished: make(chan struct{})}
	w.preparing[partition] = p
	preparer, warms := w.handler.(PoolPreparer)
	w.serving.Go(func() {
		if warms {
			preparer.OnPrepare(ctx, partition, from)
		}
		w.update(func(state *membership.State) { state.Prepared(partition) })
		<-ctx.Done()
		if warms && !errors.Is(context.Cause(ctx), ErrAssigned) {
			preparer.OnDiscard(partition)
		}
		w.update(func(state *membership.State) {
			if lost := context.Cause(w.session.ctx); lost != nil && !state.Ended() {
				w.loseAllLocked(lost) // or the state would begin the preparation again
			}
			delete(w.preparing, partition)
			close(p.finished)
			w.act(state.PreparationEnded(partition))
		})
	})
}
