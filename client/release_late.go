package client

import "context"

// releaseAfterLoss sends the release of a hold whose session is lost, if that is useful. Only
// Client.Close waits for it.
func (s *Session) releaseAfterLoss(one *hold) {
	c := s.client
	var send, onlyIfGone bool
	s.withState(func(state *sessionState) {
		send, onlyIfGone = state.PlanLateRelease(&one.state, c.clock.now())
	})
	if !send {
		return
	}
	c.finishBeforeClose(func() {
		ctx, cancel := context.WithTimeout(c.ctx, max(c.options.AttemptTimeout/2, s.untilTTL()))
		defer cancel()
		_ = c.cleanups.run(ctx, cleanup{rank: lastRank}, func() error {
			if onlyIfGone {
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
