package raftnode_test

// These tests use clusters whose members differ: non-voters, lagging members and absent ones.

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/raftnode"
	"github.com/coordd/coordd/raftnode/clustertest"
	"github.com/coordd/coordd/raftnode/internal/upgrade"
	"github.com/coordd/coordd/raftnode/recovery"
)

func addNonVoter(t *testing.T, c *clustertest.Cluster) int {
	t.Helper()
	i := c.Add()
	id, address := c.Node(i).Status().NodeID, c.Config(i).PeerAddress
	if err := c.Node(0).AddMember(t.Context(), id, address, false); err != nil {
		t.Fatal(err)
	}
	c.AwaitReady(i)
	return i
}

func TestS26_OnlyVoterBesideNonVoterWaitsForItsDisk(t *testing.T) {
	t.Parallel()
	inBubble(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *clustertest.Cluster) {
		addNonVoter(t, c)
		// The longer write counts as a stall, and a non-voter cannot take over.
		for _, write := range []time.Duration{40 * time.Millisecond, 350 * time.Millisecond} {
			if took := timeOfWrite(c, write, 0); took < write {
				t.Errorf("answered after %s, and the write takes %s", took, write)
			}
		}
		c.Disk(0).SetSyncDelay(0)
	})
}

func TestS16_LaggingFollowerReadsAcknowledgedWrite(t *testing.T) {
	t.Parallel()
	inBubble(t, clustertest.Options{Founded: true}, func(t *testing.T, c *clustertest.Cluster) {
		leader, follower := c.AwaitLeader(-1), c.Follower()
		large := strings.Repeat("x", 60<<10) // large replies are read from the follower's own state
		c.Do(leader, set("a", large), set("b", large), set("c", large), set("job", "old"))
		time.Sleep(time.Second)
		c.Disk(follower).SetSyncDelay(200 * time.Millisecond)
		c.Do(leader, set("job", "new"))
		got := c.Do(follower, get("a"), get("b"), get("c"), get("job"))[3]
		if string(got.Text) != "new" {
			t.Errorf("job holds %q", got.Text)
		}
	})
}

func TestS16_BackupOfLaggingFollowerHasAcknowledgedWrite(t *testing.T) {
	t.Parallel()
	inBubble(t, clustertest.Options{Founded: true}, func(t *testing.T, c *clustertest.Cluster) {
		leader, follower := c.AwaitLeader(-1), c.Follower()
		c.Disk(follower).SetSyncDelay(200 * time.Millisecond)
		c.Do(leader, set("job", "v"))
		backup, err := c.Node(follower).Backup(t.Context())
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
		if _, _, names, _ := state.Counts(); names != 1 {
			t.Errorf("the backup has %d names, want 1", names)
		}
	})
}

func TestS10_AbsentMemberHoldsMachineVersionBack(t *testing.T) {
	t.Parallel()
	options := clustertest.Options{Founded: true, Configure: func(i int, config *raftnode.Config) {
		if i == 2 {
			config.MachineVersion = upgrade.Floor
		}
	}}
	inBubble(t, options, func(t *testing.T, c *clustertest.Cluster) {
		c.StopNode(2)
		time.Sleep(10 * time.Second)
		if version := c.Node(0).Status().MachineVersion; version != upgrade.Floor {
			t.Errorf("the machine version rose to %d", version)
		}
	})
}
