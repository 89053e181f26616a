package embedded_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/embedded"
	"github.com/coordd/coordd/raftnode"
)

// takeLock starts a cluster, acquires a lock and returns its token.
func takeLock(t *testing.T, options embedded.Options) uint64 {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cluster, err := embedded.Start(ctx, options)
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := cluster.Stop(ctx); err != nil {
			t.Error(err)
		}
	}()
	locks, err := client.Dial(ctx, client.Options{Endpoints: cluster.Endpoints()})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = locks.Close() }()
	session, err := locks.OpenSession(ctx, client.SessionOptions{})
	if err != nil {
		t.Fatal(err)
	}
	held, err := session.Lock(ctx, "job")
	if err != nil {
		t.Fatal(err)
	}
	if err := session.Close(ctx); err != nil {
		t.Error(err)
	}
	return held.Token()
}

func TestClusterRestartsFromDirectory(t *testing.T) {
	t.Parallel()
	persistent := embedded.Options{Directory: t.TempDir()}
	first := takeLock(t, persistent)
	if second := takeLock(t, persistent); second <= first {
		t.Errorf("token %d after %d", second, first)
	}
	persistent.Nodes = 1
	if _, err := embedded.Start(t.Context(), persistent); err == nil ||
		!strings.Contains(err.Error(), "a cluster of 3 nodes, not of 1") {
		t.Errorf("restart with a different node count: %v", err)
	}
}

func TestSingleNode(t *testing.T) {
	t.Parallel()
	if token := takeLock(t, embedded.Options{Nodes: 1}); token == 0 {
		t.Error("no token")
	}
}

// A failed start leaves nothing running, and the error names the node.
func TestStartFailure(t *testing.T) {
	t.Parallel()
	_, err := embedded.Start(t.Context(), embedded.Options{Configure: func(node int,
		config *raftnode.Config) {
		if node == 1 {
			config.BootstrapExpect = -1
		}
	}})
	if err == nil || !strings.Contains(err.Error(), "node 2") {
		t.Errorf("got %v", err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	noBootstrap := func(_ int, config *raftnode.Config) { config.BootstrapExpect = 0 }
	if _, err := embedded.Start(ctx, embedded.Options{Configure: noBootstrap}); err == nil {
		t.Error("Start succeeded although no node bootstraps the cluster")
	}
}
