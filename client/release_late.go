package client

import (
	"context"
	"errors"
)

// releaseAfterLoss sends the release of a hold whose session is lost, in two cases. No safety
// depends on its arrival, and only Client.Close waits for it.
//
// If another lock's LockDelay makes the session expire, this lock must not wait for that.
//
// If the holder has overrun its session, the cluster can report it. The client's deadline is
// earlier than the cluster's, so a holder that releases within a tenth of the TTL after it has
// stopped when its context ended.
func (s *Session) releaseAfterLoss(one *hold) {
	lost, is := errors.AsType[*LostError](context.Cause(s.ctx))
	if !is || lost.Reason == LossAdopted {
		return
	}
	c := s.client
	s.mu.Lock()
	late, delayed := c.clock.now()-s.deadline, one.delayed
	s.mu.Unlock()
	wouldWait := !delayed && s.mustExpire() && lost.Reason != LossSessionEnded
	overran := late >= s.ttl/10 && lost.Reason != LossKilled
	if !wouldWait && !overran {
		return
	}
	c.finishBeforeClose(func() {
		ctx, cancel := context.WithTimeout(c.ctx, max(c.options.AttemptTimeout/2, s.untilTTL()))
		defer cancel()
		_ = c.cleanups.run(ctx, cleanup{rank: lastRank}, func() error {
			if delayed {
				// If the cluster still has the session, the release would cancel the delay.
				if err := s.checkRequestNumbers(ctx, oneAttempt); !hasCode(err, "NOSESSION") {
					return err
				}
			}
			// The number makes the release stale if another process has adopted the session.
			return s.requestOnce(ctx, oneAttempt, "LOCK.RELEASE", one.grant.names[0], one.grant.waiter,
				"SESSION", s.id, s.secret, "OWNER", one.owner, "ALL")
		})
	})
}
