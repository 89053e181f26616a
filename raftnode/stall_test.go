package raftnode_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/testkit/testsize"
	"github.com/coordd/coordd/raftnode"
	"github.com/coordd/coordd/raftnode/clustertest"
)

// A slow write causes at most a leader change. No process exits, and the clients of the stalled
// node are served like all others.
func TestS26_StalledWriteStopsNoNode(t *testing.T) {
	t.Parallel()
	for _, stall := range []time.Duration{
		350 * time.Millisecond, 650 * time.Millisecond, 2100 * time.Millisecond, 9 * time.Second,
	} {
		for _, atLeader := range []bool{false, true} {
			testsize.Sample(t, fmt.Sprint(stall, " client of the leader ", atLeader), func(t *testing.T) {
				inBubble(t, clustertest.Options{Founded: true}, func(t *testing.T, c *clustertest.Cluster) {
					c.Do(0, command.SessionOpen{TTLMilliseconds: 2000})
					time.Sleep(10 * time.Second)
					leader := c.AwaitLeader(-1)
					at := leader
					if !atLeader {
						at = (leader + 1) % c.Size()
					}
					c.Disk(leader).SetSyncDelay(stall)
					start := time.Now()
					c.Do(at, set("during", "v"))
					took := time.Since(start)
					if took > 1500*time.Millisecond {
						t.Errorf("the write took %s", took)
					}
					t.Log("the write took", took)
					c.Do(at, set("after", "v"))
					time.Sleep(stall)
					c.Disk(leader).SetSyncDelay(0)
					time.Sleep(2 * time.Second)
					for i := range c.Size() {
						if status := c.Node(i).Status(); !status.Ready {
							t.Errorf("node %d is not ready: %s", i, status.ReadyReason)
						}
						if c.Do(i, get("during"))[0].IsNil() || c.Do(i, get("after"))[0].IsNil() {
							t.Errorf("node %d has lost a write", i)
						}
					}
				})
			})
		}
	}
}

// A disk that never comes back ends the process, as the last resort, long after another node leads.
func TestS26_PermanentDiskStallStopsNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{Founded: true, Log: verboseLog()})
		leader := c.AwaitLeader(-1)
		node := c.Node(leader)
		c.Disk(leader).SetSyncDelay(time.Hour)
		c.Do((leader+1)%3, set("k", "v"))
		c.AwaitLeader(leader)
		if err := node.Err(); err != nil {
			t.Errorf("the node whose disk hangs did not wait for it: %v", err)
		}
		time.Sleep(11 * time.Second)
		if node.Err() == nil {
			t.Error("after 11 s the node whose disk hangs still runs")
		}
		c.Disk(leader).SetSyncDelay(0)
	})
}

// Stopping a node whose disk hangs does not delay the failover.
func TestS26_StoppingLeaderWithStalledDiskIsReplacedPromptly(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{
			Founded: true, Log: verboseLog(),
			Configure: func(_ int, config *raftnode.Config) { config.EntriesInFlight = 1 },
		})
		leader := c.AwaitLeader(-1)
		c.Disk(leader).SetSyncDelay(time.Hour)
		go func() { _, _ = c.Try((leader+1)%3, set("hangs", "v")) }()
		time.Sleep(100 * time.Millisecond)
		stopped := make(chan struct{})
		go func() {
			defer close(stopped)
			ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
			defer cancel()
			_ = c.Node(leader).Stop(ctx)
		}()
		start := time.Now()
		c.Do((leader+1)%3, set("after", "v"))
		if took := time.Since(start); took > 1500*time.Millisecond {
			t.Errorf("the others went on after %s", took)
		}
		c.Disk(leader).SetSyncDelay(0)
		<-stopped
	})
}
