package client

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

// Locker takes locks for the whole life of a program. It keeps one [Session] open in the
// background, and opens another when that one is lost, for example after an outage or a pause of
// the process. One Locker is enough for a process, and it is safe for concurrent use.
//
// The locks of a lost session are lost: their contexts end with a [*LostError], and the Locker does
// not take them again. A call that was still waiting for a lock continues in the new session, at
// the end of the lock's queue, for as long as its context allows.
//
// While the cluster is unavailable, new calls share the Locker's attempts to reach it. They fail
// with an [*UnreachableError] when their context ends, or when [Options.MaxAttempts] attempts in a
// row have failed, of which at least one began after the call. A wrong password or a missing
// permission is a [*ServerError]. The Locker itself keeps trying until it is closed.
type Locker struct {
	client     *Client
	ownsClient bool
	slowStart  bool // the first handshake may take longer than the default DialTimeout, as in Dial
	options    SessionOptions

	ctx  context.Context // ends with ErrClosed when the Locker or its client is closed
	end  context.CancelCauseFunc
	wake chan struct{} // has room for one element; tells maintain or shutDown to look again

	maintained chan struct{} // closed when maintain has returned
	closing    sync.Once
	closed     chan struct{} // closed when shutDown has set closeErr
	closeErr   error

	sessionsClosed chan struct{} // closed when shutDown has only the client left to close

	retired retiredSessions // used by maintain, and then by shutDown

	mu       sync.Mutex
	current  *Session             // the newest session, which may be lost; nil at first
	sessions map[*Session]heldSet // current, and the lost ones that are not retired yet
	attempts lockerAttempts
}

// NewLocker returns a Locker with a client of its own. It connects in the background, so a program
// can start while the cluster is down, and it fails only for invalid options. Use [Locker.Ready] to
// find out whether the cluster answers. The session options apply to each of its sessions.
//
// If neither [Options.Name] nor [SessionOptions.Name] is set, the sessions are named after the host
// and the process ID, such as "web-3[4711]". Operators and other clients of a lock see that name.
func NewLocker(options Options, session SessionOptions) (*Locker, error) {
	c, err := newClient(options)
	if err != nil {
		return nil, err
	}
	l, err := c.newLocker(session)
	if err != nil {
		return nil, errors.Join(err, c.Close())
	}
	l.ownsClient, l.slowStart = true, options.DialTimeout == 0
	if options.steering != nil {
		c.join(options.steering)
	}
	c.work(l.maintain)
	c.work(func() {
		_ = l.Ready(c.ctx) // waits for the first handshake, which names the leader
		c.conns.Supervise()
	})
	return l, nil
}

// NewLocker returns a Locker that uses this client, such as the client of an embedded node. Close
// the Locker before the client. It fails only for invalid options, or with [ErrClosed].
func (c *Client) NewLocker(session SessionOptions) (*Locker, error) {
	l, err := c.newLocker(session)
	if err == nil && !c.work(l.maintain) {
		return nil, ErrClosed
	}
	return l, err
}

func (c *Client) newLocker(session SessionOptions) (*Locker, error) {
	session, err := session.withDefaults(c.options)
	if err != nil {
		return nil, err
	}
	setDefault(&session.Name, defaultSessionName())
	l := &Locker{
		client: c, options: session, wake: make(chan struct{}, 1),
		maintained: make(chan struct{}), closed: make(chan struct{}),
		sessions: map[*Session]heldSet{}, sessionsClosed: make(chan struct{}),
		attempts: lockerAttempts{next: make(chan struct{})},
	}
	l.ctx, l.end = context.WithCancelCause(c.ctx)
	return l, nil
}

// Client returns the Locker's client, for elections, pools, leases and queries.
func (l *Locker) Client() *Client { return l.client }

// Do waits for a lock until ctx ends, calls work, and releases the lock when work returns or
// panics. It calls work at most once. Without a deadline, it waits for at most a day in a session.
//
// The function gets the fencing token, and a context that ends when ctx does, when the lock is
// lost, or when the Locker is closed. Do returns the function's error, joined with a [*LostError]
// if the lock was lost meanwhile. If the wait ends first, the error is that of [Session.Lock].
func (l *Locker) Do(
	ctx context.Context, name string, work func(ctx context.Context, token uint64) error,
	options ...LockOption,
) error {
	held, err := l.wait(ctx, exclusive(name, optionsOf(options)))
	if err != nil {
		return err
	}
	return held.Do(ctx, work)
}

// TryDo is like [Locker.Do], but does not wait for another holder. If the lock is taken, it returns
// a [*HeldError] and does not call work.
func (l *Locker) TryDo(
	ctx context.Context, name string, work func(ctx context.Context, token uint64) error,
	options ...LockOption,
) error {
	held, err := l.try(ctx, exclusive(name, optionsOf(options)))
	if err != nil {
		return err
	}
	return held.Do(ctx, work)
}

