package client

import (
	"context"
	"strconv"
	"time"

	"github.com/coordd/coordd/client/internal/membership"
)

// phase is where a partition is on its way through a worker.
type phase int

const (
	phasePreparing phase = iota // the handler is being told that it is assigned
	phaseServing
	phaseEnding // nothing new is begun; the handler is told when what is under way has ended
)

// heldPartition is one ownership of a partition: by this worker, under one token. Its fields are guarded by the worker's mutex.
type heldPartition struct {
	worker  *Worker
	number  int
	token   uint64
	ctx     context.Context
	end     context.CancelCauseFunc
	phase   phase
	working int // so many calls of Do are under way
	idle    chan struct{}

	since      time.Time       // when the phase began
	staying    context.Context // ends with ctx, or when the hand-over begins
	beginMove  context.CancelCauseFunc
	work       context.Context // ends with ctx, or CancelAfter into the hand-over
	cancelWork context.CancelCauseFunc

	load    float64 // work since counted
	counted time.Time
}

// partitionKey is the context key of the heldPartition for which work runs.
type partitionKey struct{}

// Moving returns a channel that is closed when the partition for which ctx was made must move or is
// lost. Long work should then return, because the partition serves no new calls meanwhile. ctx must
// come from [Worker.Do], poolhttp.Guard or OnAssigned; otherwise the channel is nil.
func Moving(ctx context.Context) <-chan struct{} {
	if h, ok := ctx.Value(partitionKey{}).(*heldPartition); ok {
		return h.staying.Done()
	}
	return nil
}

// serves reports whether work may begin, if the caller has checked the deadline of the session. It
// does not read the clock itself.
func (h *heldPartition) serves() bool {
	return h.phase == phaseServing && unchecked(h.ctx).Err() == nil
}

// act carries out the decisions of the state. It is called with mu held.
func (w *Worker) act(actions []membership.Action) {
	for _, action := range actions {
		switch h := w.held[action.Partition]; action.Kind {
		case membership.Assign:
			w.assign(action.Partition, action.Token)
		case membership.Serve:
			h.phase, h.load, h.counted = phaseServing, 0, time.Now()
		case membership.Move:
			w.move(h)
		case membership.Lose:
			h.end(&LostError{
				Session: w.session.id, Name: w.pool.name + "/" + strconv.Itoa(h.number),
				Token: h.token, Reason: LossReassigned,
			})
		case membership.Stop:
			w.stop(h)
		case membership.Prepare:
			w.prepare(action.Partition, Member{
				ID: action.Owner, Address: action.Address, Zone: w.router.zoneOf(action.Owner),
			})
		case membership.Adopt:
			w.preparing[action.Partition].end(ErrAssigned)
		case membership.Discard:
			w.preparing[action.Partition].end(errHandoverCancelled)
		}
	}
}

// assign is called with mu held.
func (w *Worker) assign(partition int, token uint64) {
	h := &heldPartition{
		worker: w, number: partition, token: token, idle: make(chan struct{}), since: time.Now(),
	}
	h.ctx, h.end = context.WithCancelCause(context.WithValue(w.session.ctx, partitionKey{}, h))
	h.staying, h.beginMove = context.WithCancelCause(h.ctx)
	if h.work = h.ctx; w.config.CancelAfter > 0 {
		h.work, h.cancelWork = context.WithCancelCause(h.ctx)
	}
	h.ctx = w.session.checked(h.ctx)
	h.staying, h.work = w.session.checked(h.staying), w.session.checked(h.work)
	w.held[partition] = h
	prepared := w.preparing[partition]
	w.serving.Go(func() {
		if prepared != nil {
			<-prepared.finished
		}
		w.handler.OnAssigned(h.work, partition, token)
		w.mu.Lock()
		defer w.mu.Unlock()
		w.act(w.state.Assigned(partition))
		w.signalPrepared()
	})
}

// move is called with mu held.
func (w *Worker) move(h *heldPartition) {
	if w.config.CancelAfter > 0 {
		timer := time.AfterFunc(w.config.CancelAfter, func() { h.cancelWork(ErrMoving) })
		context.AfterFunc(h.ctx, func() { timer.Stop() })
	}
	h.beginMove(ErrMoving)
}

// stop is called with mu held.
func (w *Worker) stop(h *heldPartition) {
	h.phase, h.since = phaseEnding, time.Now()
	if h.working == 0 {
		close(h.idle)
	}
	w.serving.Go(func() {
		<-h.idle
		w.handler.OnRevoked(h.ctx, h.number, h.token)
		h.end(ErrHandedOver) // before the cluster is told
		w.update(func(state *membership.State) {
			delete(w.held, h.number)
			w.act(state.Stopped(h.number))
		})
	})
}
