package raftnode_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/testkit/testsize"
	"github.com/coordd/coordd/raftnode"
	"github.com/coordd/coordd/raftnode/clustertest"
	"github.com/coordd/coordd/raftnode/internal/upgrade"
	"github.com/coordd/coordd/transport"
)

// oldCluster returns a cluster at an old machine version, with the key "held". Each node agrees to
// its element of agreed from its next start on; 0 stands for this build.
func oldCluster(t *testing.T, version uint32) (c *clustertest.Cluster, agreed *[3]uint32) {
	t.Helper()
	agreed = &[3]uint32{version, version, version}
	c = clustertest.Start(t, clustertest.Options{
		Founded: true, Unready: true,
		Configure: func(i int, config *raftnode.Config) { config.PlayOlderBuild(agreed[i]) },
	})
	time.Sleep(10 * time.Second)
	// An old release does not write this setting, which would make a finalization unnecessary.
	forget := command.Setting{Key: "coordd:founders-version"}
	if err := c.Node(0).ExecuteBelowFloor(forget, set("held", "me")); err != nil {
		t.Fatal(err)
	}
	return c, agreed
}

// expectFloor checks that nodes serve the old data, and that the version rises no further.
func expectFloor(t *testing.T, c *clustertest.Cluster, nodes ...int) {
	t.Helper()
	for _, i := range nodes {
		c.AwaitReady(i)
	}
	time.Sleep(time.Minute)
	for _, i := range nodes {
		version, value := c.Node(i).Status().MachineVersion, c.Do(i, get("held"))[0].Text
		if version != upgrade.Floor || string(value) != "me" {
			t.Errorf("node %d has version %d and the value %q", i, version, value)
		}
	}
}

func TestNodeWaitsForPinnedMember(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, agreed := oldCluster(t, upgrade.Floor-1)
		for i := range 2 {
			c.StopNode(i)
			agreed[i] = 0
			c.Restart(i)
		}
		time.Sleep(time.Minute)
		pinned := c.Node(2).Status().NodeID
		for i := range 2 {
			status := c.Node(i).Status()
			if status.Ready || !strings.Contains(status.ReadyReason, pinned) {
				t.Errorf("node %d: ready is %t, because %q", i, status.Ready, status.ReadyReason)
			}
			for _, member := range status.Members {
				if !member.Self && !member.Leader && !member.NotReady {
					t.Errorf("node %d would send clients to %s", i, member.NodeID)
				}
			}
			for _, op := range []command.Op{get("held"), set("held", "other")} {
				_, err := c.Try(i, op)
				if transport.CodeOf(err) != command.CodeNoLeader || !strings.Contains(err.Error(), pinned) {
					t.Errorf("node %d: %T ended with %v", i, op, err)
				}
			}
			state, err := c.Node(i).Backup(t.Context())
			var backup bytes.Buffer
			if err == nil {
				_, err = state.WriteTo(&backup)
			}
			if err != nil || !bytes.Contains(backup.Bytes(), []byte("held")) {
				t.Errorf("node %d: a backup of %d bytes: %v", i, backup.Len(), err)
			}
		}
		c.StopNode(2)
		agreed[2] = 0
		c.Restart(2)
		expectFloor(t, c, 0, 1, 2)
	})
}

func TestOldDataIsServedWithoutLostMember(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, version := range []uint32{fsm.OldestVersion, upgrade.Floor - 1} {
		t.Run(fmt.Sprint("version ", version), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, agreed := oldCluster(t, version)
				for i := range c.Size() {
					c.Kill(i)
				}
				*agreed = [3]uint32{}
				c.Restart(0)
				if _, err := c.Try(0, get("held")); transport.CodeOf(err) != command.CodeNoLeader {
					t.Errorf("a read without a majority ended with %v", err)
				}
				c.Restart(1)
				expectFloor(t, c, 0, 1)
				c.Restart(2)
				expectFloor(t, c, 0, 1, 2)
			})
		})
	}
}

// The request can arrive after the leader has reached the floor by itself.
func TestRequestForFloorFinalizesNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := upgradedCluster(t, new([3]time.Duration))
		if err := c.Node(c.Follower()).AskForFloor(t.Context()); err != nil {
			t.Fatal(err)
		}
		if version := c.Node(c.Leader()).Status().MachineVersion; version != upgrade.Floor {
			t.Errorf("the version rose to %d", version)
		}
	})
}

func TestMachineVersionBelowFloorIsInvalid(t *testing.T) {
	for version, valid := range map[uint32]bool{
		0: true, 1: false, upgrade.Floor - 1: false, upgrade.Floor: true, fsm.NewestVersion: true,
	} {
		config := raftnode.DefaultConfig()
		config.DataDir, config.MachineVersion = t.TempDir(), version
		if err := config.Validate(); (err == nil) != valid {
			t.Errorf("version %d: %v", version, err)
		}
	}
}
