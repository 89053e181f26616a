package raftnode

import (
	"context"
	"runtime"
	"slices"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/peer"
)

// Some answers are too large to come from the leader, or would come for each of many clients. A
// follower reads those from its own state. It first has the leader read something small, which also
// tells how far the leader's state went: once its own state goes as far, a read of it is as new as
// one at the leader would have been. Leaders of every release answer that.

// errTooFar ends a read whose answer does not fit into a frame between nodes.
var errTooFar = transport.Errorf(
	command.CodeLimit,
	"the answer is too large to come from another node; the limit is %d MiB; read at the leader, "+
		"or less at a time", peer.MaxFrameSize>>20,
)

// near reports whether reads should be answered by this node although another one leads: when the
// answers so far were long, and for the whole table of a pool, since each of many routers asks for
// it after a change.
func (n *Node) near(ops []command.Op, long bool) bool {
	if route, _ := n.leadership.route(); !route.known() || route.reign != nil {
		return false
	}
	return long && !slices.ContainsFunc(ops, walks) ||
		slices.ContainsFunc(ops, func(op command.Op) bool {
			table, is := op.(command.PoolTable)
			return is && table.Since == 0
		})
}

// readHere answers the first of the ops from this node's own state, as many as a client should get
// at once.
func (n *Node) readHere(
	ctx context.Context,
	lane uint64,
	ops []command.Op,
) ([]command.Reply, error) {
	look := []command.Op{command.SessionList{Count: 1, Nodes: true}}
	begun := n.config.Clock.Monotonic()
	told, err := n.readCourier.carry(ctx, newJob(lane, look, bytesOf(look)))
	if err != nil {
		return nil, err
	}
	index, clock, ok := momentOf(told[0])
	if !ok {
		return nil, errTooFar
	}
	ctx, cancel := context.WithTimeout(ctx, n.config.patience())
	defer cancel()
	defer context.AfterFunc(n.running, cancel)()
	if n.progress.waitIndex(ctx, index) != nil {
		return nil, errBehind
	}
	// The leader's clock goes on meanwhile. What is left of a lease must not be told too large.
	now := func() command.Instant {
		return clock.Add((n.config.Clock.Monotonic() - begun).Milliseconds() + 1)
	}
	query := &fsm.Query{Ops: ops}
	how := fsm.Manner{Bytes: maxReadBytes, Yield: runtime.Gosched}
	for {
		outcome := n.machine.Answer(query, now(), how)
		if outcome.Wait == 0 {
			return outcome.Replies, nil
		}
		if n.progress.waitInstant(ctx, outcome.Wait) != nil {
			return nil, errBehind
		}
	}
}

var errBehind = transport.Errorf(
	command.CodeBusy,
	"this node is behind its leader; nothing was read; retry after a pause, or at another node",
)

// momentOf takes from a list how far the leader's state went, and its clock.
func momentOf(list command.Reply) (index uint64, clock command.Instant, ok bool) {
	for i := 0; i+1 < len(list.Elements); i += 2 {
		value := list.Elements[i+1]
		switch string(list.Elements[i].Text) {
		case "position":
			position, err := command.ParsePosition(string(value.Text))
			index, ok = position.Index, err == nil
		case "now_ms":
			clock = command.Instant(value.Integer)
		}
	}
	return index, clock, ok
}
