package raftnode

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/raftnode/bootstrap"
	"github.com/coordd/coordd/raftnode/internal/syncutil"
	"github.com/coordd/coordd/raftnode/recovery"
	"github.com/hashicorp/raft"
)

// beginLog writes the start of a new cluster's log: the restored state or token floor, if any, and
// the first configuration.
func (n *Node) beginLog(configuration raft.Configuration) error {
	first, err := n.firstState()
	if err != nil {
		return err
	}
	if first == nil {
		return n.stores.Bootstrap(configuration)
	}
	return n.stores.BootstrapAt(configuration, first.AppliedIndex(), first.Snapshot())
}

// firstState returns the initial state of a new cluster, or nil if that is empty.
func (n *Node) firstState() (*fsm.Machine, error) {
	seed, err := n.dir.OpenSeed()
	switch {
	case err == nil:
		defer seed.Close()
		return recovery.ReadBackup(seed)
	case !errors.Is(err, os.ErrNotExist):
		return nil, fmt.Errorf("open the state that was restored: %w", err)
	case n.config.TokenFloor > 0:
		return recovery.Above(n.config.TokenFloor)
	}
	return nil, nil
}

// foundFromSeed founds a cluster of this node alone, unless nodes of another one with its name run.
// Others join it, with empty directories.
func (n *Node) foundFromSeed(ctx context.Context) error {
	n.listenForCluster(ctx, 0) // the listed nodes are expected to be gone
	for n.founding.Load().AnotherRestoreGoesFirst(ctx, n.discover()) {
		syncutil.Sleep(ctx, discoverInterval)
	}
	_, err := n.founding.Load().Run(ctx)
	if _, exists := errors.AsType[*bootstrap.ExistsError](err); exists {
		return fmt.Errorf("this node has a restored state for a new cluster, but nodes of another "+
			"cluster %q still run. For a drill, restore again and use another --cluster-name. To "+
			"replace that cluster, stop its nodes and start this node again", n.config.ClusterName)
	}
	return err
}

// foundedOnly leaves nodes without a cluster out: they join the one that this node founds.
func foundedOnly(discover func() []bootstrap.Sighting) func() []bootstrap.Sighting {
	return func() []bootstrap.Sighting {
		return slices.DeleteFunc(discover(), func(seen bootstrap.Sighting) bool {
			return seen.ClusterID == ""
		})
	}
}

// checkTokenFloor refuses a cluster that grants tokens below the configured floor.
func (n *Node) checkTokenFloor(index uint64) error {
	if index > n.config.TokenFloor {
		return nil
	}
	return fmt.Errorf("this cluster's tokens have reached %d, which is not above the token floor "+
		"%d, because it was bootstrapped without that floor. Stop it and create a new cluster from "+
		"one of its data directories: coordd recover DIR --data-dir NEW --token-floor %d",
		index, n.config.TokenFloor, n.config.TokenFloor)
}
