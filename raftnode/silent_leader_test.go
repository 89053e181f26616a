package raftnode_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/coordd/coordd/internal/testkit/testsize"
	"github.com/coordd/coordd/raftnode"
	"github.com/coordd/coordd/raftnode/clustertest"
)

const defaultElectionTimeout = 300 * time.Millisecond

func earlyElections(c *clustertest.Cluster) (count uint64) {
	for i := range c.Size() {
		if node := c.Node(i); node != nil {
			count += node.Metrics().EarlyElections.Load()
		}
	}
	return count
}

// replaceLeader applies a fault to the leader, and returns how long the next write has taken.
func replaceLeader(c *clustertest.Cluster, fault func(int)) (old int, took time.Duration) {
	old = c.Leader()
	began := time.Now()
	fault(old)
	c.Do(c.AwaitLeader(old), set("k", "v"))
	return old, time.Since(began)
}

// crashLeader is replaceLeader for a dead process. Kill itself may wait for Raft to stop, so it is
// not part of the measured time.
func crashLeader(c *clustertest.Cluster) (old int, took time.Duration) {
	// In fake time, a periodic entry and the election could otherwise share one instant.
	time.Sleep(time.Microsecond)
	old, took = replaceLeader(c, func(i int) { c.Network.Crash(hostOf(i)) })
	c.Kill(old)
	return old, took
}

// Raft's random timer sometimes fires in a majority before the poll, and then decides the election.
// The test therefore judges most failovers and not all. Raft alone is never this fast, because its
// leader also waits 100 ms for the clock of the old one.
func TestSilentLeaderIsReplacedAfterOneElectionTimeout(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, nodes := range []int{3, 5} {
		for _, timeout := range []time.Duration{defaultElectionTimeout, 3 * time.Second} {
			options := clustertest.Options{
				Nodes:     nodes,
				Configure: func(_ int, config *raftnode.Config) { config.RaftTimeout = timeout },
			}
			var late []time.Duration
			for range 5 {
				inBubble(t, options, func(_ *testing.T, c *clustertest.Cluster) {
					_, took := replaceLeader(c, c.Isolate)
					if took > timeout+60*time.Millisecond {
						late = append(late, took)
					}
				})
			}
			if len(late) > 2 {
				t.Errorf("%d nodes with a timeout of %s: of five failovers, these were late: %v",
					nodes, timeout, late)
			}
		}
	}
}

func TestSilenceBelowTheElectionTimeoutKeepsTheLeader(t *testing.T) {
	t.Parallel()
	inBubble(t, clustertest.Options{}, func(t *testing.T, c *clustertest.Cluster) {
		leader := c.Leader()
		term := c.Node(leader).Status().Term
		for range 10 {
			c.Do(leader, set("k", "v"))
			time.Sleep(time.Millisecond) // for the slower follower
			c.Isolate(leader)
			time.Sleep(defaultElectionTimeout - 10*time.Millisecond)
			c.Rejoin(leader)
			time.Sleep(time.Second)
		}
		if now := c.Node(leader).Status().Term; now != term {
			t.Errorf("the term went from %d to %d", term, now)
		}
	})
}

func TestMinorityThatIsCutOffDeposesNoLeader(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{3, 5} {
		inBubble(t, clustertest.Options{Nodes: nodes}, func(t *testing.T, c *clustertest.Cluster) {
			leader := c.Leader()
			term := c.Node(leader).Status().Term
			// The minority loses first only the leader, and then the whole majority.
			for _, unreachable := range []int{1, nodes/2 + 1} {
				var others []string
				for i := range unreachable {
					others = append(others, hostOf((leader+i)%nodes))
				}
				for _, milliseconds := range []time.Duration{290, 310, 340, 400, 700, 5000} {
					for i := nodes/2 + 1; i < nodes; i++ {
						c.Network.Isolate(hostOf((leader+i)%nodes), others...)
					}
					time.Sleep(milliseconds * time.Millisecond)
					for i := range nodes {
						c.Rejoin(i)
					}
					time.Sleep(time.Second)
				}
			}
			if now := c.Node(leader).Status().Term; now != term {
				t.Errorf("%d nodes: the term went from %d to %d", nodes, term, now)
			}
		})
	}
}

func TestElectionsForSilenceDoNotDelayOneForACrash(t *testing.T) {
	t.Parallel()
	inBubble(t, clustertest.Options{}, func(t *testing.T, c *clustertest.Cluster) {
		for range 15 { // every node reaches a backoff of several seconds
			old, _ := replaceLeader(c, c.Isolate)
			c.Rejoin(old)
			c.AwaitReady(old)
			time.Sleep(defaultElectionTimeout)
		}
		if _, took := crashLeader(c); took > 100*time.Millisecond {
			t.Errorf("the failover after a crash took %s", took)
		}
	})
}

