package gossip

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/memberlist"
)

const (
	// nameInterval is the retry interval for a name that does not resolve.
	nameInterval = time.Second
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

// resolve splits host:port and resolves the host to an IP address, which memberlist requires. It
// prefers IPv4.
func (n *names) resolve(address string) (host string, port int, err error) {
	ips, port, err := n.resolveAll(address)
	if err != nil {
		return "", port, err
	}
	first := max(0, slices.IndexFunc(ips, func(ip net.IP) bool { return ip.To4() != nil }))
	return ips[first].String(), port, nil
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
	lookup := n.lookup
	if lookup == nil {
		lookup = net.LookupIP
	}
	ips, err = lookup(host)
	if _, unknown := errors.AsType[*net.DNSError](err); unknown {
		n.log(host, err)
	}
	return ips, port, err
}

func (n *names) log(host string, err error) {
	if last, ok := n.logged.Load(host); ok && time.Since(last.(time.Time)) < nameLogInterval {
		return
	}
	n.logged.Store(host, time.Now())
	n.logger.Warn("a name does not resolve yet; retrying", "name", host, "error", err)
}

// ownAddress returns the address to advertise until the configured name resolves.
func ownAddress(bound string) string {
	if ip := net.ParseIP(bound); ip != nil && !ip.IsUnspecified() {
		return bound
	}
	addresses, _ := net.InterfaceAddrs() // on error, fall back to loopback
	for _, address := range addresses {
		network, ok := address.(*net.IPNet)
		if ok && network.IP.To4() != nil && network.IP.IsGlobalUnicast() {
			return network.IP.String()
		}
	}
	return "127.0.0.1"
}

// awaitName waits until the advertised name resolves. If the result differs from the address that
// was advertised, the member leaves and rejoins, because memberlist cannot change an address.
func (g *Gossip) awaitName(ctx context.Context, config Config, settings memberlist.Config) {
	left := false
	for ; ctx.Err() == nil; sleep(ctx, nameInterval) {
		host, port, err := g.names.resolve(config.AdvertiseAddress)
		if err != nil {
			continue
		}
		if !left && g.Address() == net.JoinHostPort(host, strconv.Itoa(port)) {
			return
		}
		if !left {
			g.replacing.Lock()
			defer g.replacing.Unlock()
			_ = g.list().Leave(tellTimeout) // peers accept a new address immediately after a leave
			_ = g.list().Shutdown()
			left = true
		}
		settings.AdvertiseAddr, settings.AdvertisePort = host, port
		list, err := create(settings, config.MaxConnections)
		if err == nil {
			g.current.Store(list)
			return
		}
		g.names.logger.Warn("cannot restart gossip at the advertised address", "error", err)
	}
}

// sleep waits for d or until ctx is done.
func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
