package bootstrap

import (
	"context"
	"slices"

	"github.com/coordd/coordd/raftnode/datadir"
)

// learnJoiners asks the other empty nodes whether they only want to join. A node that bootstraps a
// single-node cluster first waits to discover an existing cluster, and such nodes may start in the
// meantime.
func (f *Founding) learnJoiners(ctx context.Context) {
	view := f.view()
	if view.Expect != 1 || view.Notes.Promise != nil {
		return
	}
	for _, reply := range f.callAll(ctx, askCluster, candidates(view)) {
		if reply.err == nil && reply.answer.Joins {
			f.joiners.Store(reply.member.NodeID, true)
		}
	}
}

// withoutJoiners drops the empty nodes that do not want to bootstrap a cluster.
func (f *Founding) withoutJoiners(seen []Sighting) []Sighting {
	return slices.DeleteFunc(slices.Clone(seen), func(s Sighting) bool {
		_, joins := f.joiners.Load(string(s.NodeID))
		return joins && s.ClusterID == ""
	})
}

// HasOtherVoters asks a node of another cluster whether that cluster has a voter besides the node
// itself. It returns false if the node does not reply.
func (f *Founding) HasOtherVoters(ctx context.Context, seen Sighting) bool {
	node := datadir.Member{NodeID: string(seen.NodeID), Address: seen.PeerAddress}
	for _, reply := range f.callAll(ctx, askJoin, []datadir.Member{node}) {
		if reply.err != nil || reply.answer.ClusterID != seen.ClusterID {
			continue
		}
		// Known means that this node's own ID is a member there.
		return reply.answer.Known || slices.ContainsFunc(reply.answer.Voters,
			func(voter datadir.Member) bool { return voter.NodeID != node.NodeID })
	}
	return false
}
