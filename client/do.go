package client

import (
	"context"
	"errors"
	"time"
)

const (
	// releaseTimeout is how long Do waits for its release, which then continues in the background.
	releaseTimeout = 5 * time.Second
	// lateReleaseTimeout is how long it waits after its caller's deadline.
	lateReleaseTimeout = 750 * time.Millisecond
)

// Do runs a function under a lock: it waits for the lock as [Session.Lock] does, runs the function, and gives the lock back when it has returned, also when it panics. The function gets
// a context that ends with the lock and with ctx, and the fencing token, to send along to what the lock protects. The cluster is told of a lost lock only after the function has
// returned, so the next holder of a forced unlock does not begin before.
//
// The error is the function's. If the lock was lost while the function ran it also wraps the [*LostError], whatever the function returned: what it did may have been done beside another
// holder, unless the token kept that out. If the lock ends between the grant and the call, the
// function is not called, as in [Held.Do]. Once it has been called, [Definite] is false.
//
// Do waits up to 5 s for the release, but at most 0.75 s once the deadline of ctx has passed. An
// unfinished release continues like [Held.ReleaseLater].
func (s *Session) Do(ctx context.Context, name string, work func(ctx context.Context, token uint64) error, options ...LockOption) (err error) {
	held, err := s.Lock(ctx, name, options...)
	if err != nil {
		return err
	}
	return held.Do(ctx, work)
}

// Do runs a function under a lock that is held, as [Session.Do] does, and releases it.
//
// If the lock is already lost or released, or its session or [Locker] is closed, Do does not call
// the function. It releases the handle and returns the cause of [Held.Context]. A retry must
// therefore take the lock again.
func (h *Held) Do(ctx context.Context, work func(ctx context.Context, token uint64) error) error {
	defer h.releaseAfterWork(ctx)
	return h.run(ctx, work)
}

// run is Do without the release.
func (h *Held) run(ctx context.Context, work func(ctx context.Context, token uint64) error) error {
	if ended := h.ended(); ended != nil {
		return ended
	}
	working, stop := newWorkContext(ctx, h.Context())
	defer stop()
	err := work(working, h.Token())
	if lost := h.loss(); lost != nil {
		err = errors.Join(err, lost)
	}
	return afterWork(err)
}

// releaseAfterWork releases the lock for Do. An error would hide the result of the function.
func (h *Held) releaseAfterWork(ctx context.Context) {
	timeout := releaseTimeout
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(timeout, min(max(0, time.Until(deadline)), timeout)+lateReleaseTimeout)
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
	defer cancel()
	_ = h.free(ctx) // it continues in the background
}

// ended returns why no work may start under the lock, or nil.
func (h *Held) ended() error {
	if h.Remaining() > 0 {
		return nil
	}
	h.hold.session.checkDeadlines() // just after a pause, the session's timer may not have fired yet
	if cause := h.life.cause(); cause != nil {
		return cause
	}
	return h.hold.lost(LossMaxHold) // a newer reading has just moved the deadline
}

// loss returns how the lock was lost, or nil if it is held or was given up before.
func (h *Held) loss() *LostError {
	cause := h.ended()
	if errors.Is(cause, ErrClosed) { // a closing Locker still holds the lock, and can lose it
		cause = h.hold.life.cause()
	}
	lost, _ := errors.AsType[*LostError](cause)
	return lost
}
