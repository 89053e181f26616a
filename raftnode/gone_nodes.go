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

// A client that waits without a session hears of its grant from its node. When that node is gone,
// each such waiter would get the lock in turn, and keep it for a whole TTL. So the leader ends the
// node's session, and with it these waits. A wrong guess costs the node's clients their waits and
// unfinished commands, and never a lock.
const goneInterval = 250 * time.Millisecond

// absence is what a leader knows of a member that does not answer.
type absence struct {
	since  time.Time // zero while it answers
	closed time.Time // when its sessions were looked for last
}

// watchGoneNodes asks the members whether they are there while anybody waits for a lock, for as
// long as the reign lasts.
func (n *Node) watchGoneNodes(ctx context.Context, term *leader.Term) {
	absences := map[peer.NodeID]*absence{}
	for ; ctx.Err() == nil; syncutil.Sleep(ctx, goneInterval) {
		if _, _, _, waiters := n.machine.Counts(); waiters == 0 {
			clear(absences)
			continue
		}
		var asking sync.WaitGroup
		for _, server := range n.raft.GetConfiguration().Configuration().Servers {
			member := targetOf(server)
			if member.NodeID == n.self().NodeID {
				continue
			}
			if absences[member.NodeID] == nil {
				absences[member.NodeID] = &absence{}
			}
			known := absences[member.NodeID]
			asking.Go(func() { n.lookFor(ctx, term, member, known) })
		}
		asking.Wait()
	}
}

// lookFor asks one member, and ends its sessions with waiters if it is gone: at once when its
// machine refuses connections, and otherwise after a long silence.
func (n *Node) lookFor(ctx context.Context, term *leader.Term, member peer.Target, known *absence) {
	before, asked := n.machine.AppliedIndex(), time.Now()
	question, cancel := context.WithTimeout(ctx, n.timeouts.orphaned)
	defer cancel()
	if _, err := n.port.Term(question, member); err == nil {
		*known = absence{}
		return
	}
	if known.since.IsZero() {
		known.since = asked
	}
	if time.Since(known.closed) < n.timeouts.gone || // looking walks all sessions
		time.Since(known.since) < n.timeouts.gone && !n.dialsRefused(ctx, member) {
		return
	}
	known.closed = time.Now()
	for _, session := range n.machine.WaitingNodeSessions(sessionName(member.NodeID)) {
		if session.Index > before {
			continue // it has come back
		}
		n.log.Info("a node is gone; its clients that wait without a session leave their queues",
			"member", string(member.NodeID), "session", session.String())
		term.Propose(command.SessionClose{Session: session})
	}
}
