package raftnode_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/raftnode"
	"github.com/coordd/coordd/raftnode/clustertest"
	"github.com/coordd/coordd/raftnode/internal/upgrade"
	"github.com/coordd/coordd/transport/peer"
	"github.com/hashicorp/raft"
)

func nodeID(c *clustertest.Cluster, i int) string { return c.Node(i).Status().NodeID }

// addVoter asks node via to add node i as a voter.
func addVoter(ctx context.Context, c *clustertest.Cluster, via, i int) error {
	return c.Node(via).AddMember(ctx, nodeID(c, i), c.Config(i).PeerAddress, true)
}

func wantError(t *testing.T, err error, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if err == nil || !strings.Contains(err.Error(), part) {
			t.Fatalf("got error %v, want one with %q", err, part)
		}
	}
}

func TestRemovalWithoutLiveMajorityIsRefused(t *testing.T) {
	t.Parallel()
	inBubble(t, clustertest.Options{Founded: true}, func(t *testing.T, c *clustertest.Cluster) {
		leader := c.AwaitLeader(-1)
		dead, live := (leader+1)%3, (leader+2)%3
		deadID := nodeID(c, dead)
		c.Kill(dead)
		for _, victim := range []int{live, leader} {
			err := c.Node(live).RemoveMember(t.Context(), nodeID(c, victim))
			wantError(t, err, "1 of 2 voters", "coordd members remove "+deadID)
			c.Do(leader, set("k", "v"))
		}
		for _, id := range []string{deadID, nodeID(c, live)} {
			if err := c.Node(leader).RemoveMember(t.Context(), id); err != nil {
				t.Fatal(err)
			}
			c.Do(leader, set("k", "v"))
		}
	})
}

// One of five voters is down. Each of three removals is acceptable alone, but not all together.
func TestConcurrentRemovalsKeepTheMajority(t *testing.T) {
	t.Parallel()
	options := clustertest.Options{Nodes: 5, Founded: true}
	inBubble(t, options, func(t *testing.T, c *clustertest.Cluster) {
		leader := c.AwaitLeader(-1)
		c.Kill((leader + 1) % 5)
		results := make(chan error, 4)
		for i := 2; i < 5; i++ {
			id := nodeID(c, (leader+i)%5)
			go func() { results <- c.Node(leader).RemoveMember(t.Context(), id) }()
		}
		refused := 0
		for range 3 {
			if <-results != nil {
				refused++
			}
		}
		if voters := c.Node(leader).Status().Voters(); refused != 1 || voters != 3 {
			t.Errorf("%d removals were refused and %d voters remain, want 1 and 3", refused, voters)
		}
		c.Do(leader, set("k", "v"))
	})
}

// slowMachine delays the application of entries while paused is set.
type slowMachine struct {
	raft.BatchingFSM
	paused *atomic.Bool
}

func (m slowMachine) ApplyBatch(logs []*raft.Log) []any {
	for m.paused.Load() {
		time.Sleep(10 * time.Millisecond)
	}
	return m.BatchingFSM.ApplyBatch(logs)
}

// withPausedNewcomer runs test on one voter and a second node that stores entries but does not
// apply them while paused is set.
func withPausedNewcomer(
	t *testing.T, test func(t *testing.T, c *clustertest.Cluster, paused *atomic.Bool),
) {
	var paused atomic.Bool
	options := clustertest.Options{Nodes: 1, Configure: func(i int, config *raftnode.Config) {
		if i == 1 {
			config.AroundMachine = func(m raft.BatchingFSM) raft.BatchingFSM {
				return slowMachine{m, &paused}
			}
		}
	}}
	inBubble(t, options, func(t *testing.T, c *clustertest.Cluster) {
		c.Do(0, set("k", "v"))
		paused.Store(true)
		defer paused.Store(false)
		c.Add()
		test(t, c, &paused)
	})
}

