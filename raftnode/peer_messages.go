package raftnode

import (
	"context"
	"sync"
	"time"

	"github.com/coordd/coordd/transport/peer"
)

// classSuspend extends the receiver's suspension. The reason follows.
const classSuspend frameClass = 30

// peerReply is the result of a request to one node.
type peerReply[T any] struct {
	from  peer.Target
	value T
	err   error
}

// askPeers calls ask for all targets concurrently, and returns the results in the targets' order.
func askPeers[T any](
	ctx context.Context, timeout time.Duration, targets []peer.Target,
	ask func(context.Context, peer.Target) (T, error),
) []peerReply[T] {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	replies := make([]peerReply[T], len(targets))
	var calls sync.WaitGroup
	for i, target := range targets {
		calls.Go(func() {
			value, err := ask(ctx, target)
			replies[i] = peerReply[T]{target, value, err}
		})
	}
	calls.Wait()
	return replies
}

// ask sends one message and returns the response.
func (n *Node) ask(
	ctx context.Context, to peer.Target, class frameClass, body []byte,
) ([]byte, error) {
	return n.port.Forward(ctx, to, append([]byte{byte(class)}, body...))
}

// askAll sends the same message to all targets.
func (n *Node) askAll(
	ctx context.Context, timeout time.Duration, targets []peer.Target, class frameClass, body []byte,
) []peerReply[[]byte] {
	return askPeers(ctx, timeout, targets, func(ctx context.Context, to peer.Target) ([]byte, error) {
		return n.ask(ctx, to, class, body)
	})
}

// otherMembers returns the voters and non-voters of the newest configuration, except this node.
func (n *Node) otherMembers() (others []peer.Target) {
	for _, server := range n.raft.GetConfiguration().Configuration().Servers {
		if target := targetOf(server); target.NodeID != n.self().NodeID {
			others = append(others, target)
		}
	}
	return others
}
