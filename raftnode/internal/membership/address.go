package membership

import (
	"net"
	"net/netip"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// Address is this node's peer address. It is safe for concurrent use after Set.
type Address struct{ reached atomic.Pointer[string] }

// Set sets the address at which other nodes should dial this one.
func (a *Address) Set(reached string) { a.reached.Store(&reached) }

// Reached returns the address of Set.
func (a *Address) Reached() string { return *a.reached.Load() }

// Advertised returns the default advertised address: the bound port with the configured host name,
// which is more stable than the IP address that it resolves to.
func Advertised(listen, bound string) string {
	host, _, err := net.SplitHostPort(listen)
	_, port, boundErr := net.SplitHostPort(bound)
	if _, notIP := netip.ParseAddr(host); err != nil || boundErr != nil || host == "" || notIP == nil {
		return bound
	}
	return net.JoinHostPort(host, port)
}

// wantsMove reports whether the configuration should give this node another address.
func wantsMove(own raft.Server, reached string) bool {
	return own.ID != "" && string(own.Address) != reached
}
