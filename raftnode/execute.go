package raftnode

import (
	"context"
	"errors"
	"slices"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
)

// OpenLane implements transport.Node.
func (n *Node) OpenLane() (lane uint64) { return n.lanes.Add(1) }

// Execute implements transport.Node.
func (n *Node) Execute(
	ctx context.Context,
	lane uint64,
	ops []command.Op,
) (replies []command.Reply, err error) {
	err = n.Stream(ctx, lane, ops, func(some []command.Reply) {
		if replies == nil {
			replies = some
			return
		}
		replies = append(replies, some...)
	})
	return replies, err
}

// Stream implements transport.Streamer.
func (n *Node) Stream(
	ctx context.Context,
	lane uint64,
	ops []command.Op,
	deliver func([]command.Reply),
) error {
	if err := n.refusal(); err != nil {
		return err
	}
	if !n.versions.newest.Load() {
		return n.streamUnderstood(ctx, lane, ops, deliver)
	}
	return n.stream(ctx, lane, ops, deliver)
}

func (n *Node) stream(
	ctx context.Context,
	lane uint64,
	ops []command.Op,
	deliver func([]command.Reply),
) error {
	for len(ops) > 0 {
		count := n.together(ops)
		if err := n.streamAlike(ctx, lane, ops[:count], deliver); err != nil {
			return err
		}
		ops = ops[count:]
	}
	return nil
}

// streamAlike gives ops to one courier.
func (n *Node) streamAlike(
	ctx context.Context,
	lane uint64,
	ops []command.Op,
	deliver func([]command.Reply),
) error {
	courier := n.commandCourier
	switch {
	case all(ops, command.Op.ReadOnly):
		courier = n.readCourier
	case all(ops, isKeepalive):
		courier = n.urgentCourier
	default:
		if err := n.checkQuiet(); err != nil {
			return err
		}
	}
	for long := false; len(ops) > 0; long = true {
		replies, err := n.carryNext(ctx, courier, lane, ops, long)
		deliver(replies)
		if err != nil {
			return err
		}
		ops = ops[len(replies):]
	}
	return nil
}

// carryNext has as many of the first ops carried out as make one job. Reads are long when their
// answers come in pieces.
func (n *Node) carryNext(
	ctx context.Context,
	courier *courier,
	lane uint64,
	ops []command.Op,
	long bool,
) ([]command.Reply, error) {
	if courier == n.readCourier && n.near(ops, long) {
		// A node that is behind, as after its start, asks the leader after all.
		if replies, err := n.readHere(ctx, lane, ops); !errors.Is(err, errBehind) || ctx.Err() != nil {
			return replies, err
		}
	}
	count, bytes := courier.piece(ops)
	if count == 0 {
		return nil, transport.Errorf(
			command.CodeLimit,
			"the command has more than %d KiB, the limit of a request; nothing was done",
			maxCommandBytes>>10,
		)
	}
	replies, err := courier.carry(ctx, newJob(lane, ops[:count], bytes))
	if errors.Is(err, errTooFar) {
		return n.readHere(ctx, lane, ops[:count])
	}
	// Alone, since a reply before it may grant a lock whose time runs.
	if len(ops) == 1 && len(replies) == 1 && !n.config.NoBulkBackoff {
		if name, lost := lostRace(ops[0], replies[0]); lost {
			pause(ctx, n.races.lost(name, n.config.Clock.Monotonic()))
		}
	}
	return replies, err
}

// piece is how many of the first ops make one job, and their bytes. It is none when the first one
// does not fit into the log. Reads are only cut when they are too much for one frame: they are
// answered at one moment otherwise.
func (c *courier) piece(ops []command.Op) (count, bytes int) {
	if c.class == classReads {
		if bytes = bytesOf(ops); bytes <= maxFrameBytes {
			return len(ops), bytes
		}
		return piece(ops)
	}
	// A job may end after a few ops. Looking at maxJobOps of them for each would cost far more.
	for window := smallJobOps; ; window *= 8 {
		count, bytes = c.writesPiece(ops[:min(window, len(ops))])
		if count < window || window >= maxJobOps {
			return count, bytes
		}
	}
}

// writesPiece is piece for ops that go through the log. It looks at all of them.
func (c *courier) writesPiece(ops []command.Op) (count, bytes int) {
	count, bytes = piece(ops)
	measured := count
	if bytes > maxCommandBytes { // or none of them can be too large
		if at := slices.IndexFunc(ops[:count], tooLarge); at >= 0 {
			count = at
		}
	}
	if c.class == classCommands && count > 1 {
		// A job that needs many entries would wait longer than a command may wait for its turn.
		count = sharing(bearable(ops[:c.answerable(ops[:count])]))
	}
	if count < measured {
		bytes = bytesOf(ops[:count])
	}
	return count, bytes
}

// answerable is how many of the first ops have answers that the cluster can remember at once beside
// those of others, but at least one.
func (c *courier) answerable(ops []command.Op) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	expected := 0
	for i, op := range ops {
		if expected += c.sizes.of(sortOf(op)); expected > maxExpectedBytes && i > 0 {
			return i
		}
	}
	return len(ops)
}

func all(ops []command.Op, holds func(command.Op) bool) bool {
	for _, op := range ops {
		if !holds(op) {
			return false
		}
	}
	return true
}

func bytesOf(ops []command.Op) int {
	bytes := 0
	for _, op := range ops {
		bytes += opBytes(op)
	}
	return bytes
}

func isKeepalive(op command.Op) bool {
	switch op.(type) {
	case command.SessionKeepAlive, command.SessionRenew:
		return true
	}
	return false
}

// Await implements transport.Node.
func (n *Node) Await(ctx context.Context, name string, waiter command.WaiterID) (command.Reply, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(n.running, cancel)()
	// The waiter was answered by the leader; this node may not have run that entry yet.
	err := n.progress.waitIndex(ctx, waiter.Index)
	if err == nil {
		var reply command.Reply
		if reply, err = n.waits.await(ctx, n.machine, name, waiter); err == nil {
			return reply, nil
		}
	}
	if n.running.Err() != nil {
		return command.Reply{}, errStopping()
	}
	return command.Reply{}, transport.Errorf(command.CodeBusy, "nobody waits for the lock any more: %v; the waiter still stands in its queue until it is cancelled", err)
}

// Events implements transport.Node.
func (n *Node) Events(ctx context.Context, after command.Position, most int, wanted func(*fsm.Event) bool, wait bool) (transport.EventPage, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(n.running, cancel)()
	return n.events.Read(ctx, after, most, wanted, wait)
}
