package client

import (
	"container/list"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/coordd/coordd/client/internal/conn"
	"github.com/coordd/coordd/client/internal/throttle"
)

// ErrOverloaded matches the error of an acquire whose context ended while the client held it back,
// because a node had signaled overload. Nothing was sent. The error is also an
// [*UnreachableError], and matches the context's cause.
var ErrOverloaded = errors.New("the cluster is overloaded")

var errManyUnanswered = errors.New("the cluster is slow to answer earlier acquires")

// admission holds back the acquires that exceed conn.MaxInFlight, their session's requestWindow, or
// the window that a node's overload signal has started. A caller that gives up here costs the
// cluster nothing. Sessions take turns.
//
// Its mutex is taken after a connection's, and before that of a session's numbers.
type admission struct {
	mu         sync.Mutex
	window     throttle.Window
	unanswered int       // slots in use
	turns      list.List // of *acquireQueue; those that may have a caller to admit
	paused     bool      // see pause
	leases     acquireQueue
}

// acquireQueue has the waiting acquires of one session, or those of a client's leases. The mutex of
// the admission guards it.
type acquireQueue struct {
	throttle.Queue[pendingAcquire]
	inTurns bool
	// waking is set until an admitted caller has submitted its request. If two callers were woken
	// together, they could reach a lock's queue in either order.
	waking bool
}

// pendingAcquire is a caller in an acquireQueue.
type pendingAcquire struct {
	numbers  *numbers      // nil for a lease
	admitted chan struct{} // closed after slot and request are set
	slot     slot
	request  numbered
}

// admit waits until an acquire of the names may be sent, and numbers it. It adds the time of the
// wait to heldBack. The session is nil for a lease. The slot must be passed to Client.send.
func (c *Client) admit(
	ctx context.Context, s *Session, names []string, heldBack *time.Duration,
) (slot, numbered, error) {
	a, now := &c.admission, time.Now()
	queue, owner, numbers := &a.leases, c.ctx, (*numbers)(nil)
	if s != nil {
		queue, owner, numbers = &s.numbers.acquires, s.ctx, &s.numbers
	}
	taken := slot{of: a, timeout: c.options.AttemptTimeout}
	deadline, limited := ctx.Deadline()
	if limited {
		taken.timeout = min(taken.timeout, deadline.Sub(now))
	}
	a.mu.Lock()
	if a.unanswered == 0 && a.turns.Len() == 0 {
		a.window.Idle(now)
	}
	if a.hasRoomLocked(now) && queue.Len() == 0 && !queue.waking {
		if request, ok := numbers.beginAcquire(a); ok {
			a.useLocked(&taken)
			a.mu.Unlock()
			return taken, request, nil
		}
	}
	entry := queue.Push(
		pendingAcquire{numbers: numbers, slot: taken, admitted: make(chan struct{})}, names, deadline)
	p := &entry.Value
	a.resumeLocked(queue)
	a.mu.Unlock()
	defer func() { *heldBack += time.Since(now) }()

	select {
	case <-p.admitted:
		return p.slot, p.request, nil
	case <-owner.Done():
		a.abandon(queue, entry)
		return slot{}, numbered{}, &UnreachableError{Cause: context.Cause(owner)}
	case <-ctx.Done():
	}
	cause, full := context.Cause(ctx), numbers.isFull()
	notSent := notSentError{reason: errManyUnanswered, cause: cause}
	if limited := a.abandon(queue, entry); full {
		return slot{}, numbered{}, &waitError{name: names[0], cause: cause, definite: true}
	} else if limited {
		notSent.reason = ErrOverloaded
	}
	return slot{}, numbered{}, &UnreachableError{Cause: notSent}
}

// notSentError unwraps to the context's cause alone, for programs that call errors.Unwrap.
type notSentError struct{ reason, cause error }

func (e notSentError) Error() string {
	return "not sent, because " + e.reason.Error() + ": " + e.cause.Error()
}

func (e notSentError) Is(target error) bool { return errors.Is(e.reason, target) }

func (e notSentError) Unwrap() error { return e.cause }

// abandon removes a caller, which may have been admitted meanwhile. It reports whether a signal
// limits the client.
func (a *admission) abandon(
	queue *acquireQueue, entry *throttle.Entry[pendingAcquire],
) (limited bool) {
	a.mu.Lock()
	queue.Remove(entry)
	limited = a.window.Limited()
	a.mu.Unlock()
	p := &entry.Value
	select {
	case <-p.admitted:
		if p.numbers != nil {
			p.request.done()
		}
		p.slot.Free()
	default:
	}
	return limited
}

func (a *admission) hasRoomLocked(now time.Time) bool {
	return !a.paused && a.unanswered < conn.MaxInFlight && a.window.Allows(a.unanswered, now)
}

func (a *admission) useLocked(s *slot) {
	s.ahead = a.unanswered
	a.unanswered++
}

// resume gives a queue its turns again.
func (a *admission) resume(queue *acquireQueue) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.resumeLocked(queue)
}

func (a *admission) resumeLocked(queue *acquireQueue) {
	if !queue.inTurns && !queue.waking && queue.Len() > 0 {
		queue.inTurns = true
		a.turns.PushBack(queue)
	}
	a.admitLocked()
}

// admitLocked wakes callers while there are free slots. A queue returns to turns when its caller
// has submitted the request, or when its session's window has room again.
func (a *admission) admitLocked() {
	if a.turns.Len() == 0 {
		return
	}
	for now := time.Now(); a.turns.Len() > 0 && a.hasRoomLocked(now); {
		queue, _ := a.turns.Remove(a.turns.Front()).(*acquireQueue)
		queue.inTurns = false
		entry := queue.Next(now, a.window.RoundTrip())
		if entry == nil {
			continue
		}
		p := &entry.Value
		request, ok := p.numbers.beginAcquire(a)
		if !ok {
			continue
		}
		queue.Remove(entry)
		queue.waking = true
		p.request, p.slot.woken = request, queue
		a.useLocked(&p.slot)
		close(p.admitted)
	}
}

// overloaded records the signal of a node.
func (a *admission) overloaded() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.window.Signal(time.Now())
}

// expectKeepalive keeps the target delay below the timeout of a session's keepalives, whose replies
// come after those of earlier acquires. It lasts for the session's TTL.
func (a *admission) expectKeepalive(timeout, ttl time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := time.Now()
	a.window.CapDelay(timeout/2, now, now.Add(ttl))
}

// pause stops all acquires after a late keepalive, if some are being held back already. The client
// is about to change nodes, which frees all slots; refilling them would delay the next keepalive
// too. stillLate runs under the mutex, so that a concurrent unpause cannot be missed.
func (a *admission) pause(stillLate func() bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.paused = a.paused || a.turns.Len() > 0 && stillLate()
}

// unpause is called after a keepalive has been answered, or a session has ended.
func (a *admission) unpause() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.paused = false
	a.admitLocked()
}
