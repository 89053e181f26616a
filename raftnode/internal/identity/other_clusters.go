package identity

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/raftnode/internal/bootstrap"
	"github.com/coordd/coordd/transport/peer"
	"github.com/hashicorp/raft"
)

// Two clusters of one name grant the same locks. When their nodes meet, one side stops if it is
// clear which one:
//
//   - A cluster that an operator has declared replaced retires. Its successor says so in the peer
//     handshake.
//   - Otherwise a restored cluster is suspended while its original has a quorum, and so is one of
//     two clusters that were restored from the same original.
//   - A single node that founded its cluster from nothing retires when it meets a cluster of
//     several members that is not its copy. It is that cluster's founder with an empty disk.
//
// Gossip only suggests whom to contact. The decision rests on the authenticated peer port.

// otherClusterInterval is how often nodes of other clusters are contacted.
const otherClusterInterval = time.Second

// Met implements peer.Config.OtherCluster.
func (c *Cluster) Met(remote peer.Identity) (replaced bool) {
	c.met.add(bootstrap.Sighting{
		NodeID: remote.NodeID, PeerAddress: remote.Address,
		ClusterName: remote.ClusterName, ClusterID: remote.ClusterID,
	})
	return slices.Contains(c.config.Machine.Lineage().Replaced, remote.ClusterID)
}

// describeCluster implements bootstrap.Config.Describe.
func (c *Cluster) describeCluster() bootstrap.Description {
	return bootstrap.Description{HasLeader: c.config.HasLeader(), Lineage: c.config.Machine.Lineage()}
}

// WatchOthers contacts the nodes of other clusters with this name, until ctx ends.
func (c *Cluster) WatchOthers(ctx context.Context) {
	ticker := time.NewTicker(otherClusterInterval)
	defer ticker.Stop()
	var gossipChanged <-chan struct{}
	if c.gossip != nil {
		gossipChanged = c.gossip.Changed()
	}
	for {
		if c.foundedAlone() || len(c.config.Machine.Predecessors()) > 0 {
			c.contactOtherClusters(ctx)
		}
		c.suspension.expire(time.Duration(c.config.Machine.Lineage().QuietMs) * time.Millisecond)
		select {
		case <-ticker.C:
		case <-gossipChanged:
		case <-c.met.changed:
		case <-ctx.Done():
			return
		}
	}
}

// foundedAlone reports whether this node founded its cluster without a restored state, and is its
// only member.
func (c *Cluster) foundedAlone() bool {
	identity := c.config.Dir.Identity()
	// Release 0.2 recorded no predecessors, so only the quiet period shows its restores.
	startedEmpty := identity.StartedEmpty ||
		len(c.config.Machine.Predecessors()) == 0 && c.config.Machine.QuietUntil() == 0
	return identity.Founder && identity.Promise != nil && len(identity.Promise.Members) == 1 &&
		len(c.config.Servers()) == 1 && startedEmpty
}

// contactOtherClusters asks each known node of another cluster about that cluster. A node of
// a replaced cluster learns of the replacement in the handshake of that request.
func (c *Cluster) contactOtherClusters(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, c.config.RequestTimeout)
	defer cancel()
	var calls sync.WaitGroup
	defer calls.Wait()
	sightings := c.met.list()
	if c.gossip != nil {
		sightings = append(sightings, c.discoverGossip()...)
	} else {
		calls.Go(func() { c.listed.identifyAll(ctx, c.listedNonMembers()) }) // handshakes fill c.met
	}
	asked := make(map[bootstrap.Sighting]bool)
	for _, seen := range sightings {
		if seen.ClusterID == "" || seen.ClusterID == c.ID() || asked[seen] {
			continue
		}
		asked[seen] = true
		calls.Go(func() {
			if other, ok := c.founding.Load().Inspect(ctx, seen); ok {
				c.met.add(seen) // an open connection has no further handshakes
				c.resolveConflict(seen, other)
			}
		})
	}
}

// resolveConflict suspends this cluster or retires this node, if the other cluster has precedence.
func (c *Cluster) resolveConflict(seen bootstrap.Sighting, other bootstrap.OtherCluster) {
	own := clusterOrigin{c.ID(), c.config.Machine.Lineage()}
	switch resolve(own, c.foundedAlone(), seen.ClusterID, other) {
	case suspend:
		reason := fmt.Sprintf("this cluster is a restored copy, and cluster %s of the same name was "+
			"found running at %s", seen.ClusterID, seen.PeerAddress)
		c.suspension.extend(reason)
		// The other members may be unable to reach that cluster.
		c.config.SuspendMembers(reason)
	case retire:
		c.Retire(fmt.Sprintf("this node bootstrapped cluster %s alone, but cluster %s has the "+
			"same name and several members, among them %s at %s",
			own.id, seen.ClusterID, seen.NodeID, seen.PeerAddress))
	}
}

// outcome is what a node does when it meets another cluster with its name.
type outcome uint8

const (
	carryOn outcome = iota
	suspend
	retire
)

// resolve implements the last two rules at the top of this file.
func resolve(
	own clusterOrigin, foundedAlone bool, otherID string, other bootstrap.OtherCluster,
) outcome {
	switch theirs := (clusterOrigin{otherID, other.Lineage}); {
	case other.HasQuorum && own.yieldsTo(theirs):
		return suspend
	case other.HasOtherVoters && foundedAlone && !theirs.descendsFrom(own.id):
		return retire
	}
	return carryOn
}

// clusterOrigin is a cluster's ID with its lineage.
type clusterOrigin struct {
	id string
	fsm.Lineage
}

func (c clusterOrigin) descendsFrom(id string) bool { return slices.Contains(c.Predecessors, id) }

// isReplacement reports whether the restore that created the cluster declared a replacement.
func (c clusterOrigin) isReplacement() bool {
	return len(c.Predecessors) > 0 && slices.Contains(c.Replaced, c.Predecessors[0])
}

// yieldsTo reports whether c must grant nothing while other runs. It is never true in both
// directions.
func (c clusterOrigin) yieldsTo(other clusterOrigin) bool {
	switch {
	case c.descendsFrom(other.id):
		return !slices.Contains(c.Replaced, other.id)
	case other.descendsFrom(c.id) || !slices.ContainsFunc(c.Predecessors, other.descendsFrom):
		return false
	case c.isReplacement() != other.isReplacement():
		return other.isReplacement()
	}
	return cmp.Or(cmp.Compare(c.RestoredUnixMs, other.RestoredUnixMs), cmp.Compare(c.id, other.id)) > 0
}

// listedNonMembers are the peer addresses in the list to join at which no member is expected.
func (c *Cluster) listedNonMembers() []string {
	return slices.DeleteFunc(slices.Clone(c.config.Join), func(address string) bool {
		return slices.ContainsFunc(c.config.Servers(), func(server raft.Server) bool {
			return string(server.Address) == address
		})
	})
}
