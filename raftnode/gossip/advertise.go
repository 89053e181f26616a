package gossip

import (
	"net"
	"slices"
	"strings"
)

// advertised returns the addresses that this member may advertise. There may be none yet.
//
// Debian and Ubuntu map a machine's own name to 127.0.1.1. A member that advertised this address
// would make every other member probe itself. So unless the member listens only on loopback, the
// loopback addresses of a name are replaced by the addresses from which it reaches its seeds.
func (n *names) advertised(config Config, bound string) (ips []net.IP, port int, err error) {
	ips, port, err = n.resolveAll(config.AdvertiseAddress)
	boundIP := net.ParseIP(bound)
	if err != nil || !isMachineName(config.AdvertiseAddress) || boundIP.IsLoopback() {
		return ips, port, err
	}
	if ips = slices.DeleteFunc(slices.Clone(ips), net.IP.IsLoopback); len(ips) > 0 {
		return ips, port, nil
	}
	if !boundIP.IsUnspecified() {
		return []net.IP{boundIP}, port, nil
	}
	source := config.source
	if source == nil {
		source = routeSource
	}
	for _, seed := range config.Seeds {
		targets, _, _ := n.resolveAll(seed) // resolveAll logs a failure
		for _, target := range targets {
			if ip := source(target); ip.IsGlobalUnicast() {
				ips = append(ips, ip)
			}
		}
	}
	return ips, port, nil
}

// isMachineName reports whether the host of host:port is a name that other machines can use.
func isMachineName(address string) bool {
	host, _, _ := net.SplitHostPort(strings.ToLower(address))
	return isName(address) && !strings.HasSuffix("."+strings.TrimSuffix(host, "."), ".localhost")
}

// routeSource returns the local address of the route to an address, or nil if there is no route.
// It sends no packet.
func routeSource(to net.IP) net.IP {
	conn, err := net.DialUDP("udp", nil, &net.UDPAddr{IP: to, Port: 1})
	if err != nil {
		return nil
	}
	defer func() { _ = conn.Close() }()
	return conn.LocalAddr().(*net.UDPAddr).IP
}

// ownAddress returns the address to advertise while no better address is known.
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
