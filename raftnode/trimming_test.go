package raftnode_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode/clustertest"
)

func TestSlowEntriesTriggerSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{})
		leader := c.AwaitLeader(-1)
		for _, i := range []int{leader, c.Follower()} {
			node := c.Node(i)
			for step, want := range []bool{false, true, false, true} {
				before := node.NewestSnapshotIndex()
				c.Do(leader, command.Set{Name: command.Name{Key: "k"}})
				node.ReplayTime().Add(6 * time.Second)
				time.Sleep(2 * time.Second)
				if got := node.NewestSnapshotIndex() > before; got != want {
					t.Fatalf("node %d, step %d: new snapshot: %t, want %t", i, step, got, want)
				}
			}
		}
	})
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
