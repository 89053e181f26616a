package raftnode

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode/internal/syncutil"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/peer"
	"github.com/hashicorp/raft"
)

// A member is identified by its node ID and cluster ID, which peers check in the handshake. Its
// address in the configuration only says where to dial. A member that advertises another address
// has moved, or runs on a copy of a data directory. Two processes must never vote under one ID:
//
//   - If there is a leader, it changes the configuration, and peers follow that. The majority that
//     commits the change does not need the member that moved.
//   - Without a leader, there may be no majority until moved members are accepted. Each node then
//     accepts one that responds at its new address, if its ID does not respond at the old one.
//   - A member that finds its own ID alive at its old address is the copy, and stops.

const (
	// moveInterval is how often a node checks for members that have moved.
	moveInterval = 250 * time.Millisecond
	// renameInterval is how often a node that has moved asks the leader to change its address, and
	// checks for a duplicate of itself at the old one.
	renameInterval = 5 * time.Second
	// confirmTimeout bounds how long a moved member may take to advertise its new address.
	confirmTimeout = 2 * time.Second
)

// reachedAt is the address at which other nodes should dial this one.
func (n *Node) reachedAt() string { return *n.reached.Load() }

// advertised returns the default advertised address: the bound port with the configured host name,
// which is more stable than the IP address that it resolves to.
func advertised(listen, bound string) string {
	host, _, err := net.SplitHostPort(listen)
	_, port, boundErr := net.SplitHostPort(bound)
	if _, notIP := netip.ParseAddr(host); err != nil || boundErr != nil || host == "" || notIP == nil {
		return bound
	}
	return net.JoinHostPort(host, port)
}

// showAddress chooses the address for handshakes. While the configuration has the bound address,
// that one is used, because older builds refuse any other, whatever it resolves to.
func (n *Node) showAddress(servers []raft.Server) {
	shown, bound := n.reachedAt(), n.port.Addr().String()
	for _, server := range servers {
		if server.ID == raft.ServerID(n.dir.Identity().NodeID) && string(server.Address) == bound {
			shown = bound
		}
	}
	n.address.Store(&shown)
}

// followMoves watches for members at new addresses, this node included, until ctx ends.
func (n *Node) followMoves(ctx context.Context) {
	var leaderless, asked, checked time.Time
	for syncutil.Sleep(ctx, moveInterval); ctx.Err() == nil; syncutil.Sleep(ctx, moveInterval) {
		own, known := n.find(string(n.self().NodeID))
		if known && string(own.Address) != n.self().Address && time.Since(checked) > renameInterval {
			checked = time.Now()
			if n.port.Twin(ctx, string(own.Address)) {
				n.fatal(errTwin(own))
				return
			}
		}
		route, _ := n.leadership.route()
		if route.known() {
			leaderless = time.Time{}
		}
		switch {
		case route.term != nil:
			n.readdressMembers(ctx)
		case route.known() && n.wantsMove(own) && time.Since(asked) > renameInterval:
			asked = time.Now()
			n.askToMove(ctx)
		case route.known():
		case leaderless.IsZero():
			leaderless = time.Now()
		case time.Since(leaderless) >= n.timeouts.orphaned:
			n.acceptMoved(ctx)
		}
	}
}

func errTwin(own raft.Server) error {
	return fmt.Errorf("node %s runs at %s already, and this data directory is a copy of its own: "+
		"keep it, and start this node with a new, empty directory", own.ID, own.Address)
}

// wantsMove reports whether the configuration should give this node, a member, another address.
// While the old one works, the change waits until a rollback to a build without host names is no
// longer possible.
func (n *Node) wantsMove(own raft.Server) bool {
	return own.ID != "" && string(own.Address) != n.reachedAt() &&
		(string(own.Address) != n.self().Address || n.machine.Version() > fsm.OldestVersion)
}

// askToMove asks the leader to update this node's address.
func (n *Node) askToMove(ctx context.Context) {
	err := n.administerOnce(ctx, adminRequest{
		Action: actionMove, NodeID: string(n.self().NodeID), Address: n.reachedAt(),
	})
	if err != nil {
		n.log.Debug("the leader has not changed this node's address yet", "error", err)
	}
}

// readdressMembers updates the addresses of moved members. It runs on the leader.
func (n *Node) readdressMembers(ctx context.Context) {
	if own, _ := n.find(string(n.self().NodeID)); n.wantsMove(own) {
		n.logMove(own, n.reachedAt(), n.readdress(ctx, string(own.ID), n.reachedAt()))
	}
	for id, address := range n.roster.Elsewhere() {
		server, known := n.find(string(id))
		if !known || string(server.Address) == address || id == n.self().NodeID {
			continue
		}
		shown, err := n.checkMoved(ctx, targetOf(server), address)
		if err == nil && shown != address {
			continue // it has changed since
		}
		if err == nil {
			err = n.readdress(ctx, string(id), address)
		}
		n.logMove(server, address, err)
	}
}

// logMove logs a move, or once a minute why it was refused.
func (n *Node) logMove(server raft.Server, address string, err error) {
	if err == nil {
		n.log.Info("a member has moved",
			"member", string(server.ID), "from", string(server.Address), "to", address)
		return
	}
	if _, due := n.unmoved.note(string(server.ID)+"@"+address, time.Now()); due {
		n.log.Warn("a member advertises another address, which is not accepted yet",
			"member", string(server.ID), "known_at", string(server.Address), "shown_at", address,
			"error", err)
	}
}

