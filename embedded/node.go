package embedded

import (
	"context"
	"errors"
	"fmt"
	"net"

	"github.com/coordd/coordd/raftnode"
	"github.com/coordd/coordd/transport/resp"
)

// Node is one node with the door through which clients reach it.
type Node struct {
	*raftnode.Node

	door     *resp.Server
	endpoint string
	served   chan error
}

// Open starts a node, and opens its Redis door at an address such as "127.0.0.1:7379"; port 0 takes
// any that is free. It returns before the node serves: [raftnode.Node.WaitReady] waits until it has
// found the others that its configuration names. The door asks for no password and does not
// encrypt, so keep it on loopback or in a network of your own.
func Open(config raftnode.Config, redisAddress string) (*Node, error) {
	listener, err := net.Listen("tcp", redisAddress)
	if err != nil {
		return nil, fmt.Errorf("the Redis door: %w", err)
	}
	n := &Node{endpoint: listener.Addr().String(), served: make(chan error, 1)}
	if config.RedisAdvertise == "" {
		config.RedisAdvertise = n.endpoint
	}
	if n.Node, err = raftnode.Open(config); err != nil {
		return nil, errors.Join(err, listener.Close())
	}
	if n.door, err = resp.NewServer(resp.Config{Node: n.Node, Admin: n.Node,
		Logger: config.Logger}); err != nil {
		atOnce, cancel := context.WithCancel(context.Background())
		cancel()
		return nil, errors.Join(err, listener.Close(), n.Node.Stop(atOnce))
	}
	go func() { n.served <- n.door.Serve(listener) }()
	return n, nil
}

// Endpoint is the host:port of the node's Redis door, for client.Options.
func (n *Node) Endpoint() string { return n.endpoint }

// Stop ends the door, so that nobody waits for an answer, and then the node. What has not ended
// with the context is cut off; what was committed is safe either way.
func (n *Node) Stop(ctx context.Context) error {
	err := n.door.Shutdown(ctx)
	if served := <-n.served; !errors.Is(served, resp.ErrServerClosed) {
		err = errors.Join(err, served)
	}
	return errors.Join(err, n.Node.Stop(ctx))
}
