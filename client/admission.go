package client

import (
	"container/list"
	"context"
	"fmt"
	"sync"
	"time"
)

// admission holds back the acquires that exceed a client's limit or their session's requestWindow.
// A caller that gives up here costs the cluster nothing. Sessions take turns.
//
// Its mutex is taken after a connection's, and before that of a session's numbers.
type admission struct {
	mu         sync.Mutex
	limit      acquireLimit
	unanswered int       // slots in use
	turns      list.List // of *acquireQueue; those that may have a caller to admit
	lastWait   time.Time // when a caller last began or ended a wait
	busySince  time.Time // when unanswered last rose from 0
	paused     bool      // see pause
	leases     acquireQueue
}

// acquireQueue has the waiting acquires of one session, or those of a client's leases. The mutex of
// the admission guards it.
type acquireQueue struct {
	waiting list.List // of *pendingAcquire, oldest first
	skipped list.List // likewise; they had too little time left when it was their turn
	inTurns bool
	// waking is set until an admitted caller has submitted its request. If two callers were woken
	// together, they could reach a lock's queue in either order.
	waking bool
}

// pendingAcquire is a caller in an acquireQueue.
type pendingAcquire struct {
	deadline time.Time // zero if there is none
	numbers  *numbers  // nil for a lease
	element  *list.Element
	admitted chan struct{} // closed after slot and request are set
	slot     slot
	request  numbered
}

// slot counts the first attempt at an acquire against the limit. It is in use until the reply
// arrives, even if the caller has left, or until the client stops using the connection. The methods
// of the zero value do nothing.
type slot struct {
	of      *admission
	woken   *acquireQueue // the queue whose waking flag this slot must clear
	freed   bool
	ahead   int
	timeout time.Duration
	sent    time.Time
}

// admit waits until an acquire of the name may be sent, and numbers it. The session is nil for a
// lease. The slot must be passed to Client.send.
func (c *Client) admit(ctx context.Context, s *Session, name string) (slot, numbered, error) {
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
	if a.unanswered == 0 && !a.paused {
		a.limit.liftIfIdle(now)
	}
	if a.hasRoomLocked(now) && queue.empty() && !queue.waking {
		if request, ok := numbers.beginAcquire(a); ok {
			a.useLocked(&taken)
			a.mu.Unlock()
			return taken, request, nil
		}
	}
	p := &pendingAcquire{
		deadline: deadline, numbers: numbers, slot: taken, admitted: make(chan struct{}),
	}
	p.element, a.lastWait = queue.waiting.PushBack(p), now
	a.resumeLocked(queue)
	a.mu.Unlock()

	var err error
	select {
	case <-p.admitted:
		return p.slot, p.request, nil
	case <-owner.Done():
		err = &UnreachableError{Cause: context.Cause(owner)}
	case <-ctx.Done():
		err = &UnreachableError{Cause: fmt.Errorf(
			"not sent, because the cluster is slow to answer earlier acquires: %w", context.Cause(ctx))}
		if numbers.isFull() {
			err = &waitError{name: name, cause: context.Cause(ctx), definite: true}
		}
	}
	a.abandon(queue, p)
	return slot{}, numbered{}, err
}

// abandon removes a caller, which may have been admitted meanwhile.
func (a *admission) abandon(queue *acquireQueue, p *pendingAcquire) {
	a.mu.Lock()
	queue.remove(p)
	a.mu.Unlock()
	select {
	case <-p.admitted:
		if p.numbers != nil {
			p.request.done()
		}
		p.slot.free()
	default:
	}
}

func (a *admission) hasRoomLocked(now time.Time) bool {
	return !a.paused && a.unanswered < a.limit.value() &&
		!a.limit.isOverdue(a.unanswered, a.busySince, now)
}

func (a *admission) useLocked(s *slot) {
	if a.unanswered == 0 {
		a.busySince = time.Now()
	}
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
	if !queue.inTurns && !queue.waking && !queue.empty() {
		queue.inTurns = true
		a.turns.PushBack(queue)
	}
	a.admitLocked()
}

