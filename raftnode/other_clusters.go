package raftnode

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/raftnode/bootstrap"
	"github.com/coordd/coordd/raftnode/internal/syncutil"
	"github.com/coordd/coordd/raftnode/store"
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

func (s *handshakeSightings) add(sighting bootstrap.Sighting) {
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
	n.met.add(bootstrap.Sighting{
		NodeID: remote.NodeID, PeerAddress: remote.Address,
		ClusterName: remote.ClusterName, ClusterID: remote.ClusterID,
	})
	return slices.Contains(n.machine.Lineage().Replaced, remote.ClusterID)
}

// describeCluster implements bootstrap.Config.Describe.
func (n *Node) describeCluster() bootstrap.Description {
	route, _ := n.leadership.route()
	return bootstrap.Description{HasLeader: route.known(), Lineage: n.machine.Lineage()}
}

// watchOtherClusters contacts the nodes of other clusters with this name, until ctx ends.
func (n *Node) watchOtherClusters(ctx context.Context) {
	ticker := time.NewTicker(otherClusterInterval)
	defer ticker.Stop()
	var gossipChanged <-chan struct{}
	if n.gossip != nil {
		gossipChanged = n.gossip.Changed()
	}
	for {
		if n.foundedAlone() || len(n.machine.Predecessors()) > 0 {
			n.contactOtherClusters(ctx)
		}
		n.suspension.expire(time.Duration(n.machine.Lineage().QuietMs) * time.Millisecond)
		select {
		case <-ticker.C:
		case <-gossipChanged:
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

// contactOtherClusters asks each known node of another cluster about that cluster. A node of
// a replaced cluster learns of the replacement in the handshake of that request.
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
			if other, ok := n.founding.Load().Inspect(ctx, seen); ok {
				n.met.add(seen) // an open connection has no further handshakes
				n.resolveConflict(seen, other)
			}
		})
	}
}

// resolveConflict suspends this cluster or retires this node, if the other cluster has precedence.
func (n *Node) resolveConflict(seen bootstrap.Sighting, other bootstrap.OtherCluster) {
	own := clusterOrigin{n.clusterID(), n.machine.Lineage()}
	theirs := clusterOrigin{seen.ClusterID, other.Lineage}
	switch {
	case other.HasQuorum && own.yieldsTo(theirs):
		reason := fmt.Sprintf("this cluster is a restored copy, and cluster %s of the same name was "+
			"found running at %s", seen.ClusterID, seen.PeerAddress)
		n.suspension.extend(reason)
		// The other members may be unable to reach that cluster.
		n.broadcast(n.running, surveyTimeout, classSuspend, []byte(reason))
	case other.HasOtherVoters && n.foundedAlone() && !theirs.descendsFrom(own.id):
		n.retire(fmt.Sprintf("this node bootstrapped cluster %s alone, but cluster %s has the "+
			"same name and several members, among them %s at %s",
			own.id, seen.ClusterID, seen.NodeID, seen.PeerAddress))
	}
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
	n.fatal(errRetired(n.config.DataDir, reason))
}

// checkRetired returns the error with which an earlier process retired the data directory.
func (n *Node) checkRetired() error {
	switch identity := n.dir.Identity(); {
	case identity.RolledBack:
		return &store.ForgottenError{Part: n.config.DataDir, Sign: identity.Retired}
	case identity.Retired != "":
		return errRetired(n.config.DataDir, identity.Retired)
	}
	return nil
}

func errRetired(dir, reason string) error {
	return fmt.Errorf("%s. Two clusters would grant the same locks, so this data directory is "+
		"retired. Keep it, because it may have the newest data. If the other cluster is the wrong "+
		"one, stop it and run: coordd unretire %s. To join the other cluster instead, start this "+
		"node with a new data directory", reason, dir)
}
