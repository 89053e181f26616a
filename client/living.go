package client

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"
)

// living are the sessions and leases of a client that have a deadline to be watched.
type living struct {
	mu       sync.Mutex
	sessions map[string]*Session
	watched  map[watched]struct{}
	watching bool
}

// watched is a session or a lease. Each has a timer of its own. checkDeadlines compares its
// deadlines with the clock once more, and never blocks.
type watched interface{ checkDeadlines() }

func newLiving() *living {
	return &living{sessions: map[string]*Session{}, watched: map[watched]struct{}{}}
}

// session finds a session by its id; nil when it has ended.
func (l *living) session(id string) *Session {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.sessions[id]
}

// enter begins to watch until the context ends.
func (c *Client) enter(ctx context.Context, one watched) {
	l := c.living
	l.mu.Lock()
	l.watched[one] = struct{}{}
	if session, is := one.(*Session); is {
		l.sessions[session.id] = session
	}
	begin := !l.watching
	l.watching = true
	l.mu.Unlock()
	if begin {
		c.work(c.watchClock)
	}
	context.AfterFunc(ctx, func() { l.leave(one) })
}

func (l *living) leave(one watched) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.watched, one)
	if session, is := one.(*Session); is {
		delete(l.sessions, session.id)
	}
}

// maxBlink bounds how late the end of a session may be noticed after the machine was suspended, since timers do not count suspended time.
const maxBlink = 250 * time.Millisecond

// watchClock looks at every deadline when the client's clock has left that of the timers behind, as
// it does while the machine is suspended. All else is noticed by the timers.
func (c *Client) watchClock() {
	const unnoticed = time.Millisecond // the two clocks are not read at one moment
	var looked time.Time
	var then time.Duration
	for wait(c.ctx, maxBlink) == nil {
		if looked.IsZero() || (c.clock.now()-then-time.Since(looked)).Abs() > unnoticed {
			then, looked = c.clock.now(), time.Now()
			for _, one := range c.living.all() {
				one.checkDeadlines()
			}
		}
		if c.living.rest() {
			return
		}
	}
}

func (l *living) all() []watched {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Collect(maps.Keys(l.watched))
}

// rest ends the watching when there is nothing left to watch.
func (l *living) rest() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.watched) > 0 {
		return false
	}
	l.watching = false
	return true
}

// leaveCluster ends the sessions and leases of a cluster that was replaced, because the new one may
// grant the same locks.
func (c *Client) leaveCluster() {
	const why = "the client has moved to another cluster"
	for _, one := range c.living.all() {
		switch one := one.(type) {
		case *Session:
			one.end(&LostError{Session: one.id, Reason: LossSessionEnded, Why: why})
		case *Lease:
			one.end(&LostError{Name: one.name, Token: one.token, Reason: "not_held", Why: why})
			one.checkDeadlines()
		}
	}
}
