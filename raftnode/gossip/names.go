package gossip

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/memberlist"

	"github.com/coordd/coordd/internal/dial"
	"github.com/coordd/coordd/internal/syncutil"
)

const (
	// nameInterval is how often the advertised name is resolved.
	nameInterval = 2 * time.Second
	// moveAnnouncements is how often a new address is announced, once per nameInterval. A node that
	// did not accept the leave refuses the address until the member has been dead for reclaimAfter.
	moveAnnouncements = 4
	// nameLogInterval is the minimum time between two log messages about one name.
	nameLogInterval = time.Minute
)

// names resolves host names and logs those that do not resolve. Such a name may belong to a machine
// that has not started yet.
type names struct {
	lookup func(host string) ([]net.IP, error)
	logger hclog.Logger
	logged sync.Map // when a name was last logged
}

// newNames returns a resolver whose lookups end with ctx.
func newNames(ctx context.Context, config Config) *names {
	n := &names{lookup: config.lookup, logger: config.Logger}
	if n.lookup == nil {
		dial.Default.Prefetch(config.Seeds...)
		n.lookup = func(host string) (ips []net.IP, err error) {
			addresses, err := dial.Default.LookupHost(ctx, host)
			for _, address := range addresses {
				address, _, _ = strings.Cut(address, "%") // memberlist has no zones
				ips = append(ips, net.ParseIP(address))
			}
			return ips, err
		}
	}
	return n
}

// isName reports whether the host of host:port is a name.
func isName(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	return host != "" && net.ParseIP(host) == nil
}

// resolve splits host:port and resolves the host to an IP address, which memberlist requires. It
// prefers IPv4.
func (n *names) resolve(address string) (host string, port int, err error) {
	ips, port, err := n.resolveAll(address)
	if err != nil {
		return "", port, err
	}
	return preferIPv4(ips), port, nil
}

func preferIPv4(ips []net.IP) string {
	return ips[max(0, slices.IndexFunc(ips, func(ip net.IP) bool { return ip.To4() != nil }))].String()
}

// resolveAll splits host:port and returns all addresses of the host, at least one.
func (n *names) resolveAll(address string) (ips []net.IP, port int, err error) {
	host, text, err := net.SplitHostPort(address)
	if err != nil {
		return nil, 0, err
	}
	if port, err = strconv.Atoi(text); err != nil || port < 0 || port > 65535 {
		return nil, 0, fmt.Errorf("%q is not a port", text)
	}
	if host == "" {
		return []net.IP{net.IPv4zero}, port, nil
	}
	ips, err = n.lookup(host)
	if _, unknown := errors.AsType[*net.DNSError](err); unknown && !errors.Is(err, context.Canceled) {
		n.log(host, err)
	}
	return ips, port, err
}

func (n *names) log(host string, err error) {
	last, again := n.logged.Load(host)
	if again && time.Since(last.(time.Time)) < nameLogInterval {
		return
	}
	n.logged.Store(host, time.Now())
	log := n.logger.Info
	if again {
		log = n.logger.Warn
	}
	log("a name does not resolve yet; retrying", "name", host, "error", err)
}

// followName keeps the advertised address at what the advertised name resolves to, until ctx ends.
// At the start, the name may be missing or still point to the node's previous machine.
func (g *Gossip) followName(ctx context.Context, config Config, settings memberlist.Config) {
	restart, announcements := false, 0
	for syncutil.Sleep(ctx, nameInterval); ctx.Err() == nil; syncutil.Sleep(ctx, nameInterval) {
		ips, _, _ := g.names.advertised(config, settings.BindAddr) // resolveAll logs a failure
		if len(ips) > 0 && !slices.ContainsFunc(ips, net.ParseIP(settings.AdvertiseAddr).Equal) {
			settings.AdvertiseAddr, restart = preferIPv4(ips), true
		}
		if restart {
			if err := g.restart(ctx, settings, config.MaxConnections); err != nil {
				g.names.logger.Warn("cannot restart gossip at the advertised address", "error", err)
				continue
			}
			restart, announcements = false, moveAnnouncements
		}
		if announcements > 0 {
			announcements--
			g.announce()
		}
	}
}

// announce exchanges the lists of members with each other node.
func (g *Gossip) announce() {
	var joins sync.WaitGroup
	for _, member := range g.others() {
		joins.Go(func() { _, _ = g.Join([]string{member.GossipAddress}) })
	}
	joins.Wait()
}

// restart replaces the running member, because memberlist cannot change its address.
func (g *Gossip) restart(ctx context.Context, settings memberlist.Config, connections int) error {
	g.lifecycle.Lock()
	defer g.lifecycle.Unlock()
	if ctx.Err() != nil {
		return nil
	}
	g.names.logger.Info("the advertised name has a new address", "address", settings.AdvertiseAddr)
	g.table.formerAddresses.Store(g.Address(), true)
	_ = g.leaveLocked(tellTimeout) // peers accept a new address immediately after a leave
	_ = g.list().Shutdown()
	list, err := create(settings, connections)
	if g.down = err != nil; !g.down {
		g.use(list)
	}
	return err
}