// checkMoved verifies that a member responds at an address, and that no other process responds
// under its ID at the known one. It returns the address that the member advertises.
func (n *Node) checkMoved(
	ctx context.Context, member peer.Target, address string,
) (shown string, err error) {
	ctx, cancel := context.WithTimeout(ctx, n.timeouts.clocks)
	defer cancel()
	if address == n.reachedAt() {
		return "", fmt.Errorf("node %s answers at %s", n.self().NodeID, address)
	}
	there, err := n.port.Identify(ctx, address)
	switch {
	case err != nil:
		return "", fmt.Errorf("nothing answers at %s: %w", address, err)
	case there.NodeID != member.NodeID || there.ClusterID != n.clusterID():
		return "", fmt.Errorf("node %s answers at %s", there.NodeID, address)
	}
	here, err := n.port.Identify(ctx, member.Address)
	if err == nil && here.NodeID == member.NodeID && here.Address != there.Address {
		return "", fmt.Errorf("node %s runs at %s and at %s: a data directory was copied; "+
			"stop the node that runs on the copy", member.NodeID, member.Address, address)
	}
	return there.Address, nil
}

// acceptMoved finds members at new addresses while there is no leader, and dials them there.
func (n *Node) acceptMoved(ctx context.Context) {
	n.askOthers(ctx) // those that refuse this node learn where it is
	var checks sync.WaitGroup
	for _, seen := range n.sightings(ctx) {
		server, known := n.find(string(seen.NodeID))
		at := n.roster.Locate(targetOf(server))
		if !known || seen.Address == at || seen.NodeID == n.self().NodeID {
			continue
		}
		checks.Go(func() {
			member := peer.Target{NodeID: seen.NodeID, Address: at}
			shown, err := n.checkMoved(ctx, member, seen.Address)
			if err == nil && shown != seen.Address {
				return // it still advertises its old address
			}
			if err == nil {
				n.roster.Moved(seen.NodeID, seen.Address)
			}
			n.logMove(server, seen.Address, err)
		})
	}
	checks.Wait()
}

// sightings returns the advertised addresses of the nodes that this one refused, and of those in
// gossip or in the join list.
func (n *Node) sightings(ctx context.Context) (seen []peer.Target) {
	for id, address := range n.roster.Elsewhere() {
		seen = append(seen, peer.Target{NodeID: id, Address: address})
	}
	if n.gossip != nil {
		for _, member := range n.discoverGossip() {
			seen = append(seen, peer.Target{NodeID: member.NodeID, Address: member.PeerAddress})
		}
		return seen
	}
	ctx, cancel := context.WithTimeout(ctx, n.timeouts.clocks)
	defer cancel()
	return append(seen, n.listed.identifyAll(ctx, n.config.Join)...)
}

// MoveMember implements transport.Mover.
func (n *Node) MoveMember(ctx context.Context, nodeID, peerAddress string) error {
	if err := checkAddress("the peer address", peerAddress, true); err != nil {
		return transport.Errorf(command.CodeGeneric, "%v", err)
	}
	return n.administer(ctx, adminRequest{Action: actionMove, NodeID: nodeID, Address: peerAddress})
}

// moveHere gives a member another address, at which it must answer.
func (n *Node) moveHere(ctx context.Context, nodeID, address string) error {
	server, known := n.find(nodeID)
	switch {
	case !known:
		return transport.Errorf(command.CodeGeneric,
			"no member has the id %s; nothing was changed", nodeID)
	case string(server.Address) == address:
		return nil
	case nodeID == string(n.self().NodeID):
		if address != n.reachedAt() {
			return errOtherAddress(nodeID, n.reachedAt(), address)
		}
		return n.readdress(ctx, nodeID, address)
	}
	shown, err := n.checkMoved(ctx, targetOf(server), address)
	switch {
	case err != nil:
		return transport.Errorf(command.CodeGeneric, "node %s was not moved: %v", nodeID, err)
	case shown != address && shown != string(server.Address): // advertised until it is moved
		return errOtherAddress(nodeID, shown, address)
	}
	if err := n.readdress(ctx, nodeID, address); err != nil {
		return err
	}
	return n.awaitShown(ctx, nodeID, address)
}

// awaitShown waits until a moved member advertises its new address.
func (n *Node) awaitShown(ctx context.Context, nodeID, address string) error {
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	for shown := ""; ; syncutil.Sleep(ctx, 50*time.Millisecond) {
		identity, err := n.port.Identify(ctx, address)
		if err == nil {
			shown = identity.Address
		}
		switch {
		case shown == address:
			return nil
		case ctx.Err() != nil && shown != "":
			return errOtherAddress(nodeID, shown, address)
		case ctx.Err() != nil:
			return transport.Errorf(command.CodeUnknownOutcome,
				"node %s was moved to %s, but has stopped responding there", nodeID, address)
		}
	}
}

func errOtherAddress(nodeID, shown, address string) error {
	return transport.Errorf(command.CodeGeneric,
		"node %s advertises the address %s; restart it with --advertise-peer-addr %s", nodeID, shown,
		address)
}

// readdress changes the address of a member in the configuration, as leader. Another member may
// still have the new address, if the two have swapped theirs.
func (n *Node) readdress(ctx context.Context, nodeID, address string) error {
	return n.changeMembers(ctx, func(previous uint64) error {
		server, known := n.find(nodeID)
		if !known {
			return errors.New("it is not a member any more")
		}
		if n.checkVacant(raft.ServerAddress(address)) != nil {
			if string(server.Address) == interimAddress(raft.ServerAddress(address)) {
				return errors.New("the member that it replaces has not been removed yet")
			}
			address = peer.Respell(address)
		}
		if string(server.Address) == address {
			return errors.New("another member still has that address")
		}
		change := n.raft.AddVoter
		if server.Suffrage != raft.Voter {
			change = n.raft.AddNonvoter
		}
		return n.changed(change(server.ID, raft.ServerAddress(address), previous, configurationTimeout))
	})
}

var _ transport.Mover = (*Node)(nil)
