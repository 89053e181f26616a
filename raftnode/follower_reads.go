package raftnode

import (
	"context"
	"runtime"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode/internal/forward"
	"github.com/coordd/coordd/raftnode/internal/leader"
	"github.com/coordd/coordd/raftnode/internal/request"
	"github.com/coordd/coordd/transport"
)

// Some replies are too large to come from the leader, or would come once for each of many clients.
// A follower reads those from its own state. It first sends a small read to the leader, whose reply
// has the leader's log position. Once the follower has applied that position, a local read is
// linearizable. Leaders of every release answer that read.

var errBehind = transport.Errorf(command.CodeBusy,
	"this node is behind its leader; nothing was read; retry after a pause, or at another node")

// prefersLocalRead reports whether a follower should answer reads itself: when their replies did
// not fit into one response, and for the whole table of a pool, which every router requests after
// a change.
func (n *Node) prefersLocalRead(r *request.Request, continued bool) bool {
	if wanted := continued && !r.Has(command.ClassScan) || r.Has(command.ClassTable); !wanted {
		return false
	}
	route, _ := n.leadership.route()
	return route.known() && route.term == nil
}

// Sync implements transport.Node.
func (n *Node) Sync(ctx context.Context) error {
	if err := n.refusal(); err != nil {
		return err
	}
	_, err := n.awaitLeaderState(ctx, n.OpenLane())
	return n.loadingUnlessReady(err)
}

// readLeaderPosition returns the leader's applied index and clock, from a linearizable read.
func (n *Node) readLeaderPosition(
	ctx context.Context, lane uint64,
) (index uint64, now command.Instant, err error) {
	probe := request.New(request.Reads, lane, command.SessionList{Count: 1, Nodes: true})
	replies, err := n.reads.Do(ctx, probe)
	if err != nil {
		return 0, 0, err
	}
	text, _ := replies[0].Lookup("position")
	clock, _ := replies[0].Lookup("now_ms")
	position, err := command.ParsePosition(string(text.Text))
	if err != nil {
		return 0, 0, forward.ErrReplyTooLarge
	}
	return position.Index, command.Instant(clock.Integer), nil
}

// awaitLeaderState waits until this node has applied what the leader has, and returns the leader's
// clock at the time when it was asked.
func (n *Node) awaitLeaderState(ctx context.Context, lane uint64) (command.Instant, error) {
	index, now, err := n.readLeaderPosition(ctx, lane)
	if err != nil {
		return 0, err
	}
	ctx, cancel := context.WithTimeout(ctx, n.config.queueTimeout())
	defer cancel()
	defer context.AfterFunc(n.running, cancel)()
	if n.progress.WaitIndex(ctx, index) != nil {
		return 0, errBehind
	}
	return now, nil
}

// readLocally answers the first ops from this node's state, as many as a client should get at once.
func (n *Node) readLocally(ctx context.Context, r request.Request) ([]command.Reply, error) {
	began := n.config.Clock.Monotonic()
	clock, err := n.awaitLeaderState(ctx, r.Lane)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, n.config.queueTimeout())
	defer cancel()
	defer context.AfterFunc(n.running, cancel)()
	query := &fsm.Query{Ops: r.Ops}
	options := fsm.Manner{Bytes: leader.MaxReadBytes, Yield: runtime.Gosched}
	for {
		// The leader's clock advances meanwhile, and the rest of a lease must not be overstated.
		elapsed := (n.config.Clock.Monotonic() - began).Milliseconds() + 1
		outcome := n.machine.Answer(query, clock.Add(elapsed), options)
		if outcome.Wait == 0 {
			return outcome.Replies, nil
		}
		if n.progress.WaitInstant(ctx, outcome.Wait) != nil {
			return nil, errBehind
		}
	}
}
