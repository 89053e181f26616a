package raftnode_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/testkit/testsize"
	"github.com/coordd/coordd/raftnode/clustertest"
	"github.com/coordd/coordd/raftnode/datadir"
	"github.com/coordd/coordd/raftnode/recovery"
	"github.com/coordd/coordd/raftnode/store"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// startCopy starts a restored node that knows no other node, and returns when it leads.
func startCopy(
	t *testing.T, c *clustertest.Cluster, state *fsm.Machine, options recovery.Options,
) int {
	t.Helper()
	i := c.Add()
	seedAt(t, c, i, state, options)
	c.Config(i).Join = nil
	c.Restart(i)
	time.Sleep(5 * time.Second)
	c.Do(i, get("k"))
	return i
}

// growCopy adds a voter that knows only the cluster of node first.
func growCopy(t *testing.T, c *clustertest.Cluster, first int) int {
	t.Helper()
	i := c.Add()
	c.Kill(i)
	config := c.Config(i)
	config.DataDir, config.OpenStores = t.TempDir(), store.NewMemory().Open
	config.Join = []string{c.Config(first).PeerAddress}
	c.Restart(i)
	must(t, addVoter(t.Context(), c, first, i))
	return i
}

// restartWithJoin restarts node i with other nodes in its list to join, and lets them meet.
func restartWithJoin(c *clustertest.Cluster, i int, others ...int) {
	c.StopNode(i)
	c.Config(i).Join = nil
	for _, other := range others {
		c.Config(i).Join = append(c.Config(i).Join, c.Config(other).PeerAddress)
	}
	c.Restart(i)
	time.Sleep(5 * time.Second)
}

func wantSuspended(t *testing.T, c *clustertest.Cluster, nodes ...int) {
	t.Helper()
	for _, i := range nodes {
		for _, op := range []command.Op{
			lease("job", "copy", time.Hour), command.SessionKeepAlive{}, command.RaiseTokens{Above: 1 << 52},
		} {
			_, err := c.Try(i, op)
			wantError(t, err, "restored copy")
		}
		awaitReason(t, c, i, "restored copy")
	}
}

func TestCopyIsSuspendedAndOriginalServes(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, size := range []int{1, 3} {
		testsize.Sample(t, fmt.Sprint(size, " nodes"), func(t *testing.T) {
			inBubble(t, clustertest.Options{Nodes: size}, func(t *testing.T, c *clustertest.Cluster) {
				first := startCopy(t, c, backupOf(t, c, 0), recovery.Options{})
				second, third := growCopy(t, c, first), growCopy(t, c, first)
				restartWithJoin(c, third, 0)
				wantSuspended(t, c, first, second, third)
				time.Sleep(90 * time.Second)
				if c.Node(first).Connected().Err() == nil || c.Node(third).Connected().Err() == nil {
					t.Error("the copy keeps its clients")
				}
				wantSuspended(t, c, first, second, third)
				for i := range size {
					c.Do(i, set("k", "v"))
				}
			})
		})
	}
}

func TestSuspensionSurvivesRestartAndLastsForQuietPeriod(t *testing.T) {
	t.Parallel()
	inBubble(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *clustertest.Cluster) {
		restored := startCopy(t, c, backupOf(t, c, 0), recovery.Options{Quiet: 2 * time.Minute})
		time.Sleep(3 * time.Minute)
		restartWithJoin(c, restored, 0)
		c.Kill(0)
		c.Kill(restored)
		c.Restart(restored)
		time.Sleep(115 * time.Second)
		wantSuspended(t, c, restored)
		time.Sleep(10 * time.Second)
		c.Do(restored, set("k", "v"))
		restartWithJoin(c, restored, 0)
		c.Do(restored, set("k", "v"))
	})
}

// The minority may be a forgotten machine, or the first node of the original to restart.
func TestCopyAndMinorityOfOriginalDoNotStopEachOther(t *testing.T) {
	t.Parallel()
	inBubble(t, clustertest.Options{Founded: true}, func(t *testing.T, c *clustertest.Cluster) {
		restored := startCopy(t, c, backupOf(t, c, 0), recovery.Options{})
		c.Kill(1)
		c.Kill(2)
		time.Sleep(5 * time.Second)
		restartWithJoin(c, restored, 0)
		c.Do(restored, set("k", "v"))
		c.Restart(1)
		time.Sleep(10 * time.Second)
		c.Do(0, set("k", "v"))
		wantSuspended(t, c, restored)
	})
}

func TestOneOfTwoCopiesIsSuspended(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for name, test := range map[string]struct {
		replace [2]bool
		winner  int
	}{
		"two drills":              {[2]bool{false, false}, 0},
		"two replacements":        {[2]bool{true, true}, 0},
		"replacement, then drill": {[2]bool{true, false}, 0},
		"drill, then replacement": {[2]bool{false, true}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *clustertest.Cluster) {
				state := backupOf(t, c, 0)
				c.Kill(0)
				var copies [2]int
				for i, replace := range test.replace {
					copies[i] = startCopy(t, c, state, recovery.Options{Replace: replace})
				}
				winner, loser := copies[test.winner], copies[1-test.winner]
				restartWithJoin(c, winner, loser)
				wantSuspended(t, c, loser)
				time.Sleep(90 * time.Second)
				wantSuspended(t, c, loser)
				c.Do(winner, set("k", "v"))
			})
		})
	}
}

