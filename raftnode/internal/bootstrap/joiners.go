package bootstrap

import (
	"context"
	"slices"
)

// learnJoiners asks the other empty nodes whether they only want to join, if there are too many.
// The founders wait for every node in their list, which may include such nodes.
func (f *Founding) learnJoiners(ctx context.Context) {
	view := f.view()
	if len(candidates(view)) <= view.Expect || view.Notes.Promise != nil {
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
