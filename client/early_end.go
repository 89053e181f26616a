package client

import (
	"context"
	"fmt"
	"time"

	"github.com/coordd/coordd/client/internal/lifecycle"
)

// askingPause is the time between two requests for a confirmation by gossip. Within
// lifecycle.GossipValidity, a reply may take 150 ms, and one that takes 50 ms may be lost.
const askingPause = 100 * time.Millisecond

// WorkerGossip is this process's place in the gossip of the cluster's nodes. Package client/workergossip has one; this package has none, so that programs without it do not link it.
type WorkerGossip interface {
	// Present tells the nodes under which session a worker serves. It does not wait for them. An error says that the names can never be told, under no session.
	Present(pool, worker, session string) error
	// Heard reports whether most of the nodes say now that they take this process for alive. It returns when the context ends, at the latest. It is called while earlier calls have not returned.
	Heard(ctx context.Context) bool
}

// checkEarlyEnd refuses what the cluster would refuse.
func (o SessionOptions) checkEarlyEnd() error {
	if o.EarlyEnd != 0 && (o.EarlyEnd < MinEarlyEnd || o.EarlyEnd > o.TTL || o.EarlyEnd%time.Millisecond != 0) {
		return fmt.Errorf("EarlyEnd %v is not a whole number of milliseconds between %v and the session's TTL, %v", o.EarlyEnd, MinEarlyEnd, o.TTL)
	}
	return nil
}

// listen asks the gossip, when renewals stay away, for as long as the session lives. It does not wait for one answer before it asks again, since answers get lost.
func (s *Session) listen(heard func(context.Context) bool) {
	for s.awaitDoubt() {
		asked := s.client.clock.now()
		s.client.work(func() {
			ctx, cancel := context.WithTimeout(s.ctx, lifecycle.GossipValidity)
			defer cancel()
			if heard(ctx) {
				s.confirmByGossip(asked)
			}
		})
		_ = wait(s.ctx, askingPause) // the loop sees why
	}
}

// confirmByGossip applies a confirmation whose request was sent at a time.
func (s *Session) confirmByGossip(sent time.Duration) {
	s.withState(func(state *sessionState) { state.ConfirmByGossip(sent, s.client.clock.now()) })
	s.checkDeadlines()
}

// awaitDoubt waits until the gossip is to be asked; false when the session has ended.
func (s *Session) awaitDoubt() bool {
	for s.ctx.Err() == nil {
		until := callState(s, (*sessionState).GossipTime) - s.client.clock.now()
		if until <= 0 {
			return true
		}
		_ = wait(s.ctx, until) // it was renewed meanwhile, as a rule
	}
	return false
}
