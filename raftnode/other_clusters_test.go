package raftnode_test

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/raftnode"
	"github.com/coordd/coordd/raftnode/clustertest"
	"github.com/coordd/coordd/raftnode/recovery"
	"github.com/coordd/coordd/raftnode/store"
)

// withGrownCluster runs test on three voters that grew from node 0, which has no list to join. The
// key "job" is held.
func withGrownCluster(t *testing.T, test func(t *testing.T, c *clustertest.Cluster)) {
	inBubble(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *clustertest.Cluster) {
		for range 2 {
			if err := addVoter(t.Context(), c, 0, c.Add()); err != nil {
				t.Fatal(err)
			}
		}
		c.Do(0, lease("job", "A", time.Hour))
		// A change commits without one of the voters, which then refuses its vote to the new member.
		time.Sleep(time.Second)
		test(t, c)
	})
}

// wantRetired checks that node i has stopped, and that its directory does not start again.
func wantRetired(t *testing.T, c *clustertest.Cluster, i int, reason string) {
	t.Helper()
	wantError(t, c.Node(i).Err(), reason)
	c.StopNode(i)
	node, err := raftnode.Open(*c.Config(i))
	if err == nil {
		_ = node.Stop(t.Context())
	}
	wantError(t, err, reason, "coordd unretire")
}

func TestFounderWithoutListFoundsNoSecondCluster(t *testing.T) {
	t.Parallel()
	for name, down := range map[string][]int{"with a leader": nil, "without a leader": {2}} {
		t.Run(name, func(t *testing.T) {
			withGrownCluster(t, func(t *testing.T, c *clustertest.Cluster) {
				former := c.Node(0).Status()
				for _, i := range down {
					c.Kill(i)
				}
				loseDisk(t, c, 0)
				time.Sleep(30 * time.Second)
				if _, err := c.Try(0, lease("job", "B", time.Hour)); err == nil {
					t.Error("the emptied founder serves")
				}
				for _, i := range down {
					c.Restart(i)
				}
				awaitReason(t, c, 0, "waits to replace member "+former.NodeID)
			})
		})
	}
}

func TestFounderWaitsForListedNodes(t *testing.T) {
	t.Parallel()
	withGrownCluster(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Config(0).Join = []string{c.Config(1).PeerAddress, c.Config(2).PeerAddress}
		c.Kill(1)
		c.Kill(2)
		loseDisk(t, c, 0)
		time.Sleep(time.Minute)
		c.Restart(1)
		c.Restart(2)
		awaitReason(t, c, 0, "waits to replace member")
	})
}

func TestLoneFounderStopsWhenItsFormerClusterReturns(t *testing.T) {
	t.Parallel()
	for _, fromClock := range []bool{false, true} {
		withGrownCluster(t, func(t *testing.T, c *clustertest.Cluster) {
			c.Kill(1)
			c.Kill(2)
			if fromClock {
				useClockTokens(c.Config(0), testClockToken)
			}
			loseDisk(t, c, 0)
			c.AwaitReady(0)
			c.Restart(1)
			c.Restart(2)
			c.AwaitReady(1)
			wantRetired(t, c, 0, "bootstrapped cluster")
			if got := c.Do(1, get("job"))[0]; string(got.Text) != "A" {
				t.Errorf("job holds %q", got.Text)
			}
		})
	}
}

func TestLoneFounderIgnoresNodesThatWaitToJoin(t *testing.T) {
	t.Parallel()
	inBubble(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *clustertest.Cluster) {
		c.Kill(0)
		joiner := c.Add()
		c.Config(0).Join = []string{c.Config(joiner).PeerAddress}
		c.Config(0).DataDir, c.Config(0).OpenStores = t.TempDir(), store.NewMemory().Open
		c.Restart(0)
		c.AwaitReady(0)
		if err := addVoter(t.Context(), c, 0, joiner); err != nil {
			t.Fatal(err)
		}
	})
}

