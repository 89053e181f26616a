package resources

// Connections are the limits of one node's ports.
type Connections struct{ Redis, HTTP, Peer, Gossip int }

// usual are the limits of a node that has enough descriptors.
var usual = Connections{Redis: 10_000, HTTP: 512, Peer: 512, Gossip: 128}

// ConnectionsWithin divides a number of file descriptors among so many nodes and their ports, so
// that a node can still open its files when every port is full. 0 descriptors means no limit.
func ConnectionsWithin(descriptors, nodes int) Connections {
	if descriptors == 0 {
		return usual
	}
	share := descriptors / nodes
	// Every 8 MiB segment of the log stays open. Snapshots, listeners, outgoing gossip and the
	// clients that are being turned away need descriptors too.
	files := min(max(share/5, 96), 2048)
	limits := Connections{
		HTTP:   min(max(share/8, 8), usual.HTTP),
		Peer:   min(max(share/8, 32), usual.Peer),
		Gossip: min(max(share/32, 8), usual.Gossip),
	}
	limits.Redis = min(max(share-files-limits.HTTP-limits.Peer-limits.Gossip, 8), usual.Redis)
	return limits
}

// Reduced reports whether a port has less than its usual limit.
func (c Connections) Reduced() bool { return c != usual }
