package membership

import (
	"slices"
	"time"

	"github.com/coordd/coordd/transport/peer"
)

// contestedPause is the minimum time between two log lines about a conflict over this node's ID.
const contestedPause = 10 * time.Second

// Contested is told that gossip shows another node under this node's ID, with that peer address.
func (m *Manager) Contested(err error, peerAddress string) {
	if m.Servers().isCopy(m.self(), peerAddress) {
		m.config.OnFatal(err)
		return
	}
	if last := m.contestLogged.Load(); last == nil || time.Since(*last) > contestedPause {
		m.contestLogged.Store(new(time.Now()))
		m.log.Error("another gossip member uses this node's ID; ignoring it, because the Raft "+
			"configuration lists this node", "error", err)
	}
}

// isCopy reports whether this node must stop because another one has its ID.
//
// Gossip alone must not stop a voter that the configuration names at its address, or a false member
// could stop the cluster. The handshake refuses the other node, and this rule stops it. But a node
// with the same peer address may be a copy with the same settings. The handshake cannot tell the
// two apart, and both could vote.
func (s Servers) isCopy(self peer.Target, otherAddress string) bool {
	return otherAddress == self.Address || !slices.Contains(s.VotersExcept(""), self)
}