// The successor of a leader with a stalled disk stores its term for longer than an election
// timeout. The other follower hears no leader meanwhile, and must not become a second candidate.
func TestSilenceStartsNoElectionBesideOneThatIsBeingStored(t *testing.T) {
	t.Parallel()
	for range 5 {
		inBubble(t, clustertest.Options{}, func(t *testing.T, c *clustertest.Cluster) {
			leader := c.Leader()
			slowDownDisks(c, 500*time.Millisecond)
			c.Disk(leader).SetSyncDelay(4 * time.Second)
			c.Do(c.Follower(), set("k", "v"))
			c.AwaitLeader(leader)
			if count := earlyElections(c); count != 0 {
				t.Errorf("%d followers campaigned beside the successor", count)
			}
			slowDownDisks(c, 0)
		})
	}
}

func TestDisableEarlyElectionLeavesFailoverToRaft(t *testing.T) {
	t.Parallel()
	// A follower with the setting also agrees to no poll, like a follower of release 0.12.
	for _, disabled := range []int{2, 3} {
		t.Run(fmt.Sprint(disabled, " nodes"), func(t *testing.T) {
			options := clustertest.Options{Configure: func(i int, config *raftnode.Config) {
				config.DisableEarlyElection = i < disabled
			}}
			inBubble(t, options, func(t *testing.T, c *clustertest.Cluster) {
				_, took := replaceLeader(c, c.Isolate)
				if count := earlyElections(c); count != 0 {
					t.Errorf("%d early elections, and a failover of %s", count, took)
				}
			})
		})
	}
}

// Nodes 0 and 1 fall silent whenever they lead. Raft's random timer decides a few elections,
// so the test judges most trials and not all.
func TestTwoWeakNodesDoNotKeepReplacingEachOther(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, nodes := range []int{3, 5} {
		var slow int
		for range 9 {
			inBubble(t, withOrderedIDs(nodes), func(_ *testing.T, c *clustertest.Cluster) {
				for c.Leader() > 1 {
					silenceLeader(c)
				}
				for elections := 0; elections < 2 && c.Leader() <= 1; elections++ {
					silenceLeader(c)
				}
				if c.Leader() <= 1 {
					slow++
				}
			})
		}
		if slow > 4 {
			t.Errorf("%d nodes: in %d of 9 trials, a weak node leads after two elections", nodes, slow)
		}
	}
}

// withOrderedIDs returns a cluster whose node IDs are in the order of the nodes' numbers.
func withOrderedIDs(nodes int) clustertest.Options {
	return clustertest.Options{Nodes: nodes, Configure: func(i int, config *raftnode.Config) {
		config.NodeID = fmt.Sprint("n", i)
	}}
}

// silenceLeader cuts the leader off until it is replaced, and waits until all know it as ready.
func silenceLeader(c *clustertest.Cluster) {
	old, _ := replaceLeader(c, c.Isolate)
	c.Rejoin(old)
	c.AwaitReady(old)
	time.Sleep(3 * time.Second)
}

// Only node 0 is killed, whenever silences have made it the leader. The other two nodes therefore
// never restart, and would keep doubling their backoff for crashes.
func TestCrashesBetweenSilencesAreHandledAtOnce(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	inBubble(t, clustertest.Options{}, func(t *testing.T, c *clustertest.Cluster) {
		for round := range 20 {
			for silenceLeader(c); c.Leader() != 0; {
				silenceLeader(c)
			}
			old, took := crashLeader(c)
			if took > 100*time.Millisecond {
				t.Errorf("round %d: the failover after a crash took %s", round, took)
			}
			c.Restart(old)
			c.AwaitReady(old)
			time.Sleep(time.Second)
		}
	})
}

// The new leader first hears only its own clock and a wrong one, and cannot tell which is right.
func TestWrongClockIsOutvotedWhenTheSilentLeaderReturns(t *testing.T) {
	t.Parallel()
	for _, cut := range []time.Duration{350 * time.Millisecond, 2 * time.Second} {
		inBubble(t, clustertest.Options{}, func(t *testing.T, c *clustertest.Cluster) {
			leader, follower := c.Leader(), c.Follower()
			c.Clock(follower).SetWallOffset(-time.Hour)
			c.Isolate(leader)
			time.Sleep(cut)
			c.Rejoin(leader)
			time.Sleep(5 * time.Second)
			if off := time.Until(unixNow(t, c, follower)).Abs(); off > 2*time.Second {
				t.Errorf("after a cut of %s, TIME is off by %s", cut, off)
			}
		})
	}
}
