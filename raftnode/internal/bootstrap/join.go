package bootstrap

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/coordd/coordd/raftnode/datadir"
)

// Join is the way of a node with an empty data directory into a cluster that exists: it learns the cluster's id from the nodes it sees and
// records it, once a majority of that cluster's voters say that they do not know this node's id. Until an operator adds it, it is no member.
//
// A node whose id is known there has lost its data directory and chose its old id again. It must not come back under that id, since it has
// forgotten what it voted for and acknowledged: the error is the sentence for the operator. joined is false, without an error, while too
// few voters answer or several clusters are visible; try again later.
func (f *Founding) Join(ctx context.Context) (joined bool, err error) {
	if f.config.Notes.Identity().ClusterID != "" {
		return true, nil
	}
	clusters := f.joinable(ctx)
	if len(clusters) > 1 {
		f.warnOfSeveral(slices.Sorted(maps.Keys(clusters)))
		return false, nil
	}
	for clusterID, members := range clusters {
		for _, first := range members {
			voters, _, err := f.askToJoin(ctx, clusterID, []datadir.Member{first})
			if err != nil {
				return false, err
			}
			_, agreed, err := f.askToJoin(ctx, clusterID, voters)
			if err != nil {
				return false, err
			}
			if agreed > len(voters)/2 {
				return true, f.config.Notes.SetClusterID(clusterID)
			}
		}
	}
	return false, nil
}

// joinable returns the visible nodes of each cluster with this node's cluster name. If there are
// several clusters, it leaves out the suspended copies.
func (f *Founding) joinable(ctx context.Context) map[string][]datadir.Member {
	clusters := map[string][]datadir.Member{}
	for _, seen := range f.config.Discover() {
		members := clusters[seen.ClusterID]
		if seen.ClusterName == f.config.Notes.Identity().ClusterName && seen.ClusterID != "" &&
			!slices.Contains(members, seen.member()) {
			clusters[seen.ClusterID] = append(members, seen.member())
		}
	}
	if len(clusters) > 1 {
		maps.DeleteFunc(clusters, func(clusterID string, members []datadir.Member) bool {
			return slices.ContainsFunc(f.askMembers(ctx, clusterID, members),
				func(said answer) bool { return said.Suspended })
		})
	}
	return clusters
}

func (f *Founding) warnOfSeveral(clusterIDs []string) {
	if word := strings.Join(clusterIDs, " "); word != f.lastWord {
		f.lastWord = word
		f.config.Logger.Warn("several clusters have this node's cluster name, so it joins none; stop "+
			"the nodes of the wrong one", "clusters", word)
	}
}

// Occupant gives the voter that has this node's address in the cluster that the node is about to
// join, empty if there is none. Nothing is known while no member answers.
func (f *Founding) Occupant(ctx context.Context) (nodeID string, known bool) {
	for _, seen := range f.config.Discover() {
		if seen.ClusterID == "" || seen.ClusterID != f.config.Notes.Identity().ClusterID {
			continue
		}
		member := datadir.Member{NodeID: string(seen.NodeID), Address: seen.PeerAddress}
		voters, _, err := f.askToJoin(ctx, seen.ClusterID, []datadir.Member{member})
		if err != nil || len(voters) == 0 {
			continue
		}
		for _, voter := range voters {
			if voter.Address == f.config.Self.Address {
				return voter.NodeID, true
			}
		}
		return "", true
	}
	return "", false
}

// askToJoin asks members of one cluster whether this node's id is new to them. It gives the voters that one of them named and how many said yes;
// an error is the sentence of one that knows the id.
func (f *Founding) askToJoin(ctx context.Context, clusterID string, members []datadir.Member) (voters []datadir.Member, agreed int, err error) {
	for _, reply := range f.callAll(ctx, askJoin, members) {
		if reply.err != nil || reply.answer.ClusterID != clusterID {
			continue
		}
		if reply.answer.Suspended {
			return nil, 0, nil
		}
		if reply.answer.Known {
			return nil, 0, fmt.Errorf("%s", reply.answer.Reason)
		}
		if reply.answer.Yes {
			agreed++
			voters = reply.answer.Voters
		}
	}
	return voters, agreed, nil
}

// Configuration is what a member knows of its cluster's members.
type Configuration struct {
	// Voters are the voting members.
	Voters []datadir.Member
	// Known are the ids of all members, and of those that were members once as far as this node remembers.
	Known []string
	// Suspended means that the cluster is a copy that must not serve. It admits no node.
	Suspended bool
}

// answerJoin says whether a node's id is new to this member's cluster.
func (f *Founding) answerJoin(id string) (said answer) {
	if f.config.Configuration == nil {
		return answer{Reason: "this node cannot read the list of members"}
	}
	configuration := f.config.Configuration()
	said.Suspended = configuration.Suspended
	if slices.Contains(configuration.Known, id) {
		return answer{Known: true, Suspended: said.Suspended, Reason: fmt.Sprintf(
			"node %s is or was a member of this cluster, but its data directory is empty, so its "+
				"votes and log are lost. Remove it, and start the node with a new id, or without "+
				"--node-id", id)}
	}
	if len(configuration.Voters) == 0 {
		said.Reason = "this node does not know the members yet"
		return said
	}
	said.Yes, said.Voters = !said.Suspended, configuration.Voters
	return said
}
