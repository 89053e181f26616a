package client

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/coordd/coordd/internal/syncutil"
)

// acquirer takes the locks of a handle such as Mutex. It is a *Session or a *Locker.
type acquirer interface {
	try(context.Context, acquisition) (*Held, error)
	wait(context.Context, acquisition) (*Held, error)
}

// heldSet has the locks of one session that the program has not released.
type heldSet map[*Held]struct{}

func (l *Locker) try(ctx context.Context, a acquisition) (*Held, error) {
	return l.observed(ctx, a, false)
}

func (l *Locker) wait(ctx context.Context, a acquisition) (*Held, error) {
	return l.observed(ctx, a, true)
}

// observed acquires and tells the client's observer once, however many sessions that took.
func (l *Locker) observed(ctx context.Context, a acquisition, waits bool) (*Held, error) {
	if len(a.names) == 0 {
		return nil, errNoNames
	}
	began, token := time.Now(), uint64(0)
	held, err := l.acquire(ctx, &a, waits)
	if err == nil {
		token = held.Token()
	}
	if l.client.observer != nil {
		l.client.observer.acquired(ctx, AcquireEvent{
			Names: a.names, Began: began, HeldBack: a.heldBack, Token: token, Err: err,
		})
	}
	return held, err
}

// acquire asks in one session after another, until it has a result in a session that still lives.
func (l *Locker) acquire(ctx context.Context, a *acquisition, waits bool) (held *Held, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(l.ctx, func() { cancel(ErrClosed) })()

	unsure := false // a lost session may have been granted the lock
	for limit := untilMaxAttempts; ; {
		var s *Session
		if s, err = l.sessionFor(ctx, a, limit); err != nil {
			err = fmt.Errorf("lock %q: %w", a.names[0], err)
			break
		}
		attempt := *a // a session sets the owner
		held, err = l.acquireIn(ctx, s, &attempt, waits)
		a.heldBack = attempt.heldBack
		if err == nil || s.err() == nil {
			break
		}
		unsure = unsure || !Definite(err)
		if waits {
			limit = untilContextEnds
		}
	}
	if unsure && Definite(err) {
		err = indefiniteError{err}
	}
	return held, err
}

// sessionFor returns the session for an acquire.
func (l *Locker) sessionFor(ctx context.Context, a *acquisition, limit giveUp) (*Session, error) {
	if err := l.checkOwner(a); err != nil {
		return nil, err
	}
	s, err := l.session(ctx, limit)
	if err != nil {
		return nil, err
	}
	return s, l.checkOwner(a) // the owner's session may have been replaced meanwhile
}

// checkOwner refuses a lock to an owner that still uses it from a lost session. A reentrant
// acquire would otherwise succeed as if the lock had been held all along.
func (l *Locker) checkOwner(a *acquisition) error {
	if !a.named {
		return nil
	}
	wanted := func(name string) bool { return slices.Contains(a.names, name) }
	l.mu.Lock()
	defer l.mu.Unlock()
	for s, locks := range l.sessions {
		ended := s.err()
		if ended == nil {
			continue
		}
		for held := range locks {
			if held.hold.owner == a.owner && slices.ContainsFunc(held.hold.grant.names, wanted) {
				return fmt.Errorf("its owner must release it before taking it again: %w", ended)
			}
		}
	}
	return nil
}

// acquireIn acquires in one session, and records that the lock is in use.
func (l *Locker) acquireIn(
	ctx context.Context, s *Session, a *acquisition, waits bool,
) (*Held, error) {
	held, err := s.acquireAfterReleases(ctx, a, waits)
	if err != nil {
		return nil, err
	}
	// Checking under the mutex means that no lock is added after Close or closeLostSessions has
	// looked for the locks in use.
	l.mu.Lock()
	err = cmp.Or(context.Cause(l.ctx), s.err())
	if err == nil {
		held.locker = l
		l.sessions[s][held] = struct{}{}
	}
	l.mu.Unlock()
	if err != nil {
		held.ReleaseLater()
		return nil, indefiniteError{fmt.Errorf("lock %q: %w", a.names[0], err)}
	}
	return held, nil
}

// released records that the work under a lock has stopped.
func (l *Locker) released(held *Held) {
	l.mu.Lock()
	defer l.mu.Unlock()
	locks, ended := l.sessions[held.Session()], held.Session().err()
	delete(locks, held)
	if len(locks) == 0 && (ended != nil || l.ctx.Err() != nil) {
		syncutil.Signal(l.wake)
	}
}

// unreleased returns the locks that are in use, including lost ones.
func (l *Locker) unreleased() (all []*Held) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, locks := range l.sessions {
		all = slices.AppendSeq(all, maps.Keys(locks))
	}
	return all
}