// backupOf returns the state in a backup of node i.
func backupOf(t *testing.T, c *clustertest.Cluster, i int) *fsm.Machine {
	t.Helper()
	backup, err := c.Node(i).Backup(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	var file bytes.Buffer
	if _, err := backup.WriteTo(&file); err != nil {
		t.Fatal(err)
	}
	state, err := recovery.ReadBackup(&file)
	if err != nil {
		t.Fatal(err)
	}
	return state
}

// restoreAt kills node i and gives it a new directory that replaces its cluster.
func restoreAt(t *testing.T, c *clustertest.Cluster, i int) {
	t.Helper()
	seedAt(t, c, i, backupOf(t, c, i), recovery.Options{Replace: true})
}

// seedAt kills node i and gives it a new directory with the state.
func seedAt(
	t *testing.T, c *clustertest.Cluster, i int, state *fsm.Machine, options recovery.Options,
) {
	t.Helper()
	c.Kill(i)
	config := c.Config(i)
	config.DataDir, config.NodeID, config.OpenStores = t.TempDir(), "", store.NewMemory().Open
	options.Now = time.Now()
	if _, err := recovery.WriteSeed(config.DataDir, state, options); err != nil {
		t.Fatal(err)
	}
}

func TestReplacedClusterStopsWhenItReturns(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*raftnode.Config){
		"old nodes dial the successor":  func(c *raftnode.Config) { c.Join = nil },
		"the successor dials old nodes": func(c *raftnode.Config) { c.PeerAddress = "new:7580" },
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, clustertest.Options{Founded: true}, func(t *testing.T, c *clustertest.Cluster) {
				restoreAt(t, c, 2)
				c.Kill(0)
				c.Kill(1)
				change(c.Config(2))
				c.Restart(2)
				c.AwaitReady(2)
				restoreAt(t, c, 2) // the first cluster is remembered through a second restore
				c.Restart(2)
				c.AwaitReady(2)
				c.Restart(0)
				c.Restart(1)
				time.Sleep(3 * time.Second)
				wantRetired(t, c, 0, "was replaced by cluster")
				wantRetired(t, c, 1, "was replaced by cluster")
				c.Do(2, lease("job", "B", time.Hour))
			})
		})
	}
}

// A restore at the address of a member must not take over from a cluster that still runs.
func TestRestoredNodeDoesNotReplaceRunningCluster(t *testing.T) {
	t.Parallel()
	inBubble(t, clustertest.Options{Founded: true}, func(t *testing.T, c *clustertest.Cluster) {
		restoreAt(t, c, 2)
		c.Config(2).Join = nil
		c.Restart(2)
		time.Sleep(30 * time.Second)
		if err := c.Node(2).Err(); err == nil || !strings.Contains(err.Error(), "still run") {
			t.Errorf("the restored node's error is %v", err)
		}
		c.Do(0, set("k", "v"))
	})
}

func TestWipedFoundersDoNotBootstrapBesideRunningMembers(t *testing.T) {
	t.Parallel()
	slow := func(i int, config *raftnode.Config) {
		config.RaftTimeout = time.Second
		if i >= 3 { // the founders find each other before a member reaches them
			config.Network = slowDials{config.Network, 1500 * time.Millisecond}
		}
	}
	inBubble(t, clustertest.Options{Configure: slow}, func(t *testing.T, c *clustertest.Cluster) {
		for range 2 {
			must(t, addVoter(t.Context(), c, 0, c.Add()))
		}
		time.Sleep(5 * time.Second)
		c.Stop()
		for i := range 3 {
			c.Config(i).DataDir, c.Config(i).OpenStores = t.TempDir(), store.NewMemory().Open
		}
		for i := range c.Size() {
			c.Restart(i)
		}
		time.Sleep(15 * time.Second)
		for i := range 3 {
			if id := c.Node(i).Status().ClusterID; id != "" {
				t.Errorf("node %d belongs to cluster %s", i, id)
			}
		}
	})
}

func TestOnlyOneOfTwoRecoveredNodesBootstraps(t *testing.T) {
	t.Parallel()
	inBubble(t, clustertest.Options{Founded: true}, func(t *testing.T, c *clustertest.Cluster) {
		state := backupOf(t, c, 0)
		c.Kill(2)
		for i := range 2 {
			seedAt(t, c, i, state, recovery.Options{Replace: true})
		}
		c.Restart(0)
		c.Restart(1)
		time.Sleep(20 * time.Second)
		winner := c.AwaitLeader(-1)
		c.Do(winner, set("k", "v"))
		wantError(t, c.Node(1-winner).Err(), "still run")
	})
}
