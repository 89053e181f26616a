package raftnode

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode/internal/peers"
	"github.com/coordd/coordd/raftnode/internal/syncutil"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/peer"
	"github.com/hashicorp/raft"
)

// memberPollInterval is the pause between two requests to a member that the leader waits for.
const memberPollInterval = 50 * time.Millisecond

// lockMembers serializes membership changes and machine version changes on this node, so that the
// preconditions of one still hold when it is proposed.
func (n *Node) lockMembers(ctx context.Context) (unlock func(), err error) {
	select {
	case n.changing <- struct{}{}:
		return func() { <-n.changing }, nil
	case <-ctx.Done():
		return nil, transport.Errorf(command.CodeBusy,
			"another membership change is in progress; nothing was changed, retry")
	}
}

// changeMembers runs change under lockMembers. change checks its preconditions and passes previous
// to Raft, which refuses the change if another leader has changed the configuration since.
func (n *Node) changeMembers(ctx context.Context, change func(previous uint64) error) error {
	unlock, err := n.lockMembers(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	// Raft's GetConfiguration reports index 0, so the index comes from the last applied
	// configuration, or from the snapshot that contains it.
	previous := n.configurationIndex.Load()
	snapshots, err := n.stores.Snapshots.List()
	if err != nil {
		return transport.Errorf(command.CodeGeneric, "nothing was changed: list snapshots: %v", err)
	}
	if len(snapshots) > 0 {
		previous = max(previous, snapshots[0].ConfigurationIndex)
	}
	defer n.refreshRoster()
	return change(previous)
}

// isStaleConfiguration recognizes Raft's refusal of an outdated previous index, for which the
// library has no error value.
func isStaleConfiguration(err error) bool {
	return strings.HasPrefix(err.Error(), "configuration changed since")
}

// logPosition is how far a member has stored and applied the log.
type logPosition struct{ stored, applied uint64 }

// positionOf asks a node for its position. A node whose Raft has stopped is an error.
func (n *Node) positionOf(ctx context.Context, target peer.Target) (logPosition, error) {
	ctx, cancel := context.WithTimeout(ctx, n.timeouts.clocks)
	defer cancel()
	answer, err := n.ask(ctx, target, classStatus, nil)
	if err != nil {
		return logPosition{}, err
	}
	if len(answer) == 0 { // the first release reports only what it has stored
		stored := n.lastIndexOf(ctx, target)
		return logPosition{stored: stored, applied: stored}, nil
	}
	var status transport.Status
	if err := json.Unmarshal(answer, &status); err != nil {
		return logPosition{}, fmt.Errorf("its status is malformed: %w", err)
	}
	if status.Role == transport.RoleStopped {
		return logPosition{}, errors.New("it has stopped")
	}
	return logPosition{stored: status.LastIndex, applied: status.AppliedIndex}, nil
}

// storesUpTo reports whether a member shows, before ctx ends, that it has the log up to index.
func (n *Node) storesUpTo(ctx context.Context, target peer.Target, index uint64) bool {
	if target.NodeID == n.self().NodeID {
		return true
	}
	for ; ctx.Err() == nil; syncutil.Sleep(ctx, memberPollInterval) {
		if position, err := n.positionOf(ctx, target); err == nil && position.stored >= index {
			return true
		}
	}
	return false
}

// votersExcept lists the voters of the newest configuration, without the one with the given ID.
func (n *Node) votersExcept(nodeID string) (voters []peer.Target) {
	for _, server := range n.raft.GetConfiguration().Configuration().Servers {
		if server.Suffrage == raft.Voter && string(server.ID) != nodeID {
			voters = append(voters, targetOf(server))
		}
	}
	return voters
}

// checkQuorum refuses a change unless a majority of the resulting voters responds and has all
// committed entries. Raft uses a new configuration before it is committed, so a change without such
// a majority can neither commit nor be undone.
func (n *Node) checkQuorum(ctx context.Context, change string, voters []peer.Target) error {
	committed := n.raft.CommitIndex()
	works := func(ctx context.Context, voter peer.Target) (bool, error) {
		return n.storesUpTo(ctx, voter, committed), nil
	}
	missing, count, quorum := slices.Clone(voters), 0, len(voters)/2+1
	for reply := range peers.Ask(ctx, min(n.timeouts.clocks, adminTimeout/3), voters, works) {
		if !reply.Value {
			continue
		}
		if count++; count == quorum {
			return nil
		}
		missing = slices.DeleteFunc(missing, func(voter peer.Target) bool { return voter == reply.From })
	}
	return transport.Errorf(command.CodeGeneric, "refused: %s would leave %d of %d voters "+
		"working, and the cluster needs %d. Down or behind: %s. Start those nodes, or remove "+
		"them first (coordd members remove %s), and then repeat this command",
		change, count, len(voters), quorum, describeTargets(missing), missing[0].NodeID)
}

func describeTargets(targets []peer.Target) string {
	names := make([]string, len(targets))
	for i, target := range targets {
		names[i] = fmt.Sprintf("%s at %s", target.NodeID, target.Address)
	}
	return strings.Join(names, ", ")
}
