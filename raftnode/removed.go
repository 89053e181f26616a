package raftnode

import (
	"context"

	"github.com/coordd/coordd/raftnode/internal/peers"
	"github.com/coordd/coordd/transport/peer"
	"github.com/hashicorp/raft"
)

// confirmRemoval is called when another node has refused this one as removed. That node may lag,
// lead a minority, or know of a removal that is never committed. This node therefore stops only if
// a majority of the other voters confirms it in one round. Earlier refusals do not count.
func (n *Node) confirmRemoval() {
	if n.engine() == nil || !n.asksRemoved.TryLock() {
		return
	}
	defer n.asksRemoved.Unlock()
	if refused, others := n.askOthers(n.running); refused > others/2 {
		n.fatal(errRemoved(string(n.self().NodeID)))
	}
}

// askOthers asks the other voters, and counts those that refuse this node as removed.
func (n *Node) askOthers(ctx context.Context) (refused, asked int) {
	_, others := n.voters()
	for reply := range peers.Ask(ctx, n.config.RaftTimeout, others, n.port.Term) {
		refusal, ok := peer.AsRefusal(reply.Err) // only the handshake matters
		if ok && refusal.ByPeer && refusal.Code == peer.RefusedRemoved {
			refused++
		}
	}
	return refused, len(others)
}

// askWhetherRemoved asks the others when the newest configuration of this node leaves it out: such
// a node neither campaigns nor receives entries, so it would never learn whether that configuration
// was committed. If it was, their handshake refuses this node as removed.
func (n *Node) askWhetherRemoved(ctx context.Context) {
	id := raft.ServerID(n.self().NodeID)
	if n.isMember.Load() && !contains(n.raft.GetConfiguration().Configuration(), id) {
		n.askOthers(ctx) // a refusal is seen by the observer
	}
}
