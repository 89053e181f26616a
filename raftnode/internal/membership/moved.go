package membership

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/advice"
	"github.com/coordd/coordd/internal/syncutil"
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

// FollowMoves watches for members at new addresses, this node included, until ctx ends.
func (m *Manager) FollowMoves(ctx context.Context) {
	var leaderless, asked, checked time.Time
	for syncutil.Sleep(ctx, moveInterval); ctx.Err() == nil; syncutil.Sleep(ctx, moveInterval) {
		own, known := m.Servers().Find(string(m.self().NodeID))
		if known && string(own.Address) != m.self().Address && time.Since(checked) > renameInterval {
			checked = time.Now()
			if m.port.Twin(ctx, string(own.Address)) {
				m.config.OnFatal(errTwin(own))
				return
			}
		}
		hasLeader, leads := m.config.Leadership.State()
		if hasLeader {
			leaderless = time.Time{}
		}
		switch {
		case leads:
			m.readdressMembers(ctx)
		case hasLeader && m.wantsMove(own) && time.Since(asked) > renameInterval:
			asked = time.Now()
			m.askToMove(ctx)
		case hasLeader:
		case leaderless.IsZero():
			leaderless = time.Now()
		case time.Since(leaderless) >= m.config.LeaderlessTimeout:
			m.acceptMoved(ctx)
		}
	}
}

func errTwin(own raft.Server) error {
	return fmt.Errorf("node %s runs at %s already, and this data directory is a copy of its own: "+
		"keep it, and start this node with %s", own.ID, own.Address, advice.EmptyDirectory)
}

// askToMove asks the leader to update this node's address.
func (m *Manager) askToMove(ctx context.Context) {
	err := m.config.Leadership.RequestMove(ctx, string(m.self().NodeID), m.config.Address.Reached())
	if err != nil {
		m.log.Debug("the leader has not changed this node's address yet", "error", err)
	}
}

// readdressMembers updates the addresses of moved members. It runs on the leader.
func (m *Manager) readdressMembers(ctx context.Context) {
	if own, _ := m.Servers().Find(string(m.self().NodeID)); m.wantsMove(own) {
		reached := m.config.Address.Reached()
		m.logMove(own, reached, m.readdress(ctx, string(own.ID), reached))
	}
	for id, address := range m.config.Roster.Elsewhere() {
		server, known := m.Servers().Find(string(id))
		if !known || string(server.Address) == address || id == m.self().NodeID {
			continue
		}
		shown, err := m.checkMoved(ctx, TargetOf(server), address)
		if err == nil && shown != address {
			continue // it has changed since
		}
		if err == nil {
			err = m.readdress(ctx, string(id), address)
		}
		m.logMove(server, address, err)
	}
}

// logMove logs a move, or once a minute why it was refused.
func (m *Manager) logMove(server raft.Server, address string, err error) {
	if err == nil {
		m.log.Info("a member has moved",
			"member", string(server.ID), "from", string(server.Address), "to", address)
		return
	}
	if _, due := m.unmoved.Note(string(server.ID)+"@"+address, time.Now()); due {
		m.log.Warn("a member advertises another address, which is not accepted yet",
			"member", string(server.ID), "known_at", string(server.Address), "shown_at", address,
			"error", err)
	}
}

// checkMoved verifies that a member responds at an address, and that no other process responds
// under its ID at the known one. It returns the address that the member advertises.
func (m *Manager) checkMoved(
	ctx context.Context, member peer.Target, address string,
) (shown string, err error) {
	ctx, cancel := context.WithTimeout(ctx, m.config.RequestTimeout)
	defer cancel()
	if address == m.config.Address.Reached() {
		return "", fmt.Errorf("node %s answers at %s", m.self().NodeID, address)
	}
	there, err := m.port.Identify(ctx, address)
	switch {
	case err != nil:
		return "", fmt.Errorf("nothing answers at %s: %w", address, err)
	case there.NodeID != member.NodeID || there.ClusterID != m.config.Identity().ClusterID:
		return "", fmt.Errorf("node %s answers at %s", there.NodeID, address)
	}
	here, err := m.port.Identify(ctx, member.Address)
	if err == nil && here.NodeID == member.NodeID && here.Address != there.Address {
		return "", fmt.Errorf("node %s runs at %s and at %s: a data directory was copied; "+
			"stop the node that runs on the copy", member.NodeID, member.Address, address)
	}
	return there.Address, nil
}

