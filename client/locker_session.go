package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/coordd/coordd/client/internal/lifecycle"
	"github.com/coordd/coordd/internal/syncutil"
)

// lockerAttempts describes a Locker's attempts to get a connection and a session.
type lockerAttempts struct {
	begun, finished uint64
	failures        int           // since the last success
	err             error         // of the last finished attempt
	next            chan struct{} // closed and replaced when an attempt finishes
}

// singleAttempt leaves retries to a loop such as maintain, whose callers learn of each failure.
var singleAttempt = patience{attempts: 1, repeat: true}

// maintain keeps a session open until the Locker is closed. No other goroutine opens one, so all
// callers share one request and one back-off, and no caller's deadline can interrupt it.
func (l *Locker) maintain() {
	defer close(l.maintained)
	for round := 1; l.ctx.Err() == nil; round++ {
		l.mu.Lock()
		l.attempts.begun++
		l.mu.Unlock()
		s, err := l.establish()
		l.finishAttempt(err)
		if err != nil {
			_ = pause(l.ctx, round)
			continue
		}
		since := time.Now()
		select {
		case <-s.ctx.Done():
		case <-l.wake:
		case <-l.ctx.Done():
		}
		if s.err() != nil && time.Since(since) < maxPause {
			_ = pause(l.ctx, round) // sessions that end at once must not be opened in a busy loop
		} else {
			round = 0
		}
	}
}

// establish makes one attempt to connect, to close lost sessions, and to have a live one.
func (l *Locker) establish() (*Session, error) {
	c := l.client
	if _, err := c.conns.Shared(l.ctx); err != nil {
		if isFinalRefusal(err) {
			return nil, err
		}
		if l.slowStart && isSlow(err) {
			c.conns.AllowSlowerStart()
		}
		return nil, &UnreachableError{Attempts: 1, Cause: err}
	}
	s := l.liveSession()
	if err := l.closeLostSessions(); err != nil || s != nil {
		return s, err
	}
	// Close does not interrupt this request, because it could not close a session without its ID.
	s, err := c.requestSession(c.ctx, singleAttempt, l.options)
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.current, l.sessions[s] = s, heldSet{}
	if s.err() != nil {
		return nil, &UnreachableError{Attempts: 1, Cause: errOpenedLate}
	}
	return s, nil
}

var errOpenedLate = errors.New("opening a session took too long for its TTL")

// finishAttempt passes the result of an attempt to the callers that wait for it.
func (l *Locker) finishAttempt(err error) {
	l.mu.Lock()
	a := &l.attempts
	wasFailing := a.err != nil
	a.finished, a.err = a.begun, err
	a.failures++
	if err == nil {
		a.failures = 0
	}
	close(a.next)
	a.next = make(chan struct{})
	l.mu.Unlock()

	switch logger := l.client.options.Logger; {
	case logger == nil || l.ctx.Err() != nil:
	case err != nil && !wasFailing:
		logger.Warn("the locker is not ready and keeps trying", "error", err)
	case err == nil && wasFailing:
		logger.Info("the locker is ready")
	}
}

// liveSession returns the current session, or nil if it has ended.
func (l *Locker) liveSession() *Session {
	l.mu.Lock()
	s := l.current
	l.mu.Unlock()
	if s == nil || s.err() != nil {
		return nil
	}
	return s
}

// closeLostSessions makes one attempt to close the ended sessions whose work has stopped.
func (l *Locker) closeLostSessions() error {
	l.mu.Lock()
	for s, locks := range l.sessions {
		if s.err() != nil && len(locks) == 0 {
			l.retired.add(s, lifecycle.WorkStopped)
			delete(l.sessions, s)
		}
	}
	l.mu.Unlock()
	return l.retired.close(l.client.ctx)
}

// giveUp says for how long a caller waits for a session while attempts fail temporarily.
type giveUp int

const (
	untilFirstFailure giveUp = iota
	untilMaxAttempts
	untilContextEnds
)

// session returns the live session. If there is none, or no connection, it waits for maintain.
func (l *Locker) session(ctx context.Context, limit giveUp) (*Session, error) {
	first := l.attemptsSoFar()
	for now := first; l.ctx.Err() == nil; now = l.attemptsSoFar() {
		if ctx.Err() != nil {
			return nil, now.failure(context.Cause(ctx))
		}
		succeeded := now.finished > first.finished && now.err == nil
		s := l.liveSession()
		if s != nil && (succeeded || l.client.conns.Current() != nil) {
			return s, nil
		}
		// An attempt that began before the call may have missed the cluster's return.
		fresh := now.finished > first.begun
		exhausted := limit == untilMaxAttempts && now.failures >= l.client.options.MaxAttempts
		switch {
		case now.err == nil:
			syncutil.Signal(l.wake)
		case limit == untilFirstFailure, fresh && (exhausted || !isTemporary(now.err)):
			return nil, now.failure(nil)
		}
		select {
		case <-now.next:
		case <-ctx.Done():
		case <-l.ctx.Done():
		}
	}
	return nil, ErrClosed
}

func (l *Locker) attemptsSoFar() lockerAttempts {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.attempts
}

// failure returns the error for a caller that got no session, and so has sent nothing. ended is
// the cause of its context, or nil.
func (a lockerAttempts) failure(ended error) error {
	cause := a.err
	unreachable, unanswered := errors.AsType[*UnreachableError](cause)
	if unanswered {
		cause = unreachable.Cause
	}
	switch {
	case cause == nil:
		return &UnreachableError{Cause: ended}
	case ended != nil:
		cause = fmt.Errorf("%w (stopped waiting: %w)", cause, ended)
	}
	if !unanswered {
		return cause
	}
	return &UnreachableError{Attempts: a.failures, Cause: cause}
}
