package failover

import (
	"context"

	"github.com/coordd/coordd/raftnode/internal/peers"
	"github.com/coordd/coordd/transport/peer"
	"github.com/hashicorp/raft"
)

// Raft's own leadership transfer needs a working disk and working replication. A leader that lacks
// either yields instead: it stops sending requests, ends its leader term, and asks a voter to
// campaign. Raft follows once it learns of the new term.

// Yielding reports that this node leads but must stay silent, so that another voter takes over. The
// only voter of a cluster never yields.
func (f *Failover) Yielding() bool {
	if !f.attached.Load() || f.raft.State() != raft.Leader ||
		!f.config.Stalled() && f.yielded.Load() != f.raft.CurrentTerm() {
		return false
	}
	_, others := f.config.Voters()
	return len(others) > 0
}

// StallChanged is called when a write to the log stalls, and when it completes.
func (f *Failover) StallChanged(ctx context.Context) {
	f.config.OnChange()
	if !f.Yielding() {
		return
	}
	f.config.Logger.Warn(
		"a write to the leader's disk is stalled; transferring leadership to another node",
		"since", f.config.StallTimeout)
	f.config.Metrics.Stalls.Add(1)
	go f.askToTakeOver(ctx)
}

// Yield gives up the leadership of a term, and logs the reason. It does nothing if this node has
// yielded recently.
func (f *Failover) Yield(ctx context.Context, term uint64, reason string) {
	f.yield(ctx, term, reason)
}

func (f *Failover) yield(ctx context.Context, term uint64, reason string) (yielded bool) {
	if !f.mayYield(term) || f.yielded.Swap(term) == term {
		return false
	}
	f.yieldsMu.Lock()
	f.yields.record()
	f.yieldsMu.Unlock()
	f.config.OnChange()
	f.config.Logger.Warn(reason)
	f.askToTakeOver(ctx)
	return true
}

func (f *Failover) mayYield(term uint64) bool {
	f.yieldsMu.Lock()
	defer f.yieldsMu.Unlock()
	return f.yields.due() && f.MayLead() && f.raft.CurrentTerm() == term
}

// Yielded reports that this node has given up its current term. Unlike Yielding, it stays true
// while a slow disk stores the next term.
func (f *Failover) Yielded() bool { return f.yielded.Load() == f.raft.CurrentTerm() }

// askToTakeOver makes a voter campaign at once. If that fails, the others campaign after their
// election timeout.
func (f *Failover) askToTakeOver(ctx context.Context) {
	target := f.successor(ctx)
	if target.NodeID == "" {
		return
	}
	request := &raft.TimeoutNowRequest{RPCHeader: f.transport.Header()}
	id, address := raft.ServerID(target.NodeID), raft.ServerAddress(target.Address)
	if err := f.transport.TimeoutNow(id, address, request, &raft.TimeoutNowResponse{}); err != nil {
		f.config.Logger.Debug("the leadership transfer failed", "node", target.NodeID, "error", err)
	}
}

// successor returns the best voter of those that respond, or a target without a node ID.
func (f *Failover) successor(ctx context.Context) peer.Target {
	_, others := f.config.Voters()
	var best Candidate
	for reply := range peers.Ask(ctx, f.config.ElectionTimeout, others, f.config.Candidate) {
		if reply.Err == nil && (best.NodeID == "" || compareElectable(reply.Value, best) > 0) {
			best = reply.Value
		}
	}
	return best.Target
}
