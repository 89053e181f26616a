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
		config.RaftTimeout = 50 * time.Millisecond // a single node waits this long to elect itself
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

// exampleLocker returns a Locker for a cluster of its own. ExampleLocker shows how to create one.
func exampleLocker() (locker *client.Locker, stop func()) {
	endpoint, stopNode := startExampleNode()
	options := client.Options{Endpoints: []string{endpoint}}
	// A forced unlock is pushed to a session only after its first keepalive.
	session := client.SessionOptions{RenewInterval: 100 * time.Millisecond}
	locker, err := client.NewLocker(options, session)
	must(err)
	return locker, func() {
		must(locker.Close(context.Background()))
		stopNode()
	}
}

// startCandidate stands for another process, which campaigns and leads until it is stopped.
func startCandidate(election *client.Election, value string) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error)
	go func() { done <- election.Run(ctx, client.SessionOptions{}, value, schedule) }()
	return func() {
		cancel()
		must(<-done)
	}
}
