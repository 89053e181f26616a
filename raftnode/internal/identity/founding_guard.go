package identity

import (
	"context"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/coordd/coordd/internal/syncutil"
	"github.com/coordd/coordd/raftnode/internal/bootstrap"
	"github.com/coordd/coordd/transport/peer"
)

// With Config.Voters, every instance may found a cluster, and a platform starts empty ones at any
// time. A silent address in the list to join may be that of a member, so a node neither founds a
// cluster nor agrees to one unless every address has answered in the latest round.

// foundingQuiet is how long a cluster that is founded with Config.Voters grants nothing. It may
// follow a lost one, whose clients still hold their locks.
const foundingQuiet = time.Minute

// discoverGuarded is what the founding decides on. It hides the other empty nodes while this one
// must not found a cluster.
func (c *Cluster) discoverGuarded() []bootstrap.Sighting {
	// The order matters: what the answers of a round have shown is discovered before its result.
	discover := c.discover
	if c.config.Voters > 0 && !c.allListedAnswer() {
		discover = foundedOnly(discover)
	}
	return append(discover(), c.goneMembers()...)
}

func (c *Cluster) allListedAnswer() bool {
	silent := c.silent.Load()
	return silent != nil && len(*silent) == 0
}

// goneMembers lists the members of clusters that gossip has shown, and shows as dead or left now,
// while this node may found a cluster. They may have come and gone between two decisions.
func (c *Cluster) goneMembers() (gone []bootstrap.Sighting) {
	if c.gossip == nil || c.joins.Load() || c.ID() != "" {
		return nil
	}
	for _, member := range c.gossip.Members() {
		if !member.Alive() && member.Meta.ClusterID != "" {
			gone = append(gone, sightingOf(member))
		}
	}
	return gone
}

// awaitListed returns when every address in the list to join answers, or when that does not matter
// because this node has seen a cluster or has agreed to one.
func (c *Cluster) awaitListed(ctx context.Context) {
	founded := foundedOnly(c.discoverGuarded)
	for ctx.Err() == nil && !c.allListedAnswer() && len(founded()) == 0 &&
		c.config.Dir.Identity().Promise == nil {
		syncutil.Sleep(ctx, discoverInterval)
	}
}

// watchListed contacts every address in the list to join, again and again until ctx ends. Rounds
// count only after SightingTimeout, because a load balancer shows one node per connection.
func (c *Cluster) watchListed(ctx context.Context) {
	for start := time.Now(); ctx.Err() == nil; syncutil.Sleep(ctx, discoverInterval) {
		silent := c.findSilent(ctx)
		if len(silent) > 0 || time.Since(start) >= c.config.SightingTimeout {
			c.silent.Store(&silent)
		}
	}
}

// findSilent returns the sorted addresses that do not answer, and the names that do not resolve.
func (c *Cluster) findSilent(ctx context.Context) (silent []string) {
	ctx, cancel := context.WithTimeout(ctx, c.config.RequestTimeout)
	defer cancel()
	var mu sync.Mutex
	var calls sync.WaitGroup
	note := func(address string) {
		mu.Lock()
		defer mu.Unlock()
		silent = append(silent, address)
	}
	for _, entry := range c.config.Join {
		calls.Go(func() {
			addresses := c.resolveListed(ctx, entry)
			if len(addresses) == 0 {
				note(entry)
			}
			for _, address := range addresses {
				calls.Go(func() {
					if !c.answers(ctx, address) {
						note(address)
					}
				})
			}
		})
	}
	calls.Wait()
	slices.Sort(silent)
	return silent
}

func (c *Cluster) resolveListed(ctx context.Context, entry string) (addresses []string) {
	host, port, err := net.SplitHostPort(entry)
	if err != nil || c.listed.lookup == nil {
		return []string{entry}
	}
	ips, _ := c.listed.lookup(ctx, host)
	for _, ip := range ips {
		addresses = append(addresses, net.JoinHostPort(ip, port))
	}
	return addresses
}

// answers reports whether a node answers at an address of the list to join.
func (c *Cluster) answers(ctx context.Context, address string) bool {
	if c.gossip == nil {
		there, err := c.listed.Identify(ctx, address)
		if refusal, refused := peer.AsRefusal(err); refused {
			return refusal.Code == peer.RefusedDuplicateID // it is this node
		}
		// Static discovery asks at its own pace, and the decision rests on what that has seen.
		return err == nil && slices.ContainsFunc(c.discover(), func(seen bootstrap.Sighting) bool {
			return seen.NodeID == there.NodeID && seen.ClusterID == there.ClusterID
		})
	}
	joined := make(chan error, 1)
	go func() { // it ends when gossip closes
		_, err := c.gossip.Join([]string{address})
		joined <- err
	}()
	select {
	case err := <-joined:
		return err == nil
	case <-ctx.Done():
		return false
	}
}
