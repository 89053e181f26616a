package client

import (
	"context"
	"slices"

	"github.com/coordd/coordd/client/internal/lifecycle"
)

// decideClose ends the session in this process, and reports whether to call requestClose.
func (s *Session) decideClose(event lifecycle.CloseEvent) (send bool) {
	s.withState(func(state *sessionState) { send = state.Close(event, s.client.clock.now()) })
	s.checkDeadlines()
	return send
}

// requestClose asks the cluster to close the session, unless another process has adopted it.
func (s *Session) requestClose(ctx context.Context, how patience) error {
	return s.requestUnlessAdopted(ctx, how, "SESSION.CLOSE", s.id, s.secret)
}

// checkNotAdopted returns nil if this process may close the session.
func (s *Session) checkNotAdopted(ctx context.Context, how patience) error {
	if !callState(s, (*sessionState).MayBeAdopted) {
		return nil
	}
	return s.checkRequestNumbers(ctx, how)
}

// retiredSessions sends and repeats the closes of a Locker, an election or a worker. It is not safe
// for concurrent use.
type retiredSessions struct {
	open    []*Session // the cluster has not answered their close
	failing bool       // the last attempt got no answer
}

// add ends a session, and schedules its close unless it must expire.
func (r *retiredSessions) add(s *Session, event lifecycle.CloseEvent) {
	if s.decideClose(event) {
		r.open = append(r.open, s)
	}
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

// closeAfterRelease follows each release in a session that has ended. A close is useful only until
// the TTL has passed, so the attempts stop then.
func (s *Session) closeAfterRelease() {
	if !s.decideClose(lifecycle.ReleasedAfterEnd) {
		return
	}
	ctx, cancel := context.WithTimeout(s.client.ctx, s.untilTTL())
	defer cancel()
	_ = s.requestClose(ctx, s.client.repeated())
}
