package client_test

import (
	"context"
	"fmt"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/embedded"
	"github.com/coordd/coordd/raftnode"
)

// startExampleNode runs a cluster of one node in this process and tells its endpoint. The examples
// below take locks from it as they would from any other.
func startExampleNode() (endpoint string, stop func()) {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	// On a new port the node need not wait to hear from an earlier cluster, so it starts sooner.
	newPort := func(_ int, config *raftnode.Config) {
		config.Network, config.PeerAddress, config.Join = nil, "127.0.0.1:0", nil
	}
	cluster, err := embedded.Start(ctx, embedded.Options{Nodes: 1, Configure: newPort})
	must(err)
	return cluster.Endpoints()[0], func() { must(cluster.Stop(context.Background())) }
}

func must(err error) {
	if err != nil {
		panic(fmt.Sprint("the example cannot run: ", err))
	}
}

// exampleClient is connected to a cluster of its own.
func exampleClient() (cluster *client.Client, stop func()) {
	endpoint, stopNode := startExampleNode()
	cluster, err := client.Dial(context.Background(), client.Options{Endpoints: []string{endpoint}})
	must(err)
	return cluster, func() {
		must(cluster.Close())
		stopNode()
	}
}

// exampleSession is a session of a client, as a process would have.
func exampleSession(cluster *client.Client, name string) *client.Session {
	session, err := cluster.OpenSession(context.Background(), client.SessionOptions{Name: name})
	must(err)
	return session
}
