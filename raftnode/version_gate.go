package raftnode

import (
	"context"
	"slices"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode/internal/request"
	"github.com/coordd/coordd/raftnode/internal/syncutil"
)

// A node stops at a command of a machine version that it does not know. No such command is proposed
// until this node has applied the entry that raised the version, to which every member has agreed.

// versionPoll is how often a waiting command checks whether the version has risen.
const versionPoll = 5 * time.Millisecond

// streamSupported is stream for a cluster that may not have the newest machine version. It rejects
// the commands that need a later one, and runs the others.
func (n *Node) streamSupported(
	ctx context.Context, r request.Request, deliver func([]command.Reply),
) error {
	if n.machine.Version() < command.VersionCapacity && isOversized(&r) {
		n.awaitVersion(ctx, command.VersionCapacity) // otherwise the older limits reject it
	}
	for len(r.Ops) > 0 {
		count := n.supported(r.Ops)
		if count == 0 {
			n.awaitVersion(ctx, command.SinceOf(r.Ops[0]))
			count = n.supported(r.Ops)
		}
		if count == 0 {
			deliver([]command.Reply{n.unsupported(r.Ops[0])})
			count = 1
		} else if err := n.stream(ctx, r.Slice(0, count), deliver); err != nil {
			return err
		}
		r = r.Slice(count, len(r.Ops))
	}
	return nil
}

// isOversized reports whether a write exceeds the limits before command.VersionCapacity.
func isOversized(r *request.Request) bool {
	for i, op := range r.Ops {
		if r.Profiles[i].Oversized || isWrite(op) && r.Exceeds(i, request.MaxPlainBytes) {
			return true
		}
	}
	return false
}

// supported returns how many of the first ops the cluster's machine version has.
func (n *Node) supported(ops []command.Op) int {
	version := n.machine.Version()
	tooNew := func(op command.Op) bool { return command.SinceOf(op) > version }
	if i := slices.IndexFunc(ops, tooNew); i >= 0 {
		return i
	}
	return len(ops)
}

// awaitVersion waits for a version that is about to be raised, as in a new cluster. It returns as
// soon as a member reports that it does not agree.
func (n *Node) awaitVersion(ctx context.Context, version uint32) {
	ctx, cancel := context.WithTimeout(ctx, n.config.queueTimeout())
	defer cancel()
	defer context.AfterFunc(n.running, cancel)()
	for ctx.Err() == nil && n.machine.Version() < version && !n.versions.reason().certain {
		syncutil.Sleep(ctx, versionPoll)
	}
}

func (n *Node) unsupported(op command.Op) command.Reply {
	return command.Errorf(command.CodeGeneric,
		"the command needs machine version %d, and the cluster has version %d; nothing was done; "+
			"\"coordd status\" says why the version does not rise",
		command.SinceOf(op), n.machine.Version())
}
