package client

import (
	"context"
	"slices"

	"github.com/coordd/coordd/transport/resp/wire"
)

// lose applies a loss that the cluster has reported. Every keepalive reports it again until it is
// acknowledged.
func (s *Session) lose(told wire.Value) {
	loss := lossOf(told)
	loss.Session = s.id
	s.withState(func(state *sessionState) {
		if inUse := state.Lose(mapOf(told).text("waiter"), loss); inUse != nil {
			inUse.Value.end(loss)
		} else {
			s.renewSoon()
		}
	})
}

// findLosses ends the lost holds that a keepalive does not describe. lost has their IDs. Nodes
// before release 0.6 do not send those, so then every hold is checked.
func (s *Session) findLosses(ctx context.Context, lost []string) (err error) {
	if len(lost) == 0 {
		lost, err = s.checkHolds(ctx)
	}
	s.withState(func(state *sessionState) {
		for _, id := range lost {
			if one := state.FindHold(id); one != nil && one.InUse() {
				one.Value.end(one.Value.lost("ended"))
			}
		}
	})
	return err
}

// checkHolds returns the IDs of the holds that the cluster does not confirm.
func (s *Session) checkHolds(ctx context.Context) ([]string, error) {
	var live []Hold
	s.withState(func(state *sessionState) {
		for one := range state.Holds() {
			live = append(live, Hold{Name: one.Value.grant.names[0], ID: one.ID})
		}
	})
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

// sendAcknowledgements tells the cluster that the work under lost locks has stopped. It returns
// when the cluster has answered or the session has ended.
func (s *Session) sendAcknowledgements() {
	// After a refusal, the regular keepalives carry the acknowledgement.
	_ = s.client.cleanups.run(s.ctx, cleanup{}, func() error { return s.keepAlive(s.ctx) })
}
