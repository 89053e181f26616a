//go:build integration

package cluster

import (
	"testing"

	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/internal/testkit/process"
	"github.com/coordd/coordd/test/jepsen-lite/network"
)

// The checkers that read the log are skipped unless it can be replayed from its beginning.
func TestLogBeginsAtTheFirstEntry(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	binary, err := localcluster.Build(t.Context(), t.TempDir())
	must(err)
	dir, net := t.TempDir(), network.New(1)
	defer net.Close()
	group := process.NewGroup(dir)
	defer group.Close(0)
	nodes, err := New(Config{Binary: binary, DataDir: dir, LogDir: dir, Nodes: 1}, group, net)
	must(err)
	must(nodes.Start())
	node := nodes.Nodes()[0]
	must(nodes.WaitReady(t.Context(), node))
	if status, err := node.Status(t.Context()); err != nil || status.CommitIndex > 1000 {
		t.Errorf("a new cluster is at entry %d (%v)", status.CommitIndex, err)
	}
}
