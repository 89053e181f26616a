package bootstrap

import (
	"context"
	"slices"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/raftnode/datadir"
)

// Description is what a node reports about its cluster.
type Description struct {
	// HasLeader is true if the node knows a leader.
	HasLeader bool        `json:"has_leader"`
	Lineage   fsm.Lineage `json:"lineage"`
}

// OtherCluster is what is known of another cluster with this cluster's name.
type OtherCluster struct {
	Lineage fsm.Lineage
	// HasQuorum is true if the cluster has a leader, or if a majority of its voters responds.
	HasQuorum bool
	// HasOtherVoters is true if the cluster has a voter besides the node that was asked.
	HasOtherVoters bool
}

// Inspect asks a node of another cluster about that cluster. ok is false if it does not reply.
func (f *Founding) Inspect(ctx context.Context, seen Sighting) (other OtherCluster, ok bool) {
	answers := f.askMembers(ctx, seen.ClusterID, []datadir.Member{seen.member()})
	if len(answers) == 0 {
		return other, false
	}
	first := answers[0]
	// Known means that this node's own ID is a member there.
	other.HasOtherVoters = first.Known || slices.ContainsFunc(first.Voters,
		func(voter datadir.Member) bool { return voter.NodeID != string(seen.NodeID) })
	if first.Cluster != nil {
		other.Lineage, other.HasQuorum = first.Cluster.Lineage, first.Cluster.HasLeader
	}
	if !other.HasQuorum {
		other.HasQuorum = len(f.askMembers(ctx, seen.ClusterID, first.Voters)) > len(first.Voters)/2
	}
	return other, true
}

// askMembers returns the answers of those nodes that belong to the given cluster.
func (f *Founding) askMembers(
	ctx context.Context, clusterID string, nodes []datadir.Member,
) (answers []answer) {
	for _, reply := range f.callAll(ctx, askJoin, nodes) {
		if reply.err == nil && reply.answer.ClusterID == clusterID {
			answers = append(answers, reply.answer)
		}
	}
	return answers
}

// AnotherRestoreGoesFirst asks the nodes that are seen without a cluster. It reports whether one of
// them has bootstrapped a cluster from a restored state by now, or is about to and has a lower ID
// than this node.
func (f *Founding) AnotherRestoreGoesFirst(ctx context.Context, seen []Sighting) bool {
	view := f.view()
	view.Seen = seen
	return slices.ContainsFunc(f.callAll(ctx, askCluster, candidates(view)), func(r reply) bool {
		return r.err == nil && r.answer.Restored &&
			(r.answer.ClusterID != "" || r.member.NodeID < view.Self.NodeID)
	})
}

func (s Sighting) member() datadir.Member {
	return datadir.Member{NodeID: string(s.NodeID), Address: s.PeerAddress}
}
