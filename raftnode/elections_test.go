package raftnode_test

import (
	"sync"
	"testing"
	"time"

	"github.com/coordd/coordd/raftnode/clustertest"
)

func slowDownDisks(c *clustertest.Cluster, delay time.Duration) {
	for i := range c.Size() {
		c.Disk(i).SetSyncDelay(delay)
	}
}

func TestFailoverOnSlowDisksNeedsOneElection(t *testing.T) {
	t.Parallel()
	const write = 60 * time.Millisecond
	for _, nodes := range []int{3, 5} {
		inBubble(t, clustertest.Options{Nodes: nodes}, func(t *testing.T, c *clustertest.Cluster) {
			leader, follower := c.Leader(), c.Follower()
			c.Do(leader, set("k", "v"))
			time.Sleep(time.Millisecond)
			slowDownDisks(c, write)
			term, killed := c.Node(leader).Status().Term, time.Now()
			c.Kill(leader)
			c.Do(follower, set("k", "v"))
			// Two votes, the no-op, the barrier, the clock offset and the command.
			if writes := time.Since(killed) / write; writes > 6 {
				t.Errorf("%d nodes: the failover took %d sequential writes", nodes, writes)
			}
			var candidates uint64
			for i := range nodes {
				if i != leader {
					candidates += c.Node(i).Metrics().EarlyElections.Load()
				}
			}
			if terms := c.Node(follower).Status().Term - term; terms != 1 || candidates != 1 {
				t.Errorf("%d nodes: %d terms and %d candidates", nodes, terms, candidates)
			}
			wantClientsKept(t, c, leader)
		})
	}
}

// The followers have received the same entries, but still write the first of them.
func TestFailoverWithQueuedAppendsNeedsOneElection(t *testing.T) {
	t.Parallel()
	const write = 60 * time.Millisecond
	failover := func(t *testing.T, c *clustertest.Cluster) {
		leader, follower := c.Leader(), c.Follower()
		setDelays(c, time.Millisecond, write)
		// The follower after the leader is the candidate. The other one writes faster.
		c.Disk((leader + 2) % 3).SetSyncDelay(write / 10)
		term := c.Node(leader).Status().Term
		var writers sync.WaitGroup
		for _, key := range []string{"a", "b", "c"} {
			writers.Go(func() { c.Do(follower, set(key, "v")) })
			time.Sleep(write / 6)
		}
		c.Kill(leader)
		writers.Wait()
		c.Do(follower, set("k", "v"))
		if terms := c.Node(follower).Status().Term - term; terms != 1 {
			t.Errorf("the failover took %d terms", terms)
		}
	}
	for range 10 { // the order of the appends and the election varies
		inBubble(t, withOrderedIDs(3), failover)
	}
}

// Two votes and their round trip outlast the longest random election timeout of 600 ms.
func TestElectionsBackOff(t *testing.T) {
	t.Parallel()
	inBubble(t, clustertest.Options{}, func(_ *testing.T, c *clustertest.Cluster) {
		old := c.Leader()
		one, other := (old+1)%3, (old+2)%3
		c.Isolate(old)
		slowDownDisks(c, 280*time.Millisecond)
		c.Network.SetDelay(hostOf(one), hostOf(other), 25*time.Millisecond)
		c.Network.SetDelay(hostOf(other), hostOf(one), 25*time.Millisecond)
		next := c.AwaitLeader(old)
		c.AwaitReady(next)
		c.Do(next, set("k", "v"))
	})
}

// A write and a round trip together outlast the leader's lease.
func TestLeaderStaysWhileFollowersWrite(t *testing.T) {
	t.Parallel()
	inBubble(t, clustertest.Options{}, func(t *testing.T, c *clustertest.Cluster) {
		leader := c.Leader()
		term := c.Node(leader).Status().Term
		slowDownDisks(c, 295*time.Millisecond)
		for i := range c.Size() {
			c.Network.SetDelay(hostOf(leader), hostOf(i), 30*time.Millisecond)
		}
		for range 30 {
			c.Do(leader, set("k", "v"))
		}
		wantClientsKept(t, c, -1)
		if c.Node(leader).Status().Term != term {
			t.Error("the leader has changed")
		}
	})
}