// Mutex is like [Session.Mutex], but the handle works until the Locker is closed.
//
// Release every [Held] from a Locker's handles, even a lost one, or use [Held.Do]. Until then,
// [Locker.Close] waits for it, and its [Owner] or [Reentrant] handle gets a [*LostError] instead of
// taking the same lock in a new session.
func (l *Locker) Mutex(name string, options ...LockOption) *Mutex {
	return newMutex(l, name, options)
}

// RWLock is like [Session.RWLock], with the differences that [Locker.Mutex] describes.
func (l *Locker) RWLock(name string, options ...LockOption) *RWLock {
	return newRWLock(l, name, options)
}

// Semaphore is like [Session.Semaphore], with the differences that [Locker.Mutex] describes.
func (l *Locker) Semaphore(name string, limit int, options ...LockOption) *Semaphore {
	return newSemaphore(l, name, limit, options)
}

// MultiLock is like [Session.MultiLock], with the differences that [Locker.Mutex] describes.
func (l *Locker) MultiLock(names []string, options ...LockOption) *MultiLock {
	return newMultiLock(l, names, options)
}

// Ready returns nil if the Locker is connected and has a session whose keepalives are answered.
// Otherwise it returns the reason. It suits a readiness probe: it sends no request of its own, and
// waits only for the first attempt after a start or a loss, until ctx ends. A cluster that stops
// answering is noticed within half of the session's TTL.
func (l *Locker) Ready(ctx context.Context) error {
	s, err := l.session(ctx, untilFirstFailure)
	if err == nil && s.State() != StateHeld {
		return &UnreachableError{Attempts: 1, Sent: true, Cause: errLate}
	}
	return err
}

// Close ends waiting calls and the contexts of all locks with [ErrClosed]. Each lock stays held and
// renewed until its function has returned or its [Held] is released. After the last one, Close
// closes the session, and also the client if [NewLocker] created it.
//
// Before it closes the client, Close waits for the calls of [Election.Run] and [Pool.Run] on it
// whose contexts have ended, so that they hand over. Cancel them first: other calls of Run end as
// with [Client.Close], and their successors wait for the session's TTL.
//
// Close waits for all that until the deadline of ctx. If ctx is cancelled, as by a signal, it waits
// for at most [Options.AttemptTimeout] more. It then returns an error and continues in the
// background, and may be called again. Without a deadline, it waits for at most 30 s for calls of
// Run. A function that Close waits for should not wait for Close.
func (l *Locker) Close(ctx context.Context) error {
	l.closing.Do(func() {
		l.end(ErrClosed)
		for _, held := range l.unreleased() {
			held.life.end(ErrClosed)
		}
		go l.shutDown()
	})
	select {
	case <-l.sessionsClosed:
	case <-ctx.Done():
	}
	if _, limited := ctx.Deadline(); !limited {
		var stop context.CancelFunc
		ctx, stop = context.WithTimeout(ctx, stuckTimeout) // a function of Run may be the caller
		defer stop()
	}
	select {
	case <-l.closed:
	case <-ctx.Done():
	}
	if errors.Is(ctx.Err(), context.Canceled) {
		select {
		case <-l.closed:
		case <-time.After(l.client.options.AttemptTimeout):
		}
	}
	select {
	case <-l.closed:
		return l.closeErr
	default:
	}
	if left := l.unreleased(); len(left) > 0 {
		return fmt.Errorf("closing the locker: lock %q is still in use (%d in all): %w",
			left[0].Name(), len(left), context.Cause(ctx))
	}
	if run := l.client.runs.cancelled(); run != nil && l.ownsClient {
		return fmt.Errorf("closing the locker: %s %q has not handed over: %w",
			run.kind, run.name, context.Cause(ctx))
	}
	return fmt.Errorf("closing the locker: the cluster has not answered: %w", context.Cause(ctx))
}

// shutDown closes the sessions when no lock is in use any more.
func (l *Locker) shutDown() {
	defer close(l.closed)
	<-l.maintained
	for len(l.unreleased()) > 0 {
		<-l.wake
	}
	if l.client.conns.Current() != nil {
		_ = l.closeLostSessions() // otherwise they expire
	}
	if s := l.liveSession(); s != nil {
		l.closeErr = s.Close(l.ctx) // l.ctx is cancelled, which bounds the wait
	}
	close(l.sessionsClosed)
	if l.ownsClient {
		l.client.runs.awaitCancelled()
		l.closeErr = errors.Join(l.closeErr, l.client.Close())
	}
}
