//go:build integration

// These tests need real sockets, real files or the real clock, and an election timeout would make
// them depend on the speed of the machine. The build tag keeps them out of "go test ./...".

package raftnode_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode"
	"github.com/coordd/coordd/raftnode/clustertest"
)

// Over real sockets and files, any node serves, a killed leader's writes remain, and tokens grow.
func TestThreeNodesOnLoopbackSurviveTheirLeader(t *testing.T) {
	c := clustertest.Start(t, clustertest.Options{Loopback: true})
	for i := range c.Size() {
		c.Do(i, set("job", "me"))
	}
	before := c.Do(0, command.Fence{Name: command.Name{Key: "job"}})[0].Integer
	leader := c.AwaitLeader(-1)
	c.Kill(leader)
	next := c.AwaitLeader(leader)
	if got := c.Do(next, get("job"))[0]; string(got.Text) != "me" {
		t.Fatalf("after the leader's death job holds %q", got.Text)
	}
	c.Do(next, set("job", "you"))
	if after := c.Do(next, command.Fence{Name: command.Name{Key: "job"}})[0].Integer; after <= before {
		t.Fatalf("the token went from %d to %d", before, after)
	}
	c.Restart(leader)
	c.AwaitReady(leader)
	if got := c.Do(leader, get("job"))[0]; string(got.Text) != "you" {
		t.Fatalf("the restarted node answers %q", got.Text)
	}
}

// Two processes must never vote under one id. The one that is not where the configuration says
// stops, and the other goes on.
func TestNodeOnCopiedDirectoryStops(t *testing.T) {
	c := clustertest.Start(t, clustertest.Options{Loopback: true, Founded: true, Log: verboseLog()})
	original := c.Follower()
	c.StopNode(original)
	config := *c.Config(original)
	config.DataDir = filepath.Join(t.TempDir(), "copy")
	if err := os.CopyFS(config.DataDir, os.DirFS(c.Config(original).DataDir)); err != nil {
		t.Fatal(err)
	}
	c.Restart(original)
	c.AwaitReady(original)
	config.PeerAddress = "127.0.0.1:0"
	twin, err := raftnode.Open(config)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = twin.Stop(t.Context()) }()
	deadline := time.Now().Add(20 * time.Second)
	for ; twin.Err() == nil; time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("the copy goes on")
		}
	}
	if !strings.Contains(twin.Err().Error(), "a copy") {
		t.Errorf("the copy ends with: %v", twin.Err())
	}
	c.Do(original, set("job", "v"))
	awaitAddresses(t, c, time.Second)
}

// Release 0.1 stored the members' IP addresses, although their settings had host names. Its nodes
// all return together, so no leader can confirm the names.
func TestAddressChangesToHostName(t *testing.T) {
	skipAddressChangeUnderRace(t)
	for _, renamed := range []int{1, 3} {
		t.Run(fmt.Sprint(renamed, " of 3"), func(t *testing.T) {
			options := clustertest.Options{Loopback: true, Founded: true, Log: verboseLog()}
			c := clustertest.Start(t, options)
			c.Do(0, set("held", "me"))
			for i := range renamed {
				c.StopNode(i)
			}
			for i := range renamed {
				config := c.Config(i)
				config.PeerAddress = strings.Replace(config.PeerAddress, "127.0.0.1", "localhost", 1)
				c.Restart(i)
			}
			for i := range renamed {
				c.AwaitReady(i)
			}
			awaitAddresses(t, c, 20*time.Second)
			if value := c.Do(0, get("held"))[0].Text; string(value) != "me" {
				t.Errorf("the value is %q", value)
			}
		})
	}
}

// A log of a few hundred large entries is trimmed, although Raft would keep 8,192 of them.
func TestLogIsTruncatedBySize(t *testing.T) {
	c := clustertest.Start(t, clustertest.Options{})
	leader := c.AwaitLeader(-1)
	set := command.Set{Name: command.Name{Key: "k"}, Value: make([]byte, command.MaxValueBytes)}
	for range 160 { // 10 MiB
		c.Do(leader, set)
	}
	if c.Node(leader).ReplayTime().Load() == 0 {
		t.Error("the entries added no replay time")
	}
	if left, err := c.Node(leader).TrimLog(11<<20, 0); err != nil || left < 160 {
		t.Fatalf("%d entries are left of a short log: %v", left, err)
	}
	left, err := c.Node(leader).TrimLog(8<<20, 3<<20)
	if err != nil || left < 16 || left > 64 {
		t.Fatalf("%d entries are left, not 3 MiB of them: %v", left, err)
	}
	c.Do(leader, set)
}
