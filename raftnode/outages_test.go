package raftnode_test

import (
	"testing"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/testkit/testsize"
	"github.com/coordd/coordd/raftnode/clustertest"
)

// disturbances each happen to a cluster whose leader is given.
var disturbances = map[string]func(c *clustertest.Cluster, leader int, outage time.Duration){
	"the leader is cut off": func(c *clustertest.Cluster, leader int, outage time.Duration) {
		c.Isolate(leader)
		time.Sleep(outage)
		c.Rejoin(leader)
	},
	"a partition": func(c *clustertest.Cluster, _ int, outage time.Duration) {
		for i := range c.Size() {
			c.Isolate(i)
		}
		time.Sleep(outage)
		for i := range c.Size() {
			c.Rejoin(i)
		}
	},
	"the leader restarts": func(c *clustertest.Cluster, leader int, outage time.Duration) {
		restart(c, outage, leader)
	},
	"the followers restart": func(c *clustertest.Cluster, leader int, outage time.Duration) {
		restart(c, outage, (leader+1)%3, (leader+2)%3)
	},
	// The former leader has the longest log, so it is elected without having lived through the outage.
	"a restarted node leads": func(c *clustertest.Cluster, leader int, outage time.Duration) {
		survivor := (leader + 2) % 3
		c.Isolate(survivor)
		c.AbortConnections(leader, survivor) // or the next entry would arrive when it rejoins
		c.Do(leader, command.HoldAcquire{Names: []string{"other"}, TTLMilliseconds: 1000})
		c.Kill((leader + 1) % 3)
		c.Kill(leader)
		c.Rejoin(survivor)
		time.Sleep(outage)
		c.Restart(leader)
		c.AwaitReady(leader)
		c.Restart((leader + 1) % 3)
	},
	allRestart: func(c *clustertest.Cluster, _ int, outage time.Duration) {
		restart(c, outage, 0, 1, 2)
	},
}

const allRestart = "all nodes restart"

func restart(c *clustertest.Cluster, outage time.Duration, nodes ...int) {
	for _, i := range nodes {
		c.Kill(i)
	}
	time.Sleep(outage)
	for _, i := range nodes {
		c.Restart(i)
	}
}

// checkMinimumTime reserves a lock, disturbs the cluster, and checks that the lock becomes free at
// the right real time.
func checkMinimumTime(
	t *testing.T, c *clustertest.Cluster, outage time.Duration, disturb func(leader int),
) {
	t.Helper()
	minimum, leader := outage+30*time.Second, c.AwaitLeader(-1)
	try := command.HoldAcquire{Names: []string{"cron"}, TTLMilliseconds: 1000}
	run := try
	run.AtLeast = minimum.Milliseconds()
	asked := time.Now()
	if reply := c.Do(leader, run)[0]; reply.IsError() {
		t.Fatal(string(reply.Text))
	}
	time.Sleep(2 * time.Second)
	disturb(leader)
	for i := range c.Size() {
		c.AwaitReady(i)
	}
	time.Sleep(time.Until(asked.Add(minimum - 50*time.Millisecond)))
	if reply := c.Do(0, try)[0]; reply.Code != command.CodeHeld {
		t.Fatalf("the lock is free after %s of %s", time.Since(asked), minimum)
	}
	time.Sleep(150 * time.Millisecond)
	if reply := c.Do(0, try)[0]; reply.IsError() {
		t.Fatalf("after %s of %s: %s", time.Since(asked), minimum, reply.Text)
	}
}

func TestS38_OutageCountsAgainstMinimumTime(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for name, disturb := range disturbances {
		for _, outage := range []time.Duration{600 * time.Millisecond, 6 * time.Second, time.Minute} {
			t.Run(name+"/"+outage.String(), func(t *testing.T) {
				inBubble(t, clustertest.Options{}, func(t *testing.T, c *clustertest.Cluster) {
					checkMinimumTime(t, c, outage, func(leader int) { disturb(c, leader, outage) })
				})
			})
		}
	}
}

func TestS27_WallClockJumpDoesNotEndMinimumTime(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	const outage = 6 * time.Second
	for name, disturb := range disturbances {
		if name == allRestart {
			continue // only wall clocks can measure that
		}
		t.Run(name, func(t *testing.T) {
			inBubble(t, clustertest.Options{}, func(t *testing.T, c *clustertest.Cluster) {
				checkMinimumTime(t, c, outage, func(leader int) {
					for i := range c.Size() {
						c.Clock(i).SetWallOffset(time.Hour)
					}
					disturb(c, leader, outage)
				})
			})
		})
	}
}
