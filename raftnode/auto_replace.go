package raftnode

import (
	"context"
	"errors"
	"time"

	"github.com/coordd/coordd/raftnode/internal/syncutil"
	"github.com/coordd/coordd/transport/peer"
	"github.com/hashicorp/raft"
)

// With Config.AutoReplace, the leader replaces a member when an empty node of this cluster answers
// at the member's peer address. For a voter it adds the new node, demotes the old member, promotes
// the new node, and removes the old member:
//
//   - The configuration always shows what is left to do, so another leader can finish the work.
//   - No step needs the new node for its majority. If it were promoted first, the loss of that node
//     would leave two of four voters, and stop the cluster for good.
//
// Each step has the preconditions of the operator's command.

// replaceInterval is how often the leader looks for members to replace.
const replaceInterval = time.Second

// replacement is a member and the node that answers at its address.
type replacement struct {
	old  raft.Server
	node peer.Target
}

// interimAddress is the address under which the new node is added. Raft allows no address twice, so
// it is another spelling of the old member's; it also differs from the spelling that a member gets
// when two members swap their addresses.
func interimAddress(address raft.ServerAddress) string {
	return peer.Respell(peer.Respell(string(address)))
}

// replaceMembers replaces one member at a time while this node leads, until ctx ends.
func (n *Node) replaceMembers(ctx context.Context) {
	var failures failedPeers
	var since map[replacement]time.Time
	for syncutil.Sleep(ctx, replaceInterval); ctx.Err() == nil; syncutil.Sleep(ctx, replaceInterval) {
		found := n.findReplacements(ctx)
		before := since
		since = make(map[replacement]time.Time, len(found))
		for _, r := range found {
			if since[r] = before[r]; since[r].IsZero() {
				since[r] = time.Now()
			}
			// A member that has only moved to another address gets time to show itself there.
			if time.Since(since[r]) < n.timeouts.gone {
				continue
			}
			if err := n.replace(ctx, r); err != nil && ctx.Err() == nil {
				if _, due := failures.note(string(r.old.ID), time.Now()); due {
					n.log.Warn("a member cannot be replaced yet",
						"member", string(r.old.ID), "by", r.node.String(), "error", err)
				}
			}
		}
	}
}

// findReplacements lists the members at whose address another node of this cluster answers. It is
// empty unless this node leads.
func (n *Node) findReplacements(ctx context.Context) (found []replacement) {
	if route, _ := n.leadership.route(); route.term == nil {
		return nil
	}
	gossiped := n.gossiped()
	for _, server := range n.raft.GetConfiguration().Configuration().Servers {
		if server.ID == raft.ServerID(n.self().NodeID) || gossiped[string(server.ID)].Gossip == "alive" {
			continue
		}
		limited, cancel := context.WithTimeout(ctx, n.timeouts.clocks)
		there, err := n.port.Identify(limited, string(server.Address))
		cancel()
		if err != nil || there.NodeID == peer.NodeID(server.ID) || there.ClusterID != n.clusterID() {
			continue
		}
		// Unless the node advertises the member's address, it only happens to be reached there.
		if there.Address != n.roster.Locate(targetOf(server)) {
			continue
		}
		member, known := n.find(string(there.NodeID))
		if !known || string(member.Address) == interimAddress(server.Address) {
			found = append(found, replacement{server, peer.Target{
				NodeID: there.NodeID, Address: there.Address,
			}})
		}
	}
	return found
}

// replace runs the steps of one replacement that have not been done yet.
func (n *Node) replace(ctx context.Context, r replacement) error {
	ctx, cancel := context.WithTimeout(ctx, adminTimeout)
	defer cancel()
	if current, _ := n.find(string(r.old.ID)); current != r.old {
		return nil // it was removed or has moved since it was found
	}
	audit := n.log.With("part", "audit", "member", string(r.old.ID),
		"by", string(r.node.NodeID), "address", r.node.Address)
	_, added := n.find(string(r.node.NodeID))
	if !added {
		if err := n.checkReplacement(ctx, r.node); err != nil {
			return err
		}
		audit.Info("automatic replacement of a member has begun")
	}
	var err error
	begun := n.checkVacant(raft.ServerAddress(interimAddress(r.old.Address))) != nil
	if r.old.Suffrage == raft.Voter || begun {
		err = n.replaceVoter(ctx, r.old, r.node, added)
	} else if err = n.removeHere(ctx, string(r.old.ID)); err == nil {
		err = n.addNonvoter(ctx, r.node)
	}
	if err == nil {
		audit.Info("a member was replaced automatically")
	}
	return err
}

// checkReplacement returns an error unless the node is empty and can run the machine version.
func (n *Node) checkReplacement(ctx context.Context, node peer.Target) error {
	position, err := n.positionOf(ctx, node)
	if err != nil {
		return err
	}
	if position.stored > 0 {
		return errors.New("the node is not a member, but its data directory is not empty")
	}
	return n.versions.CheckBuild(ctx, n.timeouts.clocks, node)
}

// replaceVoter gives the vote of old to a node. A member at the interim address shows that old had
// a vote, also after it was demoted.
func (n *Node) replaceVoter(
	ctx context.Context, old raft.Server, node peer.Target, added bool,
) error {
	interim := peer.Target{NodeID: node.NodeID, Address: interimAddress(old.Address)}
	if !added {
		// An earlier replacement may have been lost before it was complete.
		for _, server := range n.raft.GetConfiguration().Configuration().Servers {
			if string(server.Address) == interim.Address {
				if err := n.removeHere(ctx, string(server.ID)); err != nil {
					return err
				}
			}
		}
		if err := n.addNonvoter(ctx, interim); err != nil {
			return err
		}
	}
	if err := n.awaitCaughtUp(ctx, interim); err != nil {
		return err
	}
	if err := n.demote(ctx, string(old.ID)); err != nil {
		return err
	}
	if err := n.promote(ctx, interim); err != nil {
		return err
	}
	if err := n.removeHere(ctx, string(old.ID)); err != nil {
		return err
	}
	return n.readdress(ctx, string(node.NodeID), node.Address)
}

// demote takes the vote of a member, if it has one.
func (n *Node) demote(ctx context.Context, nodeID string) error {
	return n.changeMembers(ctx, func(previous uint64) error {
		server, known := n.find(nodeID)
		if !known || server.Suffrage != raft.Voter {
			return nil
		}
		if err := n.checkQuorum(ctx, "demoting node "+nodeID, n.votersExcept(nodeID)); err != nil {
			return err
		}
		return n.changed(n.raft.DemoteVoter(server.ID, previous, configurationTimeout))
	})
}
