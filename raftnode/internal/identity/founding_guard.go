package identity

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/coordd/coordd/internal/syncutil"
	"github.com/coordd/coordd/raftnode/internal/bootstrap"
	"github.com/coordd/coordd/transport/peer"
)

// A silent address in the list to join may be that of a member, so a node neither founds a cluster
// nor agrees to one unless every address has answered in the latest round.

// discoverGuarded is what the founding decides on. It hides the other empty nodes while this one
// must not found a cluster.
func (c *Cluster) discoverGuarded() []bootstrap.Sighting {
	// The order matters: what the answers of a round have shown is discovered before its result.
	discover := c.discover
	if c.config.BootstrapExpect > 0 && !c.allListedAnswer() {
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
		syncutil.Sleep(ctx, discoverInterval/10)
	}
}

// watchListed contacts every address in the list to join, again and again until ctx ends. With
// Config.Voters, rounds count only after SightingTimeout, because the address may be that of a load
// balancer, which shows one node per connection.
func (c *Cluster) watchListed(ctx context.Context) {
	for start := time.Now(); ctx.Err() == nil; syncutil.Sleep(ctx, discoverInterval) {
		silent := c.findSilent(ctx)
		if len(silent) > 0 || c.config.Voters == 0 || time.Since(start) >= c.config.SightingTimeout {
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
	for _, entry := range c.config.Join {
		calls.Go(func() {
			found := c.findSilentOf(ctx, entry)
			mu.Lock()
			defer mu.Unlock()
			silent = append(silent, found...)
		})
	}
	calls.Wait()
	slices.Sort(silent)
	return silent
}

// findSilentOf is findSilent for one entry of the list.
func (c *Cluster) findSilentOf(ctx context.Context, entry string) (silent []string) {
	addresses := c.resolveListed(ctx, entry)
	if len(addresses) == 0 {
		return []string{entry}
	}
	if !slices.Contains(addresses, entry) { // the entry is a name
		addresses = c.withoutOwnLoopback(ctx, entry, addresses)
	}
	answered := make([]bool, len(addresses))
	var calls sync.WaitGroup
	for i, address := range addresses {
		calls.Go(func() { answered[i] = c.answers(ctx, address) })
	}
	calls.Wait()
	// A fixed member may listen in only one of the IP families of its name, as with localhost.
	if c.config.Voters == 0 && oneFamilyAnswers(addresses, answered) {
		return nil
	}
	for i, address := range addresses {
		if answered[i] {
			continue
		}
		if address != entry {
			address += " (" + entry + ")"
		}
		silent = append(silent, address)
	}
	return silent
}

// oneFamilyAnswers reports whether all IPv4 addresses or all IPv6 addresses have answered.
func oneFamilyAnswers(addresses []string, answered []bool) bool {
	complete := map[bool]bool{} // by whether the family is IPv6
	for i, address := range addresses {
		isIPv6 := strings.HasPrefix(address, "[")
		soFar, seen := complete[isIPv6]
		complete[isIPv6] = answered[i] && (soFar || !seen)
	}
	return complete[false] || complete[true]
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

// withoutOwnLoopback removes the addresses of a name that stand for this node although it may not
// listen there: those on loopback with its own port. Debian maps a machine's name to 127.0.1.1. A
// node that is itself on loopback keeps them, because other members can be there.
func (c *Cluster) withoutOwnLoopback(ctx context.Context, entry string, all []string) []string {
	own := c.config.Self().Address
	if c.gossip != nil {
		own = c.gossip.Address()
	}
	_, ownPort, _ := net.SplitHostPort(own)
	others := slices.DeleteFunc(slices.Clone(all), func(address string) bool {
		return isLoopback(address) && strings.HasSuffix(address, ":"+ownPort)
	})
	if len(others) == len(all) || entry == own {
		return others
	}
	for _, address := range c.resolveListed(ctx, own) {
		if !isLoopback(address) {
			return others
		}
	}
	return all
}

func isLoopback(address string) bool {
	parsed, err := netip.ParseAddrPort(address)
	return err == nil && parsed.Addr().IsLoopback()
}

// answers reports whether a node answers at an address of the list to join.
func (c *Cluster) answers(ctx context.Context, address string) bool {
	if c.gossip == nil {
		if address == c.config.Self().Address {
			return true
		}
		there, err := c.listed.Identify(ctx, address)
		if refusal, refused := peer.AsRefusal(err); refused {
			return refusal.Code == peer.RefusedDuplicateID // it is this node
		}
		// Static discovery asks at its own pace, and the decision rests on what that has seen.
		return err == nil && slices.ContainsFunc(c.discover(), func(seen bootstrap.Sighting) bool {
			return seen.NodeID == there.NodeID && seen.ClusterID == there.ClusterID
		})
	}
	if address == c.gossip.Address() { // behind NAT, a node may not reach its own address
		return true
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
