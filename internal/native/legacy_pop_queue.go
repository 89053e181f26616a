package native

import (
	"context"
	"slices"
	"sync"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
)

// This file can go when clusters below machine version 8 need not be served.

// popQueue wakes clients that are blocked on empty keys. Each new element wakes the client that has
// waited longest. Its pop changes the key again if elements are left for others. It serves only
// clusters whose machine version has no command.PopWait.
type popQueue struct {
	service *Service

	mu      sync.Mutex
	waiters map[command.Name][]*popWaiter // in arrival order
	cancel  context.CancelFunc            // stops the goroutine that reads events
}

// popWaiter is a client that is blocked on any of its keys.
type popWaiter struct {
	names []command.Name
	woken chan struct{} // capacity 1
	// passOn means that the client may not have taken the element that woke it.
	passOn bool
}

// wakePage is the number of events read from the node at once.
const wakePage = 256

// join adds a client. The caller must call leave.
func (q *popQueue) join(names []command.Name) *popWaiter {
	s := &popWaiter{names: names, woken: make(chan struct{}, 1)}
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.waiters == nil {
		q.waiters = map[command.Name][]*popWaiter{}
	}
	for _, name := range names {
		q.waiters[name] = append(q.waiters[name], s)
	}
	if q.cancel == nil && q.service.enter() {
		ctx, cancel := context.WithCancel(q.service.stopping)
		q.cancel = cancel
		go q.read(ctx, Now(q.service.node.Status().AppliedIndex))
	}
	return s
}

// leave removes a client. An unused wake-up passes to the next one.
func (q *popQueue) leave(s *popWaiter) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, name := range s.names {
		rest := slices.DeleteFunc(q.waiters[name], func(other *popWaiter) bool { return other == s })
		q.waiters[name] = rest
		if len(rest) == 0 {
			delete(q.waiters, name)
		}
	}
	if s.passOn || len(s.woken) > 0 {
		for _, name := range s.names {
			q.wake(name)
		}
	}
	if len(q.waiters) == 0 && q.cancel != nil {
		q.cancel()
		q.cancel = nil
	}
}

// wake signals the first client on a key that has no pending wake-up. mu must be held.
func (q *popQueue) wake(name command.Name) {
	for _, s := range q.waiters[name] {
		select {
		case s.woken <- struct{}{}:
			return
		default:
		}
	}
}

// wants selects the events for keys that have waiters.
func (q *popQueue) wants(event *fsm.Event) bool {
	if event.Type != fsm.EventFilled {
		return false
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.waiters[event.Name]) > 0
}

// read consumes events until ctx ends, which happens when the last waiter leaves or on Stop.
func (q *popQueue) read(ctx context.Context, after command.Position) {
	defer q.service.running.Done()
	for ctx.Err() == nil {
		page, err := q.service.node.Events(ctx, after, wakePage, q.wants, true)
		after = page.Next
		switch {
		case err != nil && ctx.Err() == nil: // events were missed
			after = Now(q.service.node.Status().AppliedIndex)
			q.wakeAll()
		case len(page.Events) == 0:
			return // the node has stopped
		}
		q.wakeFilled(page.Events)
	}
}

// wakeFilled wakes one waiter for each new element.
func (q *popQueue) wakeFilled(filled []transport.Event) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for i := range filled {
		name := filled[i].Name
		for range min(filled[i].Version, uint64(len(q.waiters[name]))) {
			q.wake(name)
		}
	}
}

// wakeAll makes every waiter retry.
func (q *popQueue) wakeAll() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for name, waiters := range q.waiters {
		for range waiters {
			q.wake(name)
		}
	}
}
