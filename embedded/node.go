package embedded

import (
	"context"
	"errors"
	"fmt"
	"net"

	"github.com/coordd/coordd/raftnode"
	"github.com/coordd/coordd/transport/resp"
)

// Node is a Raft node together with its Redis server.
type Node struct {
	*raftnode.Node

	server   *resp.Server
	endpoint string
	served   chan error
}

// Open starts a node that accepts Redis clients at redisAddress, such as "127.0.0.1:7379". Port 0
// selects a free port. Open returns before the node is ready; [raftnode.Node.WaitReady] waits until
// it has found the peers in its configuration. The listener has no authentication and no
// encryption, so keep it on loopback or in a private network.
func Open(config raftnode.Config, redisAddress string) (*Node, error) {
	listener, err := net.Listen("tcp", redisAddress)
	if err != nil {
		return nil, fmt.Errorf("listen for Redis clients: %w", err)
	}
	n := &Node{endpoint: listener.Addr().String(), served: make(chan error, 1)}
	if config.RedisAdvertise == "" {
		config.RedisAdvertise = n.endpoint
	}
	if n.Node, err = raftnode.Open(config); err != nil {
		return nil, errors.Join(err, listener.Close())
	}
	if n.server, err = resp.NewServer(resp.Config{Node: n.Node, Admin: n.Node,
		Logger: config.Logger}); err != nil {
		canceled, cancel := context.WithCancel(context.Background())
		cancel()
		return nil, errors.Join(err, listener.Close(), n.Node.Stop(canceled))
	}
	go func() { n.served <- n.server.Serve(listener) }()
	return n, nil
}

// Endpoint returns the host:port of the node's Redis listener, for client.Options.
func (n *Node) Endpoint() string { return n.endpoint }

// Stop shuts down the Redis server, so that no client waits for a reply, and then the node. Work
// that has not finished when ctx is done is aborted. Committed data is safe either way.
func (n *Node) Stop(ctx context.Context) error {
	err := n.server.Shutdown(ctx)
	if served := <-n.served; !errors.Is(served, resp.ErrServerClosed) {
		err = errors.Join(err, served)
	}
	return errors.Join(err, n.Node.Stop(ctx))
}
