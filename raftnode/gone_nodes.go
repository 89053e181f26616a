package raftnode

import (
	"context"
	"sync"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode/internal/leader"
	"github.com/coordd/coordd/raftnode/internal/syncutil"
	"github.com/coordd/coordd/transport/peer"
)

// A client that waits without a session learns of its grant from its node. If that node is dead,
// each such waiter would get the lock in turn and hold it for a whole TTL. The leader therefore
// ends the node's session, and with it these waits. A wrong guess costs the node's clients their
// waits and unfinished commands, but never a lock.
const goneInterval = 250 * time.Millisecond

// absence tracks a member that does not respond.
type absence struct {
	since  time.Time // zero while it responds
	closed time.Time // when its sessions were last checked
}

// watchGoneNodes probes the members while there are waiters, until the term ends.
func (n *Node) watchGoneNodes(ctx context.Context, term *leader.Term) {
	absences := map[peer.NodeID]*absence{}
	for ; ctx.Err() == nil; syncutil.Sleep(ctx, goneInterval) {
		if _, _, _, waiters := n.machine.Counts(); waiters+n.machine.WaitingPops() == 0 {
			clear(absences)
			continue
		}
		var asking sync.WaitGroup
		for _, member := range n.otherMembers() {
			if absences[member.NodeID] == nil {
				absences[member.NodeID] = &absence{}
			}
			known := absences[member.NodeID]
			asking.Go(func() { n.probeMember(ctx, term, member, known) })
		}
		asking.Wait()
	}
}

// probeMember ends a member's sessions that have waiters if it is dead: at once if its host
// refuses connections, and otherwise after a timeout.
func (n *Node) probeMember(
	ctx context.Context, term *leader.Term, member peer.Target, known *absence,
) {
	before, asked := n.machine.AppliedIndex(), time.Now()
	probe, cancel := context.WithTimeout(ctx, n.timeouts.orphaned)
	defer cancel()
	if _, err := n.port.Term(probe, member); err == nil {
		*known = absence{}
		return
	}
	if known.since.IsZero() {
		known.since = asked
	}
	if time.Since(known.closed) < n.timeouts.gone || // the check scans all sessions
		time.Since(known.since) < n.timeouts.gone && !n.failover.RefusesDials(ctx, member) {
		return
	}
	known.closed = time.Now()
	for _, session := range n.machine.WaitingNodeSessions(sessionName(member.NodeID)) {
		if session.Index > before {
			continue // the node has restarted
		}
		n.log.Info("a node is down; removing its waiters that have no session of their own",
			"member", string(member.NodeID), "session", session.String())
		term.Propose(command.SessionClose{Session: session})
	}
}