// admitLocked wakes callers while there are free slots. A queue returns to turns when its caller
// has submitted the request, or when its session's window has room again.
func (a *admission) admitLocked() {
	for a.turns.Len() > 0 && a.hasRoomLocked(time.Now()) {
		queue, _ := a.turns.Remove(a.turns.Front()).(*acquireQueue)
		queue.inTurns = false
		now := time.Now()
		p := queue.next(now.Add(a.limit.timeNeeded()))
		if p == nil {
			continue
		}
		request, ok := p.numbers.beginAcquire(a)
		if !ok {
			continue
		}
		queue.remove(p)
		queue.waking, a.lastWait = true, now
		p.request, p.slot.woken = request, queue
		a.useLocked(&p.slot)
		close(p.admitted)
	}
}

// expectKeepalive keeps the target delay below the timeout of a session's keepalives, whose replies
// come after those of earlier acquires. It lasts for the session's TTL.
func (a *admission) expectKeepalive(timeout, ttl time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	l, now := &a.limit, time.Now()
	if timeout <= l.keepalive || now.After(l.keepaliveUntil) {
		l.keepalive, l.keepaliveUntil = timeout, now.Add(ttl)
	}
}

// pause stops all acquires after a late keepalive, if some are being held back already. The client
// is about to change nodes, which frees all slots; refilling them would delay the next keepalive
// too. stillLate runs under the mutex, so that a concurrent unpause cannot be missed.
func (a *admission) pause(stillLate func() bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.limit.calmBase < a.limit.keepalive/3 { // otherwise keepalives can be late at any load
		a.paused = a.paused || a.turns.Len() > 0 && stillLate()
	}
}

// unpause is called after a keepalive has been answered, or a session has ended.
func (a *admission) unpause() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.paused = false
	a.admitLocked()
}

func (q *acquireQueue) empty() bool { return q.waiting.Len()+q.skipped.Len() == 0 }

func (q *acquireQueue) remove(p *pendingAcquire) {
	q.waiting.Remove(p.element) // a list ignores the elements of other lists
	q.skipped.Remove(p.element)
}

// next returns the oldest caller that will still wait when its reply is expected. That time is only
// an estimate, so if there is no such caller it returns the newest, or nil if the queue is empty.
func (q *acquireQueue) next(reply time.Time) *pendingAcquire {
	if p := pendingAt(q.skipped.Front()); p != nil && p.deadline.After(reply) {
		return p
	}
	for q.waiting.Len() > 0 {
		p := pendingAt(q.waiting.Front())
		if p.deadline.IsZero() || p.deadline.After(reply) {
			return p
		}
		q.waiting.Remove(p.element)
		p.element = q.skipped.PushBack(p)
	}
	return pendingAt(q.skipped.Back())
}

func pendingAt(element *list.Element) *pendingAcquire {
	if element == nil {
		return nil
	}
	p, _ := element.Value.(*pendingAcquire)
	return p
}

// take moves the slot out of s.
func (s *slot) take() slot {
	taken := *s
	*s = slot{}
	return taken
}

// submitted records that the request has its place in a connection's queue.
func (s *slot) submitted() {
	if s.of != nil {
		s.sent = time.Now()
		s.wakeNext()
	}
}

// wakeNext lets the next caller of the same queue be admitted.
func (s *slot) wakeNext() {
	if s.woken == nil {
		return
	}
	s.of.mu.Lock()
	defer s.of.mu.Unlock()
	s.woken.waking = false
	s.of.resumeLocked(s.woken)
	s.woken = nil
}

// free gives the slot back without a measurement. It may be called more than once.
func (s *slot) free() {
	if s.of == nil {
		return
	}
	s.wakeNext()
	s.of.mu.Lock()
	defer s.of.mu.Unlock()
	s.freeLocked()
}

// answered measures the delay of the reply, and frees the slot.
func (s *slot) answered() {
	if s.of == nil {
		return
	}
	a, now := s.of, time.Now()
	a.mu.Lock()
	defer a.mu.Unlock()
	a.limit.observe(delaySample{
		sent: s.sent, answered: now, timeout: s.timeout, ahead: s.ahead, behind: a.unanswered,
		backlog: a.turns.Len() > 0 || s.sent.Sub(a.lastWait) < memoryRounds*now.Sub(s.sent),
	})
	s.freeLocked()
}

func (s *slot) freeLocked() {
	if !s.freed {
		s.freed = true
		s.of.unanswered--
	}
	s.of.admitLocked()
}
