package client

import (
	"context"
	"errors"
	"iter"
	"sync"
	"time"

	"github.com/coordd/coordd/client/internal/lifecycle"
)

// Held is a lock that is held: exclusively, shared with other readers, as permits of a semaphore, or as a set of locks. All methods may be called from any goroutine.
type Held struct {
	hold  *hold
	named bool // by an owner that the program chose
	life  lazyContext

	locker *Locker // that took the lock, or nil
	state  lifecycle.Handle

	releasing sync.Once
	release   *release // set by releasing
}

// Name is the lock's name; of a multi-lock, the first.
func (h *Held) Name() string { return h.hold.grant.names[0] }

// Names are the names of a multi-lock, in the order in which they were given; of any other lock, its one name.
func (h *Held) Names() []string { return append([]string{}, h.hold.grant.names...) }

// Token is the fencing token: greater than that of every earlier exclusive holder of this lock. Send it along to what the lock protects, and have it refuse any
// token smaller than the greatest it has seen. Readers of one shared phase carry the same token. The permits of a semaphore are held side by side, so what they protect
// cannot go by the greatest token: it asks [Client.Check] about [Held.ID] instead.
func (h *Held) Token() uint64 { return h.hold.grant.token }

// ID names this hold and no other, such as "1205-0". It is how operators and [Client.Check] tell the holders of shared locks and semaphores apart.
func (h *Held) ID() string { return h.hold.grant.waiter }

// Session is the session that the lock is held under. When it is lost, so is the lock.
func (h *Held) Session() *Session { return h.hold.session }

// Mode is how the lock is held.
func (h *Held) Mode() Mode { return h.hold.grant.mode }

// Permits is how many permits of a semaphore are held; 1 for any other lock.
func (h *Held) Permits() int { return max(1, h.hold.grant.permits) }

// Waited is how long the lock was waited for, by the cluster's clock.
func (h *Held) Waited() time.Duration { return h.hold.grant.waited }

// Remaining is how long the lock is certainly held if nothing more is heard from the cluster; 0 when it is lost or released. Check it
// before a step that must not be begun late.
func (h *Held) Remaining() time.Duration {
	if h.life.cause() != nil {
		return 0
	}
	return callStateNow(h.hold.session, func(state *sessionState, now time.Duration) time.Duration {
		return state.HoldRemaining(&h.hold.state, now)
	})
}

// Context ends when the lock is released or lost; its cause says which ([ErrReleased], [ErrClosed], a [*LostError]). Work under the lock
// should be done with it. It ends before the cluster can give the lock to anybody else, as package documentation explains; only a forced unlock that does not wait for
// the holder may come earlier.
func (h *Held) Context() context.Context { return h.hold.session.checked(h.life.context()) }

// State is how sure the holder may be at this moment.
func (h *Held) State() State {
	state, _ := h.watchState()
	return state
}

// States yields the present state and then each change, until the lock is lost or released or the context ends. Changes that pass while the body of the loop runs are
// left out.
//
//	for state := range held.States(ctx) {
//		log.Printf("lock %s: %s, %v left", held.Name(), state, held.Remaining())
//	}
func (h *Held) States(ctx context.Context) iter.Seq[State] {
	return follow(ctx, h.Context(), h.watchState)
}

// watchState is like that of Session. The end of the lock's context does not close the channel.
func (h *Held) watchState() (State, <-chan struct{}) {
	state, changed := h.hold.session.watchState()
	switch cause := h.life.cause(); {
	case cause == nil && !state.over() && h.Remaining() == 0:
		return StateLost, changed
	case cause == nil:
		return state, changed
	case errors.Is(cause, ErrLost):
		return StateLost, changed
	}
	return StateReleased, changed
}

// Release frees the lock. Its context ends before the cluster is asked.
//
// If the lock was lost before the first call, the error wraps the [*LostError], because the work
// may have overlapped with that of another holder. The release still takes place: it tells the
// cluster that the work has stopped, so that the next holder need not wait any longer.
//
// If ctx ends before the cluster has answered, the release continues like [Held.ReleaseLater]: the
// session's next acquire counts the lock as released, and [Client.Close] waits for it. Release may
// be called again to wait for the result.
func (h *Held) Release(ctx context.Context) error {
	err := h.free(ctx)
	return withLoss(err, h.release.lost)
}

// free is Release without the report of a loss.
func (h *Held) free(ctx context.Context) error {
	h.releasing.Do(func() { h.beginRelease(false).start() })
	return h.release.wait(ctx)
}

// Describe changes what others see of the holder, as [Metadata] does when the lock is taken; at most 1024 bytes.
func (h *Held) Describe(ctx context.Context, metadata string) error {
	s := h.hold.session
	// Without a number, an attempt that a paused node runs late would undo a later call.
	err := s.requestOnce(ctx, s.client.repeated(), "LOCK.META", h.Name(), h.ID(), metadata,
		"SESSION", s.id, s.secret, "OWNER", h.hold.owner)
	if err != nil {
		return refusal(h.Name(), err)
	}
	return nil
}

// Check asks the cluster whether the lock is still held at this moment. It is nil if so, and otherwise a [*LostError], or another error when there was no answer. It says nothing
// about any later moment: what must not be done twice takes the token along.
//
// If Check reports a loss, the lock's context has ended.
func (h *Held) Check(ctx context.Context) error {
	checked, err := h.hold.session.client.Check(ctx, Hold{Name: h.Name(), ID: h.ID()})
	if err != nil {
		return err
	}
	if !checked[0].Valid {
		lost := h.hold.lost(LossReason(checked[0].State))
		if h.life.cause() == nil { // a released hold is not reported as lost
			h.hold.end(lost)
		}
		return lost
	}
	return nil
}
