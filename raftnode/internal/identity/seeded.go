package identity

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/internal/advice"
	"github.com/coordd/coordd/internal/syncutil"
	"github.com/coordd/coordd/internal/tokenscale"
	"github.com/coordd/coordd/raftnode/internal/bootstrap"
	"github.com/coordd/coordd/raftnode/recovery"
	"github.com/coordd/coordd/raftnode/store"
	"github.com/hashicorp/raft"
)

// beginLog writes the start of a new cluster's log: the restored state or first token, if any, and
// the first configuration.
func (c *Cluster) beginLog(stores *store.Stores, configuration raft.Configuration) error {
	first, err := c.firstState()
	if err != nil {
		return err
	}
	if first == nil {
		return stores.Bootstrap(configuration)
	}
	return stores.BootstrapAt(configuration, first.AppliedIndex(), first.Snapshot())
}

// firstState returns the initial state of a new cluster, or nil if that is empty.
func (c *Cluster) firstState() (*fsm.Machine, error) {
	seed, err := c.config.Dir.OpenSeed()
	if err == nil {
		defer seed.Close()
		return recovery.ReadBackup(seed)
	}
	if !errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("open the state that was restored: %w", err)
	}
	quiet, why := c.quietOfNewCluster()
	if quiet > 0 {
		c.log.Info("this new cluster waits before it grants locks, because clients of an earlier one "+
			"may still hold them; the setting grant-after changes the time", "wait", quiet, "reason", why)
	}
	switch quietMs := quiet.Milliseconds(); {
	case c.config.TokensFromClock:
		return c.createStateAtClock(quietMs)
	case c.config.TokenFloor > 0:
		return fsm.New().Successor(c.config.TokenFloor+tokenscale.Margin, quietMs)
	case quietMs > 0:
		return fsm.New().Successor(1, quietMs)
	}
	return nil, nil
}

// createStateAtClock returns an empty state whose tokens start above the clock and the floor. The
// clock gets no margin, because a restore in the next seconds must start higher.
func (c *Cluster) createStateAtClock(quietMs int64) (*fsm.Machine, error) {
	now := c.config.WallClock()
	if err := tokenscale.CheckClock(now); err != nil {
		return nil, fmt.Errorf("the tokens of a new cluster start at the clock, but %w; set this "+
			"machine's clock, or set tokens-from-clock = false, and start the node again", err)
	}
	index := max(tokenscale.At(now), c.config.TokenFloor+tokenscale.Margin)
	return fsm.New().Successor(index, quietMs)
}

// foundFromSeed founds a cluster of this node alone, unless nodes of another one with its name run.
// Others join it, with empty directories.
func (c *Cluster) foundFromSeed(ctx context.Context) error {
	c.listenForCluster(ctx) // the listed nodes are expected to be gone
	for c.founding.Load().AnotherRestoreGoesFirst(ctx, c.discover()) {
		syncutil.Sleep(ctx, discoverInterval)
	}
	_, err := c.founding.Load().Run(ctx)
	if _, exists := errors.AsType[*bootstrap.ExistsError](err); exists {
		return fmt.Errorf("this node has a restored state for a new cluster, but nodes of another "+
			"cluster %q still run. For a drill, restore again and use another --cluster-name. To "+
			"replace that cluster, stop its nodes and start this node again", c.config.ClusterName)
	}
	return err
}

// CheckTokenFloor refuses a cluster that grants tokens below the configured floor. The node must
// have caught up with its leader.
func (c *Cluster) CheckTokenFloor() error {
	last := uint64(c.config.Machine.LastToken())
	if c.config.TokenFloor == 0 || last > c.config.TokenFloor {
		return nil
	}
	return fmt.Errorf("this cluster's tokens have reached %d, which is not above the token floor "+
		"%d, because it was bootstrapped without that floor. Start this node without the floor, "+
		"make sure that no other cluster serves these locks, and run: coordd tokens raise --above %d",
		last, c.config.TokenFloor, c.config.TokenFloor)
}

// BootstrapIfFounder writes the first configuration on the one node that founds the cluster. It
// may be repeated after a crash.
func (c *Cluster) BootstrapIfFounder(stores *store.Stores) error {
	known := c.config.Dir.Identity()
	if !known.Founder {
		return nil
	}
	if known.Bootstrapped {
		hasState, err := stores.HasState()
		if err == nil && !hasState {
			err = errors.New("this node bootstrapped its cluster, but its Raft log is gone; " +
				advice.ReplaceNode)
		}
		return errors.Join(err, c.config.Dir.DropSeed())
	}
	if known.Promise == nil {
		return errors.New(
			"the data directory has an incomplete bootstrap record; it was edited or is damaged")
	}
	var configuration raft.Configuration
	for _, member := range known.Promise.Members {
		configuration.Servers = append(configuration.Servers, raft.Server{
			Suffrage: raft.Voter, ID: raft.ServerID(member.NodeID),
			Address: raft.ServerAddress(member.Address),
		})
	}
	if err := c.beginLog(stores, configuration); err != nil {
		return fmt.Errorf("write the cluster's first configuration: %w", err)
	}
	if err := c.config.Dir.SetBootstrapped(); err != nil {
		return err
	}
	return c.config.Dir.DropSeed()
}
