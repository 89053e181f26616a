package identity

import (
	"context"
	"slices"
	"sync"

	"github.com/coordd/coordd/internal/syncutil"
	"github.com/coordd/coordd/raftnode/gossip"
	"github.com/coordd/coordd/raftnode/internal/bootstrap"
	"github.com/coordd/coordd/transport/peer"
)

// Attach is called once, when the peer port listens and gossip, which may be nil, has started. From
// then on the node answers other founders. ctx ends when the node stops.
func (c *Cluster) Attach(ctx context.Context, port *peer.Port, members *gossip.Gossip) error {
	c.gossip, c.listed = members, newListedPeers(port, c.config.Network, c.config.BootstrapLogger)
	config := bootstrap.Config{
		Self: c.config.Self(), Expect: c.config.BootstrapExpect, Notes: c.config.Dir, Caller: port,
		Configuration: c.knownMembers, Describe: c.describeCluster, Restored: c.seeded,
		Logger: c.config.BootstrapLogger,
	}
	listed := func() []bootstrap.Sighting { return nil }
	switch {
	case c.gossip != nil:
		listed, config.Changed = c.discoverGossip, c.gossip.Changed()
		c.lookAround = c.joinListed
	case c.ID() == "":
		static := bootstrap.NewStatic(loggingPeers{c.listed}, c.config.Self().Address, c.config.Join)
		listed, config.Changed = static.Seen, static.Changed()
		c.lookAround = static.AwaitFirst
		c.config.Tasks.Go(func() { c.runStatic(ctx, static) })
	}
	config.Discover = func() []bootstrap.Sighting { return append(listed(), c.met.list()...) }
	c.discover = config.Discover
	if c.seeded {
		config.Expect, config.Discover = 1, foundedOnly(config.Discover)
	} else {
		config.Discover = c.discoverGuarded
	}
	founding, err := bootstrap.New(config)
	if err != nil {
		return err
	}
	c.founding.Store(founding)
	return nil
}

// discoverGossip is what gossip shows, for founding. It triggers, it never decides.
func (c *Cluster) discoverGossip() []bootstrap.Sighting {
	var sightings []bootstrap.Sighting
	for _, member := range c.gossip.Members() {
		if member.Alive() {
			sightings = append(sightings, sightingOf(member))
		}
	}
	return sightings
}

func sightingOf(member gossip.Member) bootstrap.Sighting {
	return bootstrap.Sighting{
		NodeID: peer.NodeID(member.NodeID), PeerAddress: member.Meta.PeerAddress,
		ClusterName: member.Meta.ClusterName, ClusterID: member.Meta.ClusterID,
	}
}

// joinListed contacts the gossip addresses in the list to join.
func (c *Cluster) joinListed() {
	var calls sync.WaitGroup
	for _, address := range c.config.Join {
		calls.Go(func() { _, _ = c.gossip.Join([]string{address}) }) // watchListed reports silence
	}
	calls.Wait()
}

// awaitDiscovery returns when gossip shows another node of this cluster, or when each address in
// the list to join was contacted.
func (c *Cluster) awaitDiscovery(ctx context.Context) {
	if c.gossip == nil {
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() { // it ends when gossip closes
		defer cancel()
		c.joinListed()
	}()
	isOther := func(seen bootstrap.Sighting) bool {
		return seen.ClusterID == c.ID() && seen.NodeID != c.config.Self().NodeID
	}
	for ctx.Err() == nil && !slices.ContainsFunc(c.discoverGossip(), isOther) {
		syncutil.Sleep(ctx, discoverInterval/10)
	}
}

// visibleClusters returns the sorted IDs of the clusters with this node's cluster name.
func (c *Cluster) visibleClusters() (ids []string) {
	for _, seen := range c.discover() {
		if seen.ClusterName == c.config.ClusterName && seen.ClusterID != "" {
			ids = append(ids, seen.ClusterID)
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// runStatic asks the configured addresses for as long as this node is no member of a cluster.
func (c *Cluster) runStatic(ctx context.Context, static *bootstrap.Static) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		defer cancel()
		for c.awaitsAddition() && ctx.Err() == nil {
			syncutil.Sleep(ctx, discoverInterval)
		}
	}()
	static.Run(ctx)
}

// foundedOnly leaves nodes without a cluster out: they join the one that this node founds.
func foundedOnly(discover func() []bootstrap.Sighting) func() []bootstrap.Sighting {
	return func() []bootstrap.Sighting {
		return slices.DeleteFunc(discover(), func(seen bootstrap.Sighting) bool {
			return seen.ClusterID == ""
		})
	}
}

// Advertised returns the nodes in gossip, or else those that answer in the list to join, with the
// peer addresses that they advertise.
func (c *Cluster) Advertised(ctx context.Context) (seen []peer.Target) {
	if c.gossip != nil {
		for _, member := range c.discoverGossip() {
			seen = append(seen, peer.Target{NodeID: member.NodeID, Address: member.PeerAddress})
		}
		return seen
	}
	ctx, cancel := context.WithTimeout(ctx, c.config.RequestTimeout)
	defer cancel()
	return c.listed.identifyAll(ctx, c.config.Join)
}
