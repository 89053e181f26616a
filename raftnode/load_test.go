package raftnode_test

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode"
	"github.com/coordd/coordd/raftnode/clustertest"
)

func TestNodeReportsItsOwnAndItsLeadersShortageOfCPU(t *testing.T) {
	t.Parallel()
	testShortageOfCPU(t, true)
}

func TestNodeInAnApplicationReportsNoShortageOfCPU(t *testing.T) {
	t.Parallel()
	testShortageOfCPU(t, false)
}

func testShortageOfCPU(t *testing.T, dedicated bool) {
	configure := func(_ int, config *raftnode.Config) { config.DedicatedProcess = dedicated }
	inBubble(t, clustertest.Options{Configure: configure}, func(t *testing.T, c *clustertest.Cluster) {
		leader, follower := c.AwaitLeader(-1), c.Follower()
		var starved atomic.Int64
		for i := range c.Size() {
			c.Node(i).DelayCPU(func() time.Duration {
				if starved.Load() == int64(i) {
					return 20 * time.Millisecond
				}
				return 0
			})
		}
		want := func(node int, short bool) {
			t.Helper()
			for range 10 {
				c.Node(node).Load()
				time.Sleep(100 * time.Millisecond)
			}
			if got := c.Node(node).Load().ShortOfCPU; got != (short && dedicated) {
				t.Errorf("leader %d, starved %d: node %d reports %t", leader, starved.Load(), node, got)
			}
		}
		for _, node := range []int{-1, leader, -1, follower} {
			starved.Store(int64(node))
			want(follower, node >= 0)
			want(leader, node == leader)
		}
		before := c.Node(follower).Load().Applied
		c.Do(leader, set("a", "1"), set("b", "2"))
		time.Sleep(time.Second)
		if applied := c.Node(follower).Load().Applied - before; applied < 2 {
			t.Errorf("the follower has counted %d of the leader's 2 commands", applied)
		}
	})
}

func TestEveryNodeReportsTheLeadersBacklog(t *testing.T) {
	t.Parallel()
	inBubble(t, clustertest.Options{Unchecked: true}, func(t *testing.T, c *clustertest.Cluster) {
		setDelays(c, 0, 100*time.Millisecond)
		// 100 of these requests fill an entry.
		for _, callers := range []int{150, 600, 150} {
			var running sync.WaitGroup
			end := time.Now().Add(time.Second)
			for i := range callers {
				var op command.Delete
				for j := range 20 {
					op.Names = append(op.Names, command.Name{Key: fmt.Sprint(i, "/", j)})
				}
				running.Go(func() {
					for time.Now().Before(end) {
						if _, err := c.Try(i%c.Size(), op); err != nil {
							t.Error(err)
							return
						}
					}
				})
			}
			time.Sleep(900 * time.Millisecond)
			for i := range c.Size() {
				c.Node(i).Load() // a follower asks its leader
				time.Sleep(time.Millisecond)
				if got, want := c.Node(i).Load().Backlogged, callers == 600; got != want {
					t.Errorf("%d callers: node %d reports %t, want %t", callers, i, got, want)
				}
			}
			running.Wait()
		}
	})
}
