package raftnode

import (
	"context"
	"math"

	"github.com/coordd/coordd/transport/peer"
	"github.com/hashicorp/raft"
)

// A leader whose disk hangs cannot step down: Raft's main loop waits for the disk, while heartbeats
// continue. After one election timeout it therefore stops sending, asks a voter to take over, and
// ends its leader term. When the disk recovers, Raft learns of the new term and follows.

// guardDisk sets the time after which a write counts as stalled, and the limit for a write.
func (n *Node) guardDisk() {
	n.stores.SetWriteLimit(n.timeouts.disk)
	n.stores.OnStall(n.timeouts.stall, n.stallChanged)
}

// stallChanged is called when a write to the log stalls, and when it completes.
func (n *Node) stallChanged() {
	n.leadership.look()
	if !n.mustYield() {
		return
	}
	n.log.Warn("a write to the leader's disk is stalled; transferring leadership to another node",
		"since", n.timeouts.stall)
	n.metrics.Stalls.Add(1)
	go n.askToTakeOver(n.running)
}

// mustYield reports that this node leads with a stalled disk and another voter could take over. The
// only voter of a cluster waits for its disk instead.
func (n *Node) mustYield() bool {
	return n.stores.Stalled() && n.engine() != nil && n.leadsOthers()
}

// askToTakeOver makes the voter with the longest log campaign at once. If that fails, the others
// campaign after their election timeout.
func (n *Node) askToTakeOver(ctx context.Context) {
	target := n.mostComplete(ctx)
	if target.NodeID == "" {
		return
	}
	request := &raft.TimeoutNowRequest{RPCHeader: n.transport.Header()}
	id, address := raft.ServerID(target.NodeID), raft.ServerAddress(target.Address)
	if err := n.transport.TimeoutNow(id, address, request, &raft.TimeoutNowResponse{}); err != nil {
		n.log.Debug("the leadership transfer failed", "node", target.NodeID, "error", err)
	}
}

// mostComplete returns the voter with the longest log, of those that respond.
func (n *Node) mostComplete(ctx context.Context) (best peer.Target) {
	type answer struct {
		from peer.Target
		lag  uint64
		err  error
	}
	_, others := n.voters()
	answers := make(chan answer, len(others))
	for _, other := range others {
		go func() {
			lag, err := n.lagOf(ctx, other)
			answers <- answer{other, lag, err}
		}()
	}
	least := uint64(math.MaxUint64)
	for range others {
		if a := <-answers; a.err == nil && a.lag < least {
			best, least = a.from, a.lag
		}
	}
	return best
}

// heardLeader is the leader of the newest term that has sent this node anything.
type heardLeader struct {
	term   uint64
	leader peer.Target
}

// heard records a leader. While this node's disk hangs, Raft does not see its requests.
func (n *Node) heard(leader peer.Target, term uint64) {
	known := n.lastHeard.Load()
	if known != nil && known.term >= term {
		return
	}
	n.lastHeard.Store(&heardLeader{term, leader})
	n.leadership.look()
}

// newerLeader returns a leader that Raft does not know of yet, or nil.
func (n *Node) newerLeader() *heardLeader {
	if heard := n.lastHeard.Load(); heard != nil && heard.term > n.raft.CurrentTerm() {
		return heard
	}
	return nil
}

// leaderNow returns the known leader, or a target without a node ID.
func (n *Node) leaderNow() peer.Target {
	if heard := n.newerLeader(); heard != nil {
		return heard.leader
	}
	address, id := n.raft.LeaderWithID()
	return peer.Target{NodeID: peer.NodeID(id), Address: string(address)}
}

// mayLead reports whether this node believes that it leads, and is able to.
func (n *Node) mayLead() bool {
	return n.raft.State() == raft.Leader && !n.mustYield() && n.newerLeader() == nil
}
