package client

import (
	"context"
	"slices"

	"github.com/coordd/coordd/transport/resp/wire"
)

const (
	maxAcknowledged = 64   // losses named by one keepalive
	maxStrangeLost  = 1024 // losses of holds that were not known, kept in case their grant is still on its way
)

// lose takes note of a hold that ended although its holder did not ask for it. The cluster tells it again with every keepalive until it is acknowledged, and that
// is only done when the work under the lock has stopped: until then, or until the deadline that the holder had, nobody else is granted the lock.
func (s *Session) lose(told wire.Value) {
	loss := lossOf(told)
	loss.Session = s.id
	waiter := mapOf(told).text("waiter")
	s.mu.Lock()
	lost := s.holds.of[waiter]
	if lost != nil && lost.handles > 0 {
		lost.loss = loss
	} else {
		lost = nil // released already, or granted by an answer that is still on its way
		s.holds.strange(waiter, loss)
		s.holds.acknowledge(waiter)
		s.renewSoon()
	}
	s.mu.Unlock()
	if lost != nil {
		lost.end(loss)
	}
}

// findLosses ends the lost holds that a keepalive does not describe. lost has their IDs. Nodes
// before release 0.6 do not send those, so then every hold is checked.
func (s *Session) findLosses(ctx context.Context, lost []string) (err error) {
	if len(lost) == 0 {
		lost, err = s.checkHolds(ctx)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, id := range lost {
		if one := s.holds.of[id]; one != nil && one.handles > 0 {
			one.end(one.lost("ended"))
		}
	}
	return err
}

// checkHolds returns the IDs of the holds that the cluster does not confirm.
func (s *Session) checkHolds(ctx context.Context) ([]string, error) {
	var live []Hold
	s.mu.Lock()
	for id, one := range s.holds.of {
		live = append(live, Hold{Name: one.grant.names[0], ID: id})
	}
	s.mu.Unlock()
	var lost []string
	for batch := range slices.Chunk(live, MaxChecks) {
		checked, err := s.client.Check(ctx, batch...)
		var info SessionInfo
		if isDenied(err) {
			checked = make([]Checked, len(batch))
			info, err = s.client.SessionInfo(ctx, s.id)
		}
		if err != nil {
			return nil, err
		}
		for i, asked := range batch {
			listed := func(held SessionHold) bool { return held.ID == asked.ID }
			if !checked[i].Valid && !slices.ContainsFunc(info.Held, listed) {
				lost = append(lost, asked.ID)
			}
		}
	}
	return lost, nil
}

// renewSoon lets a keepalive go out now.
func (s *Session) renewSoon() { notify(s.hurry) }

// unacknowledged are losses that the next keepalive can acknowledge.
func (s *Session) unacknowledged() (waiters []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for waiter := range s.holds.unacknowledged {
		if len(waiters) == maxAcknowledged {
			break
		}
		waiters = append(waiters, waiter)
	}
	return waiters
}

// acknowledged forgets losses whose acknowledgement was answered.
func (s *Session) acknowledged(waiters []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, waiter := range waiters {
		delete(s.holds.unacknowledged, waiter)
	}
	if len(s.holds.unacknowledged) > 0 {
		s.renewSoon()
	}
}

// acknowledge tells the cluster that the work under a lost lock has stopped. It returns when the
// cluster has answered or the session has ended.
func (s *Session) acknowledge(waiter string) {
	s.mu.Lock()
	s.holds.acknowledge(waiter)
	s.mu.Unlock()
	// After a refusal, the regular keepalives carry the acknowledgement.
	_ = s.client.cleanups.run(s.ctx, cleanup{}, func() error { return s.keepAlive(s.ctx) })
}
