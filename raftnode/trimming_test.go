package raftnode_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/testkit/testsize"
	"github.com/coordd/coordd/raftnode"
	"github.com/coordd/coordd/raftnode/clustertest"
)

func TestSlowEntriesTriggerSnapshot(t *testing.T) {
	t.Parallel()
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

// The snapshot takes eight seconds to send. Meanwhile the leader takes a new one every second or
// two, and would keep only one second of entries.
func TestFollowerOnSlowLinkCatchesUpWithBusyLeader(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for name, c := range map[string]struct {
		threshold uint64
		applyTime time.Duration
	}{
		"snapshots by number": {threshold: 10},
		"snapshots by time":   {threshold: 1 << 20, applyTime: time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			configure := func(_ int, config *raftnode.Config) {
				config.Network = narrow{config.Network, 256 << 10}
				config.SnapshotThreshold, config.TrailingLogs = c.threshold, 10
				config.SnapshotInterval = time.Second
			}
			options := clustertest.Options{Founded: true, Configure: configure}
			inBubble(t, options, func(t *testing.T, cluster *clustertest.Cluster) {
				leader, follower := cluster.AwaitLeader(-1), cluster.Follower()
				cluster.Kill(follower)
				for i := range 64 {
					name := command.Name{Key: fmt.Sprint(i)}
					cluster.Do(leader, command.Set{Name: name, Value: make([]byte, 32<<10)})
				}
				write := func() {
					cluster.Do(leader, command.Set{Name: command.Name{Key: "k"}})
					cluster.Node(leader).ReplayTime().Add(c.applyTime)
					time.Sleep(100 * time.Millisecond)
				}
				for range 50 {
					write()
				}
				truncated := func(when string) {
					if left, err := cluster.Node(leader).TrimLog(1<<40, 0); err != nil || left > 45 {
						t.Errorf("%s, the leader keeps %d entries: %v", when, left, err)
					}
				}
				truncated("while the follower is down")
				returned := cluster.Restart(follower)
				for end := time.Now().Add(20 * time.Second); !returned.Status().Ready; write() {
					if time.Now().After(end) {
						t.Fatal("the follower has not caught up in the time of two snapshots")
					}
				}
				for range 50 {
					write()
				}
				truncated("after the follower has caught up")
			})
		})
	}
}
