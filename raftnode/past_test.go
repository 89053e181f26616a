//go:build integration

package raftnode_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/coordd/coordd/raftnode/clustertest"
	"github.com/coordd/coordd/raftnode/store"
)

// A VM snapshot restores the whole directory. It is consistent, but the node has since voted and
// acknowledged entries, which the others remember.
func TestS34_RolledBackNodeDoesNotVote(t *testing.T) {
	c := clustertest.Start(t, clustertest.Options{Loopback: true, Founded: true, Log: verboseLog()})
	i := c.Follower()
	c.StopNode(i)
	config := c.Config(i)
	older := filepath.Join(t.TempDir(), "older")
	if err := os.CopyFS(older, os.DirFS(config.DataDir)); err != nil {
		t.Fatal(err)
	}
	c.Restart(i)
	c.AwaitReady(i)
	c.Do(i, set("job", "v"))
	c.Do(i, set("job", "w")) // reports that the previous entry is committed
	c.Kill(i)
	config.DataDir = older
	c.Restart(i)
	deadline := time.Now().Add(20 * time.Second)
	for ; c.Node(i).Err() == nil; time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("the node goes on with the older copy")
		}
	}
	if _, ok := errors.AsType[*store.ForgottenError](c.Node(i).Err()); !ok {
		t.Errorf("it ends with: %v", c.Node(i).Err())
	}
}
