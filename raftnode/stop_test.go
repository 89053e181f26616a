package raftnode_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode/clustertest"
)

func TestNodeStopsSoonWithoutQuorum(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{3, 5} {
		for first := range nodes {
			options := clustertest.Options{Nodes: nodes, Founded: true}
			inBubble(t, options, func(t *testing.T, c *clustertest.Cluster) {
				leader := c.AwaitLeader(-1)
				for i := range nodes {
					began := time.Now()
					c.StopNode((leader + first + i) % nodes)
					if took := time.Since(began); took > 2*time.Second {
						t.Errorf("stop %d of %d took %v", i+1, nodes, took)
					}
				}
			})
		}
	}
}

func TestStoppingNodeClosesItsSession(t *testing.T) {
	t.Parallel()
	for _, delay := range []time.Duration{0, 60 * time.Millisecond, 600 * time.Millisecond} {
		t.Run(fmt.Sprint("syncs take ", delay), func(t *testing.T) {
			inBubble(t, clustertest.Options{Founded: true}, func(t *testing.T, c *clustertest.Cluster) {
				leader, follower := c.AwaitLeader(-1), c.Follower()
				for i := range c.Size() {
					c.Disk(i).SetSyncDelay(delay)
				}
				c.StopNode(follower)
				time.Sleep(2 * delay)
				list := c.Do(leader, command.SessionList{Count: 10, Nodes: true})[0]
				if sessions, _ := list.Lookup("sessions"); len(sessions.Elements) != 2 {
					t.Errorf("%d node sessions remain, want 2", len(sessions.Elements))
				}
			})
		})
	}
}
