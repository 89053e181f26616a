package raftnode_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/coordd/coordd/internal/testkit/testsize"
	"github.com/coordd/coordd/raftnode"
	"github.com/coordd/coordd/raftnode/clustertest"
)

// snapshotDisk returns a function that kills a node, and returns its disk to the present state.
func snapshotDisk(t *testing.T, c *clustertest.Cluster, node int) (restore func()) {
	path := filepath.Join(c.Config(node).DataDir, "identity.json")
	identity, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	c.Disk(node).SetCareless(true)
	return func() {
		c.Kill(node)
		c.Disk(node).SetCareless(false)
		if err := os.WriteFile(path, identity, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// writeEntries appends entries, and leaves time for compaction and for recording the commit index.
func writeEntries(c *clustertest.Cluster, node, count int) {
	for i := range count {
		c.Do(node, set(fmt.Sprint("key", node), fmt.Sprint(i)))
	}
	time.Sleep(2 * time.Second)
}

func changeLeader(t *testing.T, c *clustertest.Cluster) {
	if err := c.Node(c.AwaitLeader(-1)).TransferLeadership(t.Context(), ""); err != nil {
		t.Fatal(err)
	}
}

// Two nodes return from disk snapshots. The third has crashed, and so has no record of them.
func TestS34_RestartedNodeRefusesRestoredMajority(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		lost, written int // entries before and after the restore
		compact       bool
		reuseTerm     bool // the lost entries have the term that the restored nodes start next
		elect         bool // the restored nodes change their leader before the third returns
	}{
		"shorter log":                {lost: 30},
		"longer log":                 {lost: 30, written: 100},
		"longer log, same term":      {lost: 30, written: 100, reuseTerm: true},
		"longer log, later leader":   {lost: 30, written: 100, reuseTerm: true, elect: true},
		"covered entries":            {lost: 200, compact: true},
		"covered entries, same term": {lost: 200, compact: true, reuseTerm: true},
		"older snapshot":             {lost: 200, written: 80, compact: true},
		"older snapshot, same term":  {lost: 200, written: 80, compact: true, reuseTerm: true},
		"newer snapshot":             {lost: 30, written: 200, compact: true},
	} {
		testsize.Sample(t, name, func(t *testing.T) {
			options := clustertest.Options{Founded: true, Unchecked: true}
			if test.compact {
				options.Configure = func(_ int, config *raftnode.Config) {
					config.SnapshotThreshold, config.TrailingLogs = 60, 10
					config.SnapshotInterval = 250 * time.Millisecond
				}
			}
			inBubble(t, options, func(t *testing.T, c *clustertest.Cluster) {
				const intact = 0
				restoreFirst, restoreSecond := snapshotDisk(t, c, 1), snapshotDisk(t, c, 2)
				if test.reuseTerm {
					changeLeader(t, c)
				}
				writeEntries(c, intact, test.lost)
				c.Kill(intact)
				restoreFirst()
				restoreSecond()
				c.Restart(1)
				c.Restart(2)
				c.AwaitReady(1)
				writeEntries(c, 1, test.written)
				if test.elect {
					changeLeader(t, c)
				}

				c.Isolate(intact)
				before := c.Restart(intact).Status().LastIndex
				c.Rejoin(intact)
				time.Sleep(10 * time.Second)
				if status := c.Node(intact).Status(); status.Ready || status.LastIndex != before {
					t.Errorf("the log ended at %d, and now ends at %d; the node is ready: %t",
						before, status.LastIndex, status.Ready)
				}
				leader := c.AwaitLeader(intact)
				c.Kill(3 - leader)
				if _, err := c.Try(leader, lease("job", "B", time.Hour)); err == nil {
					t.Error("the intact node helped to commit an entry of another history")
				}
			})
		})
	}
}
