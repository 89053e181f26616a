package network

import (
	"maps"
	"slices"

	"github.com/coordd/coordd/internal/freeport"
)

var _ Network = (*Net)(nil)

// AddNode implements Network: the node listens on loopback and tells others the addresses of two doors.
func (n *Net) AddNode(name string, processes func() map[int]string) (Addresses, error) {
	var addresses Addresses
	if err := find(&addresses.Redis, &addresses.HTTP); err != nil {
		return Addresses{}, err
	}
	return addresses, n.openForNodes(name, processes, &addresses)
}

// find finds free addresses.
func find(addresses ...*string) error {
	for _, one := range addresses {
		var err error
		if *one, err = freeport.Address(); err != nil {
			return err
		}
	}
	return nil
}

// openForNodes opens the listeners through which other nodes reach one.
func (n *Net) openForNodes(
	name string, processes func() map[int]string, addresses *Addresses,
) error {
	err := find(&addresses.Peer, &addresses.Gossip,
		&addresses.PeerAdvertise, &addresses.GossipAdvertise)
	if err != nil {
		return err
	}
	owner := ByOwner(processes)
	if err := n.Listen(Peer, name, addresses.PeerAdvertise, addresses.Peer, owner); err != nil {
		return err
	}
	if err := n.ListenGossip(name, addresses.GossipAdvertise, addresses.Gossip, owner, n.senderOf); err != nil {
		return err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.gossips[addresses.Gossip] = name
	return nil
}

// MoveNode implements Network.
func (n *Net) MoveNode(name string, processes func() map[int]string) (Addresses, error) {
	var left []*door
	n.mu.Lock()
	n.doors[name] = slices.DeleteFunc(n.doors[name], func(d *door) bool {
		if d.plane == Client {
			return false
		}
		left = append(left, d)
		return true
	})
	maps.DeleteFunc(n.gossips, func(_, of string) bool { return of == name })
	n.mu.Unlock()
	for _, d := range left {
		d.close()
	}
	var addresses Addresses
	err := n.openForNodes(name, processes, &addresses)
	n.Down(name) // until it is started
	return addresses, err
}

// senderOf names the node that sends datagrams from an address; empty for a stranger.
func (n *Net) senderOf(address string) string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.gossips[address]
}

// Introduce implements Network.
func (n *Net) Introduce(address, name string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.gossips[address] = name
}

// Reach implements Network: each client place has a door of its own to each node, which tells who dialled.
func (n *Net) Reach(place, node, upstream string) (string, error) {
	address, err := freeport.Address()
	if err != nil {
		return "", err
	}
	return address, n.Listen(Client, node, address, upstream, From(place))
}

// Inside implements Network: all processes are on the machine's own loopback.
func (n *Net) Inside(_ string, start func() error) error { return start() }

// Host implements Network.
func (n *Net) Host() string { return "127.0.0.1" }

// Err implements Network: what a proxy cannot do it does not promise.
func (n *Net) Err() error { return nil }
