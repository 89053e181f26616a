//go:build integration

package main

import (
	"flag"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/coordd/coordd/internal/testkit"
	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/internal/testkit/process"
	"github.com/coordd/coordd/internal/testkit/releases"
	"github.com/coordd/coordd/transport/resp/wire"
)

var unfinalized = flag.Bool("unfinalized", false,
	"build two releases, and upgrade a cluster whose last upgrade was not finalized")

func TestUpgradeFromUnfinalizedCluster(t *testing.T) {
	if !*unfinalized {
		t.Skip("it needs -unfinalized")
	}
	last := releases.Last()
	older := releases.All[slices.IndexFunc(releases.All, func(r releases.Release) bool {
		return r.MachineVersion == last.MachineVersion
	})-1]
	founder, released := releasedProgram(t, older), releasedProgram(t, last)
	current, err := localcluster.Build(t.Context(), t.TempDir())
	check(t, err)
	start := func(t *testing.T) *lockedCluster {
		c := foundLockedCluster(t, founder)
		c.replaceAll(released, older.MachineVersion)
		return c
	}

	t.Run("the first new node has the version raised", func(t *testing.T) {
		c := start(t)
		c.replaceAll(current, last.MachineVersion)
		c.replaceAll(released, last.MachineVersion)
	})

	t.Run("a member holds the version back", func(t *testing.T) {
		c := start(t)
		upgraded, pinned := c.Nodes[0], c.Nodes[2]
		pin := fmt.Sprint("--machine-version=", older.MachineVersion)
		check(t, pinned.Replace(t.Context(), released, pin))
		err := run(t.Context(), nil, current, "config", "check", "--data-dir", pinned.DataDir, pin)
		if err == nil || !strings.Contains(err.Error(), "machine-version is") {
			t.Errorf("config check does not name the setting: %v", err)
		}

		upgraded.Stop()
		upgraded.Spec.Path = current
		check(t, upgraded.Start())
		check(t, testkit.Await(t.Context(), timeout, func() error {
			status, err := upgraded.Status(t.Context())
			if err == nil && (status.Ready || !strings.Contains(status.ReadyReason, pinned.Name)) {
				return fmt.Errorf("ready is %t, because %q", status.Ready, status.ReadyReason)
			}
			return err
		}))
		c.expect(older.MachineVersion, c.Nodes[1:])

		check(t, pinned.Replace(t.Context(), released))
		c.expect(last.MachineVersion, c.Nodes)
		c.replaceAll(current, last.MachineVersion)
	})
}

func releasedProgram(t *testing.T, release releases.Release) string {
	t.Helper()
	if *builtReleases != "" {
		return filepath.Join(*builtReleases, "coordd-"+release.Name)
	}
	program, err := localcluster.BuildCommit(t.Context(), release.Name, t.TempDir())
	check(t, err)
	return program
}

// lockedCluster has three nodes, and a lock that must last through all their replacements.
type lockedCluster struct {
	*localcluster.Cluster
	t     *testing.T
	token string
}

func foundLockedCluster(t *testing.T, binary string) *lockedCluster {
	group := process.NewGroup(t.TempDir())
	t.Cleanup(func() { group.Close(0) })
	cluster, err := localcluster.Found(t.Context(), group,
		localcluster.Plan{Binary: binary, Folder: t.TempDir(), Nodes: 3, Secure: true})
	check(t, err)
	c := &lockedCluster{Cluster: cluster, t: t}
	grant, err := c.send(c.Nodes[0], "LOCK.ACQUIRE", "job", "PX", "600000")
	check(t, err)
	c.token = field(grant, "token")
	return c
}

func (c *lockedCluster) send(node *localcluster.Node, words ...string) (wire.Value, error) {
	reply, err := c.App.Once(node.RedisAddr, timeout, words...)
	if err != nil {
		return reply, err
	}
	return reply, reply.Err()
}

// replaceAll restarts one node at a time with a program, and checks all nodes after each.
func (c *lockedCluster) replaceAll(binary string, version uint32) {
	c.t.Helper()
	for _, node := range c.Nodes {
		check(c.t, node.Replace(c.t.Context(), binary))
		c.expect(version, c.Nodes)
	}
}

// expect waits until each node has the machine version and renews the lock.
func (c *lockedCluster) expect(version uint32, nodes []*localcluster.Node) {
	c.t.Helper()
	for _, node := range nodes {
		check(c.t, testkit.Await(c.t.Context(), timeout, func() error {
			if _, err := c.send(node, "LOCK.RENEW", "job", c.token); err != nil {
				return fmt.Errorf("%s: %w", node.Name, err)
			}
			status, err := node.Status(c.t.Context())
			if err == nil && status.MachineVersion != version {
				return fmt.Errorf("%s has version %d, want %d", node.Name, status.MachineVersion, version)
			}
			return err
		}))
	}
}
