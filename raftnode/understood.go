package raftnode

import (
	"context"
	"slices"
	"time"

	"github.com/coordd/coordd/fsm/command"
)

// Some commands came with a later machine version. Nodes of before it would stop at an entry that
// has one, so none is proposed before every member has agreed to the version: this node then has
// applied the entry that raised it, and every later entry comes behind that one.

// versionPoll is how often a command looks whether the version has risen that it waits for.
const versionPoll = 5 * time.Millisecond

// streamUnderstood is stream for a cluster that may not have the newest machine version. It refuses
// the commands that need a later one, alone.
func (n *Node) streamUnderstood(
	ctx context.Context,
	lane uint64,
	ops []command.Op,
	deliver func([]command.Reply),
) error {
	if n.machine.Version() < largeRequestsVersion && slices.ContainsFunc(ops, isLargeRequest) {
		n.awaitVersion(ctx, largeRequestsVersion) // if it does not come, the old limits refuse them
	}
	for len(ops) > 0 {
		known := n.understood(ops)
		if known == 0 {
			n.awaitVersion(ctx, command.SinceOf(ops[0]))
			if known = n.understood(ops); known == 0 {
				deliver([]command.Reply{n.notUnderstood(ops[0])})
				ops = ops[1:]
				continue
			}
		}
		if err := n.stream(ctx, lane, ops[:known], deliver); err != nil {
			return err
		}
		ops = ops[known:]
	}
	return nil
}

// isLargeRequest reports whether an op may be beyond the sizes of machine versions before
// largeRequestsVersion.
func isLargeRequest(op command.Op) bool {
	switch op := op.(type) {
	case command.Confined:
		return isLargeRequest(op.Op)
	case command.Script:
		if len(op.Keys)+len(op.Arguments) > command.MaxScriptArguments {
			return true
		}
	case command.Numbered, command.HoldAcquire:
		return false
	}
	return !op.ReadOnly() && (weightOf(op) > command.MaxNamesPerCommand || exceeds(op, maxPlainBytes))
}

// understood is how many of the first ops the machine's version has.
func (n *Node) understood(ops []command.Op) int {
	version := n.machine.Version()
	for i, op := range ops {
		if command.SinceOf(op) > version {
			return i
		}
	}
	return len(ops)
}

// awaitVersion waits for a version that is about to come, as in a cluster that has just begun. It
// ends as soon as a member says that it does not agree.
func (n *Node) awaitVersion(ctx context.Context, version uint32) {
	ctx, cancel := context.WithTimeout(ctx, n.config.patience())
	defer cancel()
	defer context.AfterFunc(n.running, cancel)()
	ticker := time.NewTicker(versionPoll)
	defer ticker.Stop()
	for n.machine.Version() < version && !n.versions.reason().certain {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
}

func (n *Node) notUnderstood(op command.Op) command.Reply {
	return command.Errorf(command.CodeGeneric,
		"the command needs machine version %d, and the cluster has version %d; nothing was done; "+
			"\"coordd status\" says which member holds it back",
		command.SinceOf(op), n.machine.Version())
}
