package raftnode_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/raftnode"
	"github.com/coordd/coordd/raftnode/clustertest"
	"github.com/coordd/coordd/raftnode/internal/upgrade"
)

// awaitStatus waits until each node's status is as it should be.
func awaitStatus(
	t *testing.T,
	c *clustertest.Cluster,
	what string,
	holds func(version uint32, heldBack string) bool,
) {
	t.Helper()
	for deadline := time.Now().Add(20 * time.Second); ; time.Sleep(20 * time.Millisecond) {
		agreed := 0
		for i := range c.Size() {
			status := c.Node(i).Status()
			if holds(status.MachineVersion, status.VersionHeldBack) {
				agreed++
			} else if time.Now().After(deadline) {
				t.Fatalf("node %d is at machine version %d (%q), and should %s",
					i, status.MachineVersion, status.VersionHeldBack, what)
			}
		}
		if agreed == c.Size() {
			return
		}
	}
}

// One member that agrees to the old version alone holds all back, and each node can name it. Once
// it agrees the version rises on all.
func TestTheVersionRisesWhenEveryMemberAgrees(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		newest := upgrade.Floor // that node 2 agrees to
		c := clustertest.Start(t, clustertest.Options{Configure: func(i int, config *raftnode.Config) {
			if i == 2 {
				config.MachineVersion = newest
			}
		}})
		reluctant := c.Node(2).Status().NodeID
		awaitStatus(t, c, "say who holds the version back", func(version uint32, heldBack string) bool {
			return version == upgrade.Floor && strings.Contains(heldBack, reluctant)
		})
		c.StopNode(2)
		newest = fsm.NewestVersion
		c.Restart(2)
		awaitStatus(t, c, "have the newest version", func(version uint32, heldBack string) bool {
			return version == fsm.NewestVersion && heldBack == ""
		})
		// The version never falls, whatever a member's configuration says later.
		c.StopNode(2)
		newest = upgrade.Floor
		c.Restart(2)
		awaitStatus(t, c, "keep the newest version", func(version uint32, heldBack string) bool {
			return version == fsm.NewestVersion && heldBack == ""
		})
	})
}
