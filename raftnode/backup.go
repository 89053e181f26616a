package raftnode

import (
	"context"
	"encoding/binary"
	"io"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode/internal/request"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/peer"
)

// Backup implements transport.Admin. Any node can take one, with its own copy of the state.
func (n *Node) Backup(ctx context.Context) (io.WriterTo, error) {
	for {
		index, err := n.acknowledged(ctx)
		if err != nil {
			return nil, err
		}
		if index > 0 {
			if err := n.progress.WaitIndex(ctx, index); err != nil {
				return nil, n.loadingUnlessReady(transport.Errorf(command.CodeBusy,
					"this node has not caught up with its leader: %v; nothing was written, retry", err))
			}
			return n.machine.Snapshot(), nil
		}
	}
}

// acknowledged returns a log index that covers every write acknowledged before the call, or 0 if
// the leader changed meanwhile.
func (n *Node) acknowledged(ctx context.Context) (index uint64, err error) {
	if err := n.refusal(); err != nil {
		return 0, err
	}
	route, _ := n.leadership.route()
	term := uint64(0)
	if engine := n.engine(); engine != nil {
		term = engine.CurrentTerm()
	}
	if route.known() {
		index = n.lastIndexOf(ctx, route.leader)
	}
	// Only a leader with a quorum answers a read. If that is still the node that reported the index,
	// it was the leader throughout. Without a leader, the read waits for one.
	read := command.Get{Name: command.Name{Key: command.ReservedPrefix + "fence:"}}
	// Unlike Execute, stream also works while the machine version is too old for clients.
	r := request.New(request.Reads, n.OpenLane(), read)
	if err := n.stream(ctx, r, func([]command.Reply) {}); err != nil {
		return 0, err
	}
	if now, _ := n.leadership.route(); now.leader != route.leader || n.raft.CurrentTerm() != term {
		return 0, nil
	}
	return index, nil
}

// lastIndexOf returns the last index of a node's log, or 0 if it does not respond.
func (n *Node) lastIndexOf(ctx context.Context, target peer.Target) uint64 {
	if target.NodeID == n.self().NodeID {
		return n.raft.LastIndex()
	}
	answer, err := n.ask(ctx, target, classLastIndex, nil)
	if err != nil {
		return 0
	}
	index, _ := binary.Uvarint(answer)
	return index
}
