package client

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

// waitError is the end of a wait for a lock by its context. It is the context's cause to errors.Is,
// and has a *HeldError within as far as it is known who holds the lock.
type waitError struct {
	name     string
	held     *HeldError // nil when nothing is known
	cause    error
	definite bool // the cluster ended the wait; otherwise the client takes it back in the background
}

// Error implements error.
func (e *waitError) Error() string {
	if e.held == nil {
		return fmt.Sprintf("lock %q: the wait for it is over: %v", e.name, e.cause)
	}
	return fmt.Sprintf("%v (the wait for it is over: %v)", e.held, e.cause)
}

// Unwrap gives the context's cause and who holds the lock.
func (e *waitError) Unwrap() []error {
	if e.held == nil {
		return []error{e.cause}
	}
	return []error{e.cause, e.held}
}

// longestLead is how long before a wait's deadline the client asks at most who holds the lock.
const longestLead = 500 * time.Millisecond

// holderNews is what is known of who stands in the way of a wait. The cluster is asked shortly
// before the context's deadline, so that a wait that ends there can say at once who held the lock
// at last, and a wait that is granted before costs no question.
type holderNews struct {
	latest atomic.Pointer[HeldError]
	timer  *time.Timer
}

// followHolder prepares the question. mine is the waiter's id, as far as it is known.
func (c *Client) followHolder(ctx context.Context, names []string, mine string) *holderNews {
	news := &holderNews{}
	if deadline, limited := ctx.Deadline(); limited {
		left := time.Until(deadline)
		news.timer = time.AfterFunc(left-min(left/2, longestLead), func() {
			c.work(func() { c.askHolder(ctx, names, mine, news) })
		})
	}
	return news
}

// stop leaves the question out if it was not asked yet.
func (n *holderNews) stop() {
	if n.timer != nil {
		n.timer.Stop()
	}
}

// within puts what is known of the holder into the error of a wait that is over, by the context or
// on the cluster. Every other error stays as it is.
func (n *holderNews) within(name string, err error) error {
	over, is := errors.AsType[*waitError](err)
	if !is {
		if !hasCode(err, "TIMEOUT") {
			return err
		}
		over = &waitError{name: name, cause: fmt.Errorf("%w: %w", context.DeadlineExceeded, err),
			definite: true}
	}
	if n != nil {
		over.held = n.latest.Load()
	}
	return over
}

// askHolder finds the first of the names that another has. One that is merely about to be granted
// counts when there is no other: it may be kept for this very wait.
func (c *Client) askHolder(ctx context.Context, names []string, mine string, news *holderNews) {
	for _, name := range names {
		info, err := c.questions.ask(ctx, c, name)
		if err != nil {
			return // the wait ends without the news
		}
		if held := heldBy(info, mine); held != nil {
			news.latest.Store(held)
			if held.Reserved != "handover" {
				return
			}
		}
	}
}

// heldBy makes the error for who holds or reserves a name; nil when nobody does but the waiter
// itself.
func heldBy(info LockInfo, mine string) *HeldError {
	held := &HeldError{
		Name: info.Name, Mode: info.Mode, Holder: "another", Token: info.Token,
		Remaining: info.Remaining, Queued: max(0, info.Queued-1), Holders: info.HoldersAll,
		Used: info.Used, Limit: info.Limit, Reserved: info.Reserved, Until: info.ReservedFor,
	}
	switch {
	case info.State == "free":
		return nil
	case len(info.Holders) == 0:
		return held
	case info.Holders[0].ID == mine:
		return nil
	}
	first := info.Holders[0]
	held.Session, held.Owner, held.Client = first.Session, first.Owner, first.Client
	held.Metadata, held.ID = first.Metadata, first.ID
	switch {
	case first.Session == "":
		held.Holder = "lock " + first.ID
	case first.Owner == "":
		held.Holder = "session " + first.Session
	default:
		held.Holder = fmt.Sprintf("session %s owner %s", first.Session, first.Owner)
	}
	return held
}

// questions are those about names that are under way. Waits for one name that end at the same time
// share a question.
type questions struct {
	mu       sync.Mutex
	underWay map[string]*question
}

type question struct {
	answered chan struct{}
	info     LockInfo
	err      error
}

// ask returns what the cluster knows of a name.
func (q *questions) ask(ctx context.Context, c *Client, name string) (LockInfo, error) {
	q.mu.Lock()
	asked := q.underWay[name]
	if asked == nil {
		asked = &question{answered: make(chan struct{})}
		if q.underWay == nil {
			q.underWay = map[string]*question{}
		}
		q.underWay[name] = asked
		if !c.work(func() { q.answer(c, name, asked) }) {
			delete(q.underWay, name)
			q.mu.Unlock()
			return LockInfo{}, ErrClosed
		}
	}
	q.mu.Unlock()
	select {
	case <-asked.answered:
		return asked.info, asked.err
	case <-ctx.Done():
		return LockInfo{}, context.Cause(ctx)
	}
}

func (q *questions) answer(c *Client, name string, asked *question) {
	ctx, cancel := context.WithTimeout(c.ctx, longestLead) // then every wait that asked is over
	defer cancel()
	asked.info, asked.err = c.Info(ctx, name)
	q.mu.Lock()
	delete(q.underWay, name)
	q.mu.Unlock()
	close(asked.answered)
}
