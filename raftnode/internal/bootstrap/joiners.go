package bootstrap

import (
	"context"
	"slices"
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
