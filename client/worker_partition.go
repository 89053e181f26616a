package client

import (
	"context"
	"slices"
	"strconv"
	"time"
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
	revoked bool // it is to end as soon as it is prepared
	working int  // so many calls of Do are under way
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

// serves reports whether work may begin.
func (h *heldPartition) serves() bool { return h.phase == phaseServing && h.ctx.Err() == nil }

// assign begins to serve a partition. It is called with mu held.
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
	waitForPreparation := w.endPreparation(partition)
	w.serving.Go(func() {
		waitForPreparation()
		w.handler.OnAssigned(h.work, partition, token)
		w.mu.Lock()
		h.phase, h.load, h.counted = phaseServing, 0, time.Now()
		w.signalPrepared()
		if h.revoked {
			w.beginEnd(h)
		}
		w.mu.Unlock()
	})
}

// revoke lets a partition end in good order. It is called with mu held, and may be called again.
func (w *Worker) revoke(h *heldPartition) {
	if !h.revoked && w.config.CancelAfter > 0 {
		timer := time.AfterFunc(w.config.CancelAfter, func() { h.cancelWork(ErrMoving) })
		context.AfterFunc(h.ctx, func() { timer.Stop() })
	}
	h.revoked = true
	h.beginMove(ErrMoving)
	if h.phase == phaseServing {
		w.beginEnd(h)
	}
}

// lose ends a partition that is another's, or nobody's: the context first. It is called with mu held.
func (w *Worker) lose(h *heldPartition, cause error) {
	h.end(cause)
	w.revoke(h)
}

// beginEnd is called with mu held.
func (w *Worker) beginEnd(h *heldPartition) {
	h.phase, h.since = phaseEnding, time.Now()
	if h.working == 0 {
		close(h.idle)
	}
	w.serving.Go(func() {
		<-h.idle
		w.handler.OnRevoked(h.ctx, h.number, h.token)
		w.over(h)
	})
}

// over lets go of a partition on which all work has stopped. Its context ends before the cluster is told.
func (w *Worker) over(h *heldPartition) {
	lost := h.ctx.Err() != nil
	h.end(ErrHandedOver)
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.held, h.number)
	switch {
	case lost:
		w.stale = true // it may have been granted anew meanwhile
	case w.parting != partingAway: // who restarts gives everything back at once
		w.released[h.number] = h.token
		w.returns = append(w.returns, strconv.Itoa(h.number), strconv.FormatUint(h.token, 10))
	}
	w.hurry()
}

// hear marks what the worker knows as old when a change of the table concerns it.
func (w *Worker) hear(update tableUpdate) {
	w.mu.Lock()
	defer w.mu.Unlock()
	concerned := update.whole || update.staffed && !slices.ContainsFunc(update.members, func(m Member) bool { return m.ID == w.config.ID })
	concerned = concerned || update.reportInterval != w.reportInterval ||
		slices.Contains(update.nextOwners, w.config.ID)
	for _, row := range update.changes {
		concerned = concerned || w.preparing[row.partition] != nil
		h := w.held[row.partition]
		mine := row.owner == w.config.ID
		switch {
		case h == nil:
			concerned = concerned || mine && row.token > w.released[row.partition]
		default:
			concerned = concerned || !mine || row.token != h.token || row.state == RouteDraining && !h.revoked
		}
	}
	if concerned {
		w.stale = true
		w.hurry()
	}
}
