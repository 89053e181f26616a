package client

import (
	"context"
	"slices"
)

// maxLaterReleases is how many calls of ReleaseLater a session sends at a time. The cluster keeps
// 8,192 unacknowledged replies for a session, and refuses its acquires when they are used up.
const maxLaterReleases = 1024

// ReleaseLater frees the lock without waiting for the cluster. The lock's context ends at once. The
// request is written with the client's next one, so that both usually share a log entry, or after
// a millisecond. It is retried until it is committed or the session ends, and [Client.Close] waits
// for it. Until then, other sessions find the lock held.
//
// For later acquires of the same session, the lock counts as released. An acquire with [Owner] or
// [Reentrant] first waits for the pending releases of its owner.
//
// If the cluster refuses the release, the client logs that and calls [Hooks.ReleaseFailed].
// [Held.Release] may be called afterwards to wait for the result. ReleaseLater has no effect if the
// handle was released before.
func (h *Held) ReleaseLater() {
	h.releasing.Do(func() {
		r, s := h.beginRelease(true), h.hold.session
		r.awaited = s.client.awaitAtClose()
		r.addPending()
		if h.named {
			r.abandoned.Do(r.continueInBackground)
		}
		select {
		case s.releaseSlots <- struct{}{}:
			r.hasSlot = true
			r.start()
		default:
			r.inBackground(func() {
				s.releaseSlots <- struct{}{}
				r.hasSlot = true
				r.start()
			})
		}
	})
}

// endLater undoes the bookkeeping of ReleaseLater.
func (r *release) endLater() {
	s := r.held.hold.session
	r.removePending()
	if r.hasSlot {
		<-s.releaseSlots
	}
	if r.awaited {
		s.client.releasing.Done()
	}
}

// addPending makes later acquires of the session treat the lock as released.
func (r *release) addPending() {
	one := r.held.hold
	s := one.session
	s.owners.mu.Lock()
	defer s.owners.mu.Unlock()
	for _, name := range one.grant.names {
		s.owners.pending[name] = append(s.owners.pending[name], r)
	}
}

// removePending undoes addPending.
func (r *release) removePending() {
	one := r.held.hold
	s := one.session
	s.owners.mu.Lock()
	defer s.owners.mu.Unlock()
	r.ended = true
	for _, name := range one.grant.names {
		// Acquires read the slices without the mutex, so elements are removed only at the front.
		pending := s.owners.pending[name]
		for len(pending) > 0 && pending[0].ended {
			pending = pending[1:]
		}
		if len(pending) == 0 {
			delete(s.owners.pending, name)
		} else {
			s.owners.pending[name] = pending
		}
	}
}

// flush writes the release now, if it still waits for another request.
func (r *release) flush() {
	if on := r.sentOn.Load(); on != nil && r.later {
		on.Flush()
	}
}

// acquireAfterReleases acquires as if the session's pending releases had been committed. The
// cluster may run the acquire first: a node reorders batches, and a retry may go to another node.
//
// A named owner therefore waits in awaitCleanups. Any other acquire is sent at once. If it
// overtakes a release, it waits in the queue behind that hold, or is refused and repeated here.
func (s *Session) acquireAfterReleases(
	ctx context.Context, a *acquisition, waits bool,
) (*Held, error) {
	pending := s.pendingReleases(a.names)
	held, err := s.acquire(ctx, a, waits)
	if err == nil || len(pending) == 0 || !mayBeCausedByHold(err) {
		return held, err
	}
	definite := Definite(err) // a refusal may follow an attempt that was granted unseen
	if err = s.awaitReleases(ctx, a.names[0], pending); err == nil {
		held, err = s.acquire(ctx, a, waits)
	}
	if !definite && Definite(err) {
		err = indefiniteError{err}
	}
	return held, err
}

// pendingReleases returns the background releases of names, from the oldest unfinished one on.
func (s *Session) pendingReleases(names []string) (all []*release) {
	s.owners.mu.Lock()
	defer s.owners.mu.Unlock()
	for _, name := range names {
		pending := s.owners.pending[name]
		if all == nil {
			all = slices.Clip(pending)
		} else {
			all = append(all, pending...)
		}
	}
	return all
}

// awaitReleases waits for releases on behalf of an acquire of the name.
func (s *Session) awaitReleases(ctx context.Context, name string, releases []*release) error {
	for _, r := range releases {
		r.flush()
		if err := s.awaitBeforeAcquire(ctx, name, r.done); err != nil {
			return err
		}
	}
	return nil
}

// mayBeCausedByHold reports whether a refused acquire might succeed with one hold less.
func mayBeCausedByHold(err error) bool {
	switch err.(type) { // not errors.As: the error of a wait that has ended wraps a HeldError
	case *HeldError, *ConflictError, *DeadlockError:
		return true
	}
	return hasCode(err, "QUOTA") || hasCode(err, "LIMIT")
}
