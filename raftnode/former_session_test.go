package raftnode_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode/clustertest"
)

// The connections of a killed node are gone. Each of their waits would keep the lock for its TTL.
func TestARestartedNodeEndsTheWaitsOfItsFormerClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{})
		leader, killed := c.Leader(), c.Follower()
		acquire := command.HoldAcquire{
			Names: []string{"k"}, TTLMilliseconds: 50_000, WaitMilliseconds: 50_000,
		}
		c.Do(killed, acquire, acquire, acquire)
		c.Do(leader, acquire)
		c.Kill(killed)
		c.Restart(killed)
		c.AwaitReady(killed)
		time.Sleep(time.Second)
		if status := c.Node(leader).Status(); status.Locks != 1 || status.Waiters != 1 {
			t.Errorf("%d locks and %d waiters, not its lock and the other node's waiter",
				status.Locks, status.Waiters)
		}
	})
}