func TestPromotionWaitsForTheAppliedIndex(t *testing.T) {
	t.Parallel()
	withPausedNewcomer(t, func(t *testing.T, c *clustertest.Cluster, paused *atomic.Bool) {
		wantError(t, addVoter(t.Context(), c, 0, 1), "has not caught up")
		if voters := c.Node(0).Status().Voters(); voters != 1 {
			t.Fatalf("%d voters, want 1", voters)
		}
		paused.Store(false)
		if err := addVoter(t.Context(), c, 0, 1); err != nil {
			t.Fatal(err)
		}
	})
}

func TestPromotionDoesNotUndoRemoval(t *testing.T) {
	t.Parallel()
	withPausedNewcomer(t, func(t *testing.T, c *clustertest.Cluster, _ *atomic.Bool) {
		added := make(chan error, 1)
		go func() { added <- addVoter(t.Context(), c, 0, 1) }()
		time.Sleep(3 * time.Second)
		if err := c.Node(0).RemoveMember(t.Context(), nodeID(c, 1)); err != nil {
			t.Fatal(err)
		}
		wantError(t, <-added, "was removed while it was catching up")
		// The removal may also come between the last check of the progress and the promotion.
		target := peer.Target{NodeID: peer.NodeID(nodeID(c, 1)), Address: c.Config(1).PeerAddress}
		wantError(t, c.Node(0).Promote(t.Context(), target), "was removed while it was catching up")
		if members := c.Node(0).Status().Members; len(members) != 1 {
			t.Errorf("members: %+v", members)
		}
	})
}

// The index of the configuration must also be known when only a snapshot holds that entry.
func TestMembersChangeAfterRestartFromSnapshot(t *testing.T) {
	t.Parallel()
	inBubble(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *clustertest.Cluster) {
		added := c.Add()
		id, address := nodeID(c, added), c.Config(added).PeerAddress
		if err := c.Node(0).AddMember(t.Context(), id, address, false); err != nil {
			t.Fatal(err)
		}
		c.Do(0, set("k", "v"))
		if _, err := c.Node(0).TrimLog(0, 0); err != nil {
			t.Fatal(err)
		}
		c.StopNode(0)
		c.Restart(0)
		c.AwaitReady(0)
		wantError(t, c.Node(0).RemoveAfter(id, 1), "the configuration was not changed")
		if err := addVoter(t.Context(), c, 0, added); err != nil {
			t.Fatal(err)
		}
	})
}

// oldBuild answers on the peer port like a build that knows only the first machine version.
type oldBuild struct{ peer.Handler }

func (oldBuild) Forward(_ context.Context, _ peer.NodeID, payload []byte, respond func([]byte)) {
	if payload[0] == raftnode.ClassLastIndex {
		respond([]byte{0})
		return
	}
	respond(nil)
}

func TestOlderBuildIsNotAdded(t *testing.T) {
	t.Parallel()
	options := clustertest.Options{Nodes: 1, Configure: func(i int, config *raftnode.Config) {
		if i == 1 {
			config.MachineVersion = upgrade.Floor
		}
	}}
	inBubble(t, options, func(t *testing.T, c *clustertest.Cluster) {
		awaitStatus(t, c, "have the newest version", func(version uint32, _ string) bool {
			return version == fsm.NewestVersion
		})
		cluster := c.Node(0).Status()
		port, err := peer.Listen(peer.Config{
			Identity: func() peer.Identity {
				return peer.Identity{
					ClusterName: cluster.ClusterName, ClusterID: cluster.ClusterID,
					NodeID: "old", Address: "old:7580",
				}
			},
			ListenAddress: "old:7580", Network: c.Network.Host("old"),
			Authorizer: peer.NewRoster(), Handler: oldBuild{},
		})
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = port.Close() }()
		err = c.Node(0).AddMember(t.Context(), "old", "old:7580", true)
		wantError(t, err, "supports machine version 1", "same build")
		if members := c.Node(0).Status().Members; len(members) != 1 {
			t.Fatalf("members: %+v", members)
		}
		// A build that can run the version is added, whatever version it is configured to agree to.
		if err := addVoter(t.Context(), c, 0, c.Add()); err != nil {
			t.Fatal(err)
		}
	})
}
