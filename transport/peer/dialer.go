package peer

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// lookupWait is how long a dial waits for the name server if it has an address to fall back on. It
// is a small part of an election timeout.
const lookupWait = 50 * time.Millisecond

// dialer dials host names, and falls back to the last address that worked while the name server
// fails or is slow. That is safe, because the handshake checks which node answers.
type dialer struct {
	network Network
	// lookup is nil on a network that has its own names.
	lookup        func(ctx context.Context, host string) ([]string, error)
	lookupTimeout time.Duration
	worked        sync.Map // from name:port to netip.AddrPort
}

func newDialer(network Network, lookupTimeout time.Duration) *dialer {
	d := &dialer{network: network, lookupTimeout: lookupTimeout}
	if _, tcp := network.(TCP); tcp {
		d.lookup = net.DefaultResolver.LookupHost
	}
	return d
}

// remember records where a handshake for the address has succeeded.
func (d *dialer) remember(address string, remote net.Addr) {
	if ip, err := netip.ParseAddrPort(remote.String()); err == nil && d.lookup != nil &&
		ip.String() != address {
		d.worked.Store(address, ip)
	}
}

func (d *dialer) dial(ctx context.Context, address string) (net.Conn, error) {
	value, _ := d.worked.Load(address)
	last, known := value.(netip.AddrPort)
	if !known {
		return d.network.Dial(ctx, address)
	}
	// The lookup may outlast the dial, so that a slow name server still corrects the next one.
	result := make(chan []string, 1)
	go func() { result <- d.resolve(context.WithoutCancel(ctx), address, last) }()
	select {
	case ips := <-result:
		if len(ips) > 1 || len(ips) == 1 && ips[0] != last.Addr().String() {
			return d.network.Dial(ctx, address)
		}
	case <-time.After(lookupWait):
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	return d.network.Dial(ctx, last.String())
}

// resolve returns the IP addresses of a name, or none on an error. It forgets last if the name has
// moved elsewhere.
func (d *dialer) resolve(ctx context.Context, address string, last netip.AddrPort) []string {
	ctx, cancel := context.WithTimeout(ctx, d.lookupTimeout)
	defer cancel()
	host, _, _ := net.SplitHostPort(address) // it has been dialed before
	ips, err := d.lookup(ctx, host)
	if err == nil && !slices.Contains(ips, last.Addr().String()) {
		d.worked.CompareAndDelete(address, last)
	}
	return ips
}