// acceptMoved finds members at new addresses while there is no leader, and dials them there.
func (m *Manager) acceptMoved(ctx context.Context) {
	m.askOthers(ctx) // those that refuse this node learn where it is
	var checks sync.WaitGroup
	for _, seen := range m.sightings(ctx) {
		server, known := m.Servers().Find(string(seen.NodeID))
		at := m.config.Roster.Locate(TargetOf(server))
		if !known || seen.Address == at || seen.NodeID == m.self().NodeID {
			continue
		}
		checks.Go(func() {
			member := peer.Target{NodeID: seen.NodeID, Address: at}
			shown, err := m.checkMoved(ctx, member, seen.Address)
			if err == nil && shown != seen.Address {
				return // it still advertises its old address
			}
			if err == nil {
				m.config.Roster.Moved(seen.NodeID, seen.Address)
			}
			m.logMove(server, seen.Address, err)
		})
	}
	checks.Wait()
}

// sightings returns the advertised addresses of the nodes that this one refused, and of those in
// gossip or in the join list.
func (m *Manager) sightings(ctx context.Context) (seen []peer.Target) {
	for id, address := range m.config.Roster.Elsewhere() {
		seen = append(seen, peer.Target{NodeID: id, Address: address})
	}
	return append(seen, m.config.Peers.Advertised(ctx)...)
}

// Move gives a member another address, at which it must answer.
func (m *Manager) Move(ctx context.Context, nodeID, address string) error {
	server, known := m.Servers().Find(nodeID)
	switch {
	case !known:
		return transport.Errorf(command.CodeGeneric,
			"no member has the id %s; nothing was changed", nodeID)
	case string(server.Address) == address:
		return nil
	case nodeID == string(m.self().NodeID):
		if address != m.config.Address.Reached() {
			return errOtherAddress(nodeID, m.config.Address.Reached(), address)
		}
		return m.readdress(ctx, nodeID, address)
	}
	shown, err := m.checkMoved(ctx, TargetOf(server), address)
	switch {
	case err != nil:
		return transport.Errorf(command.CodeGeneric, "node %s was not moved: %v", nodeID, err)
	case shown != address && shown != string(server.Address): // advertised until it is moved
		return errOtherAddress(nodeID, shown, address)
	}
	if err := m.readdress(ctx, nodeID, address); err != nil {
		return err
	}
	return m.awaitShown(ctx, nodeID, address)
}

// awaitShown waits until a moved member advertises its new address.
func (m *Manager) awaitShown(ctx context.Context, nodeID, address string) error {
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	for shown := ""; ; syncutil.Sleep(ctx, pollInterval) {
		identity, err := m.port.Identify(ctx, address)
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

// readdress changes the address of a member in the configuration, as leader.
func (m *Manager) readdress(ctx context.Context, nodeID, address string) error {
	return m.changeMembers(ctx, func(previous uint64) error {
		server, err := m.Servers().planMove(nodeID, address)
		if err != nil {
			return err
		}
		change := m.raft.AddVoter
		if server.Suffrage != raft.Voter {
			change = m.raft.AddNonvoter
		}
		return m.AwaitChange(change(server.ID, server.Address, previous, configurationTimeout))
	})
}

func (m *Manager) wantsMove(own raft.Server) bool {
	return wantsMove(own, m.config.Address.Reached())
}