func TestReplacingCopyDoesNotReplaceItsOriginal(t *testing.T) {
	t.Parallel()
	inBubble(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *clustertest.Cluster) {
		drill := startCopy(t, c, backupOf(t, c, 0), recovery.Options{})
		recovered := startCopy(t, c, backupOf(t, c, drill), recovery.Options{Replace: true})
		restartWithJoin(c, recovered, 0)
		wantSuspended(t, c, recovered)
		c.Do(0, set("k", "v"))
	})
}

func TestUnretiredClusterKeepsItsLocks(t *testing.T) {
	t.Parallel()
	inBubble(t, clustertest.Options{Founded: true}, func(t *testing.T, c *clustertest.Cluster) {
		mistake := startCopy(t, c, backupOf(t, c, 0), recovery.Options{Replace: true})
		c.Do(0, lease("job", "A", time.Hour))
		restartWithJoin(c, mistake, 0, 1, 2)
		c.Kill(mistake)
		for i := range 3 {
			wantRetired(t, c, i, "was replaced")
			_, err := datadir.Unretire(c.Config(i).DataDir)
			must(t, err)
			c.Restart(i)
		}
		c.AwaitReady(0)
		if holder := c.Do(0, get("job"))[0]; string(holder.Text) != "A" {
			t.Errorf("the lock is held by %q", holder.Text)
		}
	})
}

func TestUndeclaredReplacementFromOlderBuildIsIgnored(t *testing.T) {
	t.Parallel()
	inBubble(t, clustertest.Options{Nodes: 1}, func(_ *testing.T, c *clustertest.Cluster) {
		c.Node(0).RefusedAsReplaced("cluster a was replaced by cluster b, which was restored or " +
			"recovered from it and runs at drill:7580")
		c.Do(0, set("k", "v"))
	})
}

// A follower that has not installed the restored state yet does not know of the quiet period.
func TestLeaderRefusesForwardedCommandsInQuietPeriod(t *testing.T) {
	t.Parallel()
	inBubble(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *clustertest.Cluster) {
		state := backupOf(t, c, 0)
		c.Kill(0)
		leader := startCopy(t, c, state, recovery.Options{Quiet: time.Minute})
		follower := growCopy(t, c, leader)
		c.Node(follower).ForgetQuietPeriod()
		if _, err := c.Try(follower, lease("job", "B", time.Hour)); err == nil {
			t.Error("a lock was granted in the quiet period")
		}
		time.Sleep(time.Minute)
		c.Do(follower, set("k", "v"))
	})
}

func TestCommandQueuedBeforeSuspensionGetsNoGrant(t *testing.T) {
	t.Parallel()
	inBubble(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *clustertest.Cluster) {
		restored := startCopy(t, c, backupOf(t, c, 0), recovery.Options{})
		c.StopNode(restored)
		c.Config(restored).Join = []string{c.Config(0).PeerAddress}
		c.Network.SetDelay("n0", "n1", 10*time.Millisecond)
		c.Restart(restored)
		_, err := c.Try(restored, lease("job", "copy", time.Hour)) // waits for the election
		wantError(t, err, "suspended")
	})
}

func TestEmptyNodeDoesNotJoinSuspendedCopy(t *testing.T) {
	t.Parallel()
	inBubble(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *clustertest.Cluster) {
		restored := startCopy(t, c, backupOf(t, c, 0), recovery.Options{})
		restartWithJoin(c, restored, 0)
		wantSuspended(t, c, restored)
		empty := c.Add()
		c.Kill(empty)
		c.Config(empty).DataDir, c.Config(empty).OpenStores = t.TempDir(), store.NewMemory().Open
		c.Config(empty).Join = []string{c.Config(restored).PeerAddress}
		c.Restart(empty)
		time.Sleep(5 * time.Second)
		if id := c.Node(empty).Status().ClusterID; id != "" {
			t.Fatalf("the node has joined cluster %s", id)
		}
		restartWithJoin(c, empty, restored, 0)
		must(t, addVoter(t.Context(), c, 0, empty))
	})
}

func TestEmptyNodeWaitsWhileItSeesTwoClusters(t *testing.T) {
	t.Parallel()
	inBubble(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *clustertest.Cluster) {
		restored := startCopy(t, c, backupOf(t, c, 0), recovery.Options{})
		empty := c.Add()
		time.Sleep(5 * time.Second)
		awaitReason(t, c, empty, "several clusters")
		c.Kill(restored)
		time.Sleep(10 * time.Second)
		must(t, addVoter(t.Context(), c, 0, empty))
	})
}
