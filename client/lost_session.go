package client

import (
	"context"
	"errors"
	"slices"
)

// retiredSessions closes sessions under which all work has stopped. Unlike Session.Close, it also
// closes lost ones: sessions do not age during an outage, so their locks and places in queues would
// block their successors for up to a TTL. It is not safe for concurrent use.
type retiredSessions struct {
	open    []*Session // the cluster has not answered their close
	failing bool       // the last attempt got no answer
}

// add ends a session, and schedules its close unless it must expire.
func (r *retiredSessions) add(s *Session) {
	if !s.mustExpire() {
		r.open = append(r.open, s)
	}
	s.end(ErrClosed)
	s.look()
}

// mustExpire reports whether a session is lost and must be left to expire, although its work has
// stopped. A close or a release would cancel a LockDelay, or free the locks of another process.
func (s *Session) mustExpire() bool {
	lost, ok := errors.AsType[*LostError](s.err())
	return ok && (lost.Reason == LossAdopted || s.delayedLocks.Load() > 0)
}

// mayBeAdopted reports whether checkRequestNumbers must succeed before a lost session's locks are
// freed. A process that was paused or cut off does not learn of an adoption.
func (s *Session) mayBeAdopted() bool {
	lost, ok := errors.AsType[*LostError](s.err())
	return ok && lost.Reason == LossUnrenewed && s.known.Load()
}

// checkNotAdopted returns nil if this process may close the session.
func (s *Session) checkNotAdopted(ctx context.Context, how patience) error {
	if !s.mayBeAdopted() {
		return nil
	}
	return s.checkRequestNumbers(ctx, how)
}

// close makes one attempt for each session. It returns an *UnreachableError if another is needed.
func (r *retiredSessions) close(ctx context.Context) error {
	for len(r.open) > 0 {
		s := r.open[0]
		err := s.checkNotAdopted(ctx, singleAttempt)
		if err == nil {
			err = s.requestClose(ctx, singleAttempt)
		}
		if !isAnswer(err) {
			r.failing = r.failing || ctx.Err() == nil
			if !isUnreachable(err) {
				err = &UnreachableError{Attempts: 1, Cause: err}
			}
			return err
		}
		// After a final refusal, the session has expired, will expire or was adopted.
		r.open, r.failing = slices.Delete(r.open, 0, 1), false
	}
	return nil
}

// closeWithRetries returns when all sessions are closed, ctx has ended or the client is closed.
func (r *retiredSessions) closeWithRetries(ctx context.Context) {
	for attempt := 1; r.close(ctx) != nil; attempt++ {
		if r.open[0].client.ctx.Err() != nil || pause(ctx, attempt) != nil {
			return
		}
	}
}

// closeAtExit is the last attempt, in which a close takes at most one AttemptTimeout. An exit
// does not wait for a cluster that has already failed to answer.
func (r *retiredSessions) closeAtExit() {
	if r.failing {
		return
	}
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	for _, s := range r.open {
		checking, stop := context.WithTimeout(s.client.ctx, s.client.options.AttemptTimeout/2)
		if s.checkNotAdopted(checking, s.client.repeated()) == nil {
			_ = s.client.sendAtShutdown(ended, s.requestClose) // or it expires
		}
		stop()
	}
}

// closeIfKilled closes a session that an operator has killed, once all its locks are released. The
// cluster reserves them until then, or until the session's TTL has passed.
func (s *Session) closeIfKilled() {
	lost, ok := errors.AsType[*LostError](context.Cause(s.ctx))
	if !ok || lost.Reason != LossKilled || s.mustExpire() {
		return
	}
	s.mu.Lock()
	left := len(s.holds.of)
	s.mu.Unlock()
	span := s.untilTTL() // EarlyEnd does not shorten the reservation
	if left > 0 || span <= 0 {
		return
	}
	ctx, cancel := context.WithTimeout(s.client.ctx, span)
	defer cancel()
	_ = s.requestClose(ctx, s.client.repeated())
}
