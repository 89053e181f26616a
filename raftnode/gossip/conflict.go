package gossip

import (
	"fmt"

	"github.com/hashicorp/memberlist"
)

// conflictPings is how many pings must fail before a member counts as gone. Packets can be lost.
const conflictPings = 3

// claim is a member that uses a node ID.
type claim struct {
	id, address string
	meta        []byte
}

func claimOf(node *memberlist.Node) claim {
	return claim{node.Name, node.Address(), node.Meta} // copied, because memberlist owns node
}

// NotifyConflict is called when two addresses use one name. A node that has moved is still known at
// its old address for a few seconds, and the other members report that address to it. So the
// conflict is real only if both addresses respond.
func (t *table) NotifyConflict(existing, other *memberlist.Node) {
	if _, own := t.formerAddresses.Load(other.Address()); own && other.Name == t.self {
		return // this member may still answer there
	}
	if !t.contested.CompareAndSwap(false, true) {
		return // a check is in progress; memberlist reports a conflict repeatedly
	}
	one, two := claimOf(existing), claimOf(other)
	go func() {
		defer t.contested.Store(false)
		if (one.id == t.self || t.isAlive(one)) && t.isAlive(two) {
			t.reportConflict(one, two)
		}
	}()
}

// isAlive reports whether a member responds with the claim's ID at the claim's address.
func (t *table) isAlive(c claim) bool {
	<-t.listening
	for range conflictPings {
		if t.answers(Member{NodeID: c.id, GossipAddress: c.address}) {
			return true
		}
	}
	return false
}

// reportConflict reports two members that use the same ID.
func (t *table) reportConflict(existing, other claim) {
	err := fmt.Errorf("node id %s is used at %s and at %s: a data directory was copied; "+
		"stop the node that runs on the copy",
		existing.id, existing.address, other.address)
	switch {
	case existing.id != t.self || t.onConflict == nil:
		t.logger.Error("two nodes use one id", "error", err)
	case isWorker(other.meta):
		t.logger.Error("a worker uses this node's id; ignoring it, because a worker cannot be a "+
			"copy of a node", "error", err)
	case t.isOutsideCluster(other):
		t.logger.Error("a node outside of this cluster uses this node's id; give it another "+
			"--node-id or --cluster-name", "address", other.address)
	default:
		meta, _ := decodeMeta(other.meta) // without metadata the peer address is empty
		t.onConflict(err, meta.PeerAddress)
	}
}

// isOutsideCluster reports whether this node belongs to a cluster and the other one does not belong
// to it. Such a node has copied settings, not a copied data directory, and cannot vote here.
func (t *table) isOutsideCluster(other claim) bool {
	own, _ := decodeMeta(t.NodeMeta(maxMetaSize)) // a worker has no cluster ID
	meta, err := decodeMeta(other.meta)
	return err == nil && own.ClusterID != "" && meta.ClusterID != own.ClusterID
}
