package resources

// Connections are the connection limits of one node's ports.
type Connections struct{ Redis, HTTP, Peer, Gossip int }

// defaults are the limits of a node that has enough descriptors.
var defaults = Connections{Redis: 10_000, HTTP: 512, Peer: 512, Gossip: 128}

// ConnectionsWithin divides a node's fraction of the file descriptors among its ports, so that
// the node can still open its files when every port is full. 0 descriptors means no limit.
func ConnectionsWithin(descriptors int, fraction float64) Connections {
	if descriptors == 0 {
		return defaults
	}
	share := int(float64(descriptors) * fraction)
	// Every 8 MiB segment of the log stays open. Snapshots, listeners, outgoing gossip and the
	// connections that are being rejected need descriptors too.
	files := min(max(share/5, 96), 2048)
	limits := Connections{
		HTTP:   min(max(share/8, 8), defaults.HTTP),
		Peer:   min(max(share/8, 32), defaults.Peer),
		Gossip: min(max(share/32, 8), defaults.Gossip),
	}
	limits.Redis = min(max(share-files-limits.HTTP-limits.Peer-limits.Gossip, 8), defaults.Redis)
	return limits
}

// Reduced reports whether a port has less than its default limit.
func (c Connections) Reduced() bool { return c != defaults }
