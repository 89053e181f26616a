package raftnode

import (
	"context"
	"errors"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/syncutil"
	"github.com/coordd/coordd/raftnode/internal/replica"
	"github.com/coordd/coordd/raftnode/internal/request"
	"github.com/coordd/coordd/raftnode/internal/upgrade"
	"github.com/coordd/coordd/transport/peer"
	"github.com/hashicorp/raft"
)

// Diverge lets the node's machine run an entry that is in nobody's log, as memory that lies would.
func (n *Node) Diverge(op command.Op) {
	index, _ := n.machine.Hash()
	n.machine.Apply(index, n.raft.CurrentTerm(), command.AppendEntry(nil, command.Entry{Term: n.raft.CurrentTerm(), Commands: []command.Command{{Op: op}}}))
}

// LoseSession ends the node's session behind its back, as if the node had been cut off for longer than its TTL.
func (n *Node) LoseSession() {
	n.session.Close(n.running, n.session.Current())
}

// SnapshotPause is how often Raft looks whether a snapshot is due.
var SnapshotPause = snapshotPause

// EndTerm ends the node's leader term as if it had been lost, while Raft continues to lead.
func (n *Node) EndTerm() {
	if route, _ := n.leadership.route(); route.term != nil {
		route.term.End()
		n.leadership.look()
	}
}

// HandOverNow lets Raft hand leadership to a voter, however far that lags, and waits for the end of it.
func (n *Node) HandOverNow(nodeID string) {
	_, others := n.voters()
	for _, other := range others {
		if string(other.NodeID) == nodeID {
			_ = n.raft.LeadershipTransferToServer(raft.ServerID(nodeID), raft.ServerAddress(other.Address)).Error()
		}
	}
}

// Campaign starts an election without a pre-vote, however old the node's log is.
func (n *Node) Campaign(ctx context.Context) error { return n.transport.StandNow(ctx) }

// TermRetry is the pause after a leader term failed to start.
const TermRetry time.Duration = termRetry

// RefusedAsRemoved lets the node believe that another one has refused it as removed.
func (n *Node) RefusedAsRemoved(by string) {
	(&peerObserver{n}).HandshakeRefused(
		peer.Target{NodeID: peer.NodeID(by)}, peer.PurposeRaft, false,
		&peer.Refusal{Code: peer.RefusedRemoved, ByPeer: true},
	)
}

// RefusedAsReplaced reports a handshake that another cluster has refused with the reason.
func (n *Node) RefusedAsReplaced(reason string) {
	(&peerObserver{n}).HandshakeRefused(peer.Target{NodeID: "other"}, peer.PurposeRaft, false,
		&peer.Refusal{Code: peer.RefusedReplaced, Reason: reason, ByPeer: true})
}

// ForgetQuietPeriod makes the node behave as if it had not received the restored state yet.
func (n *Node) ForgetQuietPeriod() { n.cluster.BeginQuiet(0) }

// TrimLog does what keepLogShort does after more bytes than a test should write. It tells how many
// entries are left.
func (n *Node) TrimLog(most, trailing int64) (entries uint64, err error) {
	if n.logTooLong(most) {
		err = n.trimLog(trailing)
	}
	first, errFirst := n.stores.Log.FirstIndex()
	last, errLast := n.stores.Log.LastIndex()
	return last - first + 1, errors.Join(err, errFirst, errLast)
}

// ReplayTime lets a test account for slow entries, which take no time in a synctest bubble.
func (n *Node) ReplayTime() *replica.ReplayTime { return &n.replay }

// NewestSnapshotIndex returns the last index in the newest snapshot, or 0 without one.
func (n *Node) NewestSnapshotIndex() uint64 {
	index, _ := n.stores.NewestSnapshot()
	return index
}

// BelieveRemoved lets the node refuse another one as removed, as after an entry that only it has.
func (n *Node) BelieveRemoved(other string) {
	members := peer.Members{Addresses: map[peer.NodeID]string{}}
	for _, server := range n.raft.GetConfiguration().Configuration().Servers {
		if string(server.ID) != other {
			members.Addresses[peer.NodeID(server.ID)] = string(server.Address)
		}
	}
	n.roster.Set(members)
	n.port.Recheck()
}

// DelayCPU makes each sample of the CPU probe late by what delay returns.
func (n *Node) DelayCPU(delay func() time.Duration) {
	n.load.cpu.Sleep = func(d time.Duration) { syncutil.Sleep(n.running, d+delay()) }
}

// PlayOlderBuild makes the node agree to a version that a user cannot configure; 0 undoes that.
func (c *Config) PlayOlderBuild(version uint32) { c.olderBuild = version }

// ExecuteBelowFloor runs ops at any machine version, as an older release does.
func (n *Node) ExecuteBelowFloor(ops ...command.Op) error {
	r := request.New(request.Commands, n.OpenLane(), ops...)
	return n.stream(n.running, r, func([]command.Reply) {})
}

// AskForFloor sends the request of a node that waits for upgrade.Floor.
func (n *Node) AskForFloor(ctx context.Context) error { return n.askToRaise(ctx, upgrade.Floor) }
