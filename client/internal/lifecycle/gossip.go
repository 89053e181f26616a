package lifecycle

import "time"

// GossipValidity is how long a confirmation by gossip extends a session.
//
// Once Timing.EarlyEnd has passed without a renewal, the leader may end a session if gossip
// suspects its client. From then on, the session is held only while a majority of the nodes confirm
// that they consider the client alive. A leader must suspect a client for longer than this time.
const GossipValidity = 250 * time.Millisecond

// GossipTime returns the time from which the client must ask for confirmations: when a keepalive is
// late, but early enough for a reply before the early end.
func (s *Session[T]) GossipTime() time.Duration {
	return min(s.JeopardyTime(), s.earlyDeadline-GossipValidity)
}

// ConfirmByGossip applies a confirmation whose request was sent at sent. After a gap, none counts
// until the next renewal, because the leader may not have learned yet that the client is back.
func (s *Session[T]) ConfirmByGossip(sent, now time.Duration) {
	continuous := sent <= max(s.gossipDeadline, s.GossipTime()+GossipValidity)
	if continuous && now < s.deadline() {
		s.gossipDeadline = max(s.gossipDeadline, sent+GossipValidity)
	}
}
