package raftnode

import (
	"context"
	"encoding/binary"
	"io"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/peer"
)

// Backup implements transport.Backer. Any node can take one, with its own copy of the state.
func (n *Node) Backup(ctx context.Context) (io.WriterTo, error) {
	for {
		index, err := n.acknowledged(ctx)
		if err != nil {
			return nil, err
		}
		if index > 0 {
			if err := n.progress.WaitIndex(ctx, index); err != nil {
				return nil, transport.Errorf(command.CodeBusy,
					"this node has not caught up with its leader: %v; nothing was written, retry", err)
			}
			return n.machine.Snapshot(), nil
		}
	}
}

// acknowledged is a log index that covers all that was acknowledged before the call. It is 0 when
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
	// A read is only answered by a leader that a majority follows: if that is still the one that was
	// asked, it led all the time. Without a leader the read waits for one.
	read := command.Get{Name: command.Name{Key: command.ReservedPrefix + "fence:"}}
	if _, err := n.Execute(ctx, n.OpenLane(), []command.Op{read}); err != nil {
		return 0, err
	}
	if now, _ := n.leadership.route(); now.leader != route.leader || n.raft.CurrentTerm() != term {
		return 0, nil
	}
	return index, nil
}

// lastIndexOf is the end of a node's log, 0 when it does not answer.
func (n *Node) lastIndexOf(ctx context.Context, target peer.Target) uint64 {
	if target.NodeID == n.self().NodeID {
		return n.raft.LastIndex()
	}
	answer, err := n.port.Forward(ctx, target, []byte{byte(classLastIndex)})
	if err != nil {
		return 0
	}
	index, _ := binary.Uvarint(answer)
	return index
}
