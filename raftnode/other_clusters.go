package raftnode

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/coordd/coordd/raftnode/bootstrap"
	"github.com/coordd/coordd/raftnode/internal/syncutil"
	"github.com/coordd/coordd/transport/peer"
	"github.com/hashicorp/raft"
)

// Two clusters of one name grant the same locks. When their nodes meet, one side stops permanently
// if it is clear which one:
//
//   - A cluster that another one was restored or recovered from stops. The successor says so in the
//     peer handshake.
//   - A single node that founded its cluster from nothing stops when it meets a cluster of several
//     members. It is that cluster's founder, started with an empty disk.
//
// Gossip only suggests whom to contact. The decision rests on the authenticated peer port.

const (
	// otherClusterInterval is how often nodes of other clusters are contacted.
	otherClusterInterval = time.Second
	// maxSightings bounds the nodes of other clusters that are remembered.
	maxSightings = 256
)

// handshakeSightings remembers the nodes of other clusters that took part in recent handshakes. The
// members of a cluster keep dialing the address of an absent member, so a node that starts there
// learns of the cluster even without a list to join.
type handshakeSightings struct {
	ttl     time.Duration
	changed chan struct{}

	mu   sync.Mutex
	seen map[bootstrap.Sighting]time.Time
}

func newHandshakeSightings(ttl time.Duration) *handshakeSightings {
	return &handshakeSightings{
		ttl: ttl, changed: make(chan struct{}, 1), seen: make(map[bootstrap.Sighting]time.Time),
	}
}

func (s *handshakeSightings) add(remote peer.Identity) {
	sighting := bootstrap.Sighting{
		NodeID: remote.NodeID, PeerAddress: remote.Address,
		ClusterName: remote.ClusterName, ClusterID: remote.ClusterID,
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	_, known := s.seen[sighting]
	if known || len(s.seen) < maxSightings {
		s.seen[sighting] = time.Now()
	}
	if !known {
		syncutil.Signal(s.changed)
	}
}

func (s *handshakeSightings) list() (recent []bootstrap.Sighting) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for sighting, at := range s.seen {
		if time.Since(at) > s.ttl {
			delete(s.seen, sighting)
		} else {
			recent = append(recent, sighting)
		}
	}
	return recent
}

// metOtherCluster implements peer.Config.OtherCluster.
func (n *Node) metOtherCluster(remote peer.Identity) (replaced bool) {
	n.met.add(remote)
	return slices.Contains(n.machine.Predecessors(), remote.ClusterID)
}

// watchOtherClusters contacts the nodes of other clusters with this name, until ctx ends.
func (n *Node) watchOtherClusters(ctx context.Context) {
	ticker := time.NewTicker(otherClusterInterval)
	defer ticker.Stop()
	for {
		if n.foundedAlone() || len(n.machine.Predecessors()) > 0 {
			n.contactOtherClusters(ctx)
		}
		select {
		case <-ticker.C:
		case <-n.met.changed:
		case <-ctx.Done():
			return
		}
	}
}

// foundedAlone reports whether this node founded its cluster without a restored state, and is its
// only member.
func (n *Node) foundedAlone() bool {
	identity := n.dir.Identity()
	return identity.Founder && identity.Promise != nil && len(identity.Promise.Members) == 1 &&
		len(n.raft.GetConfiguration().Configuration().Servers) == 1 &&
		len(n.machine.Predecessors()) == 0 && n.machine.QuietUntil() == 0
}

// contactOtherClusters asks each known node of another cluster for its members. A node of a
// replaced cluster learns of the replacement in the handshake of that request.
func (n *Node) contactOtherClusters(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, n.timeouts.clocks)
	defer cancel()
	var calls sync.WaitGroup
	defer calls.Wait()
	sightings := n.met.list()
	if n.gossip != nil {
		sightings = append(sightings, n.discoverGossip()...)
	} else {
		calls.Go(func() { n.listed.identifyAll(ctx, n.listedNonMembers()) }) // handshakes fill n.met
	}
	asked := make(map[bootstrap.Sighting]bool)
	for _, seen := range sightings {
		if seen.ClusterID == "" || seen.ClusterID == n.clusterID() || asked[seen] {
			continue
		}
		asked[seen] = true
		calls.Go(func() {
			if n.founding.Load().HasOtherVoters(ctx, seen) && n.foundedAlone() {
				n.retire(fmt.Sprintf("this node bootstrapped cluster %s alone, but cluster %s has the "+
					"same name and several members, among them %s at %s",
					n.clusterID(), seen.ClusterID, seen.NodeID, seen.PeerAddress))
			}
		})
	}
}

// listedNonMembers are the peer addresses in the list to join at which no member is expected.
func (n *Node) listedNonMembers() []string {
	return slices.DeleteFunc(slices.Clone(n.config.Join), func(address string) bool {
		return n.checkVacant(raft.ServerAddress(address)) != nil
	})
}

// retire stops this node and keeps its data directory from starting again.
func (n *Node) retire(reason string) {
	if err := n.dir.SetRetired(reason); err != nil {
		n.log.Error("cannot mark the data directory as retired; do not start a node with it again",
			"error", err)
	}
	n.fatal(errRetired(reason))
}

func errRetired(reason string) error {
	return fmt.Errorf("%s. Two clusters would grant the same locks, so this data directory is "+
		"retired: start the node with an empty one, and it joins the other cluster", reason)
}
