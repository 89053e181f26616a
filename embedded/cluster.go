package embedded

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/coordd/coordd/internal/pathcheck"
	"github.com/coordd/coordd/raftnode"
	"github.com/coordd/coordd/raftnode/store"
	"github.com/coordd/coordd/transport/peer/memnet"
)

// Options configure a cluster. The zero value starts three nodes that keep their data in memory.
type Options struct {
	// Nodes is the number of nodes, from 1 to 9; 0 means 3. One is enough unless node failures matter.
	Nodes int

	// Directory stores the nodes' data, so that the cluster can be restarted. Only one process may use
	// it at a time. If it is empty, the data is kept in memory.
	Directory string

	// Logger receives the nodes' logs. If it is nil, they are discarded.
	Logger *slog.Logger

	// Insecure lets [Node.Handler] serve more than health checks, although the nodes have no users.
	Insecure bool

	// Configure, if set, may change each node's configuration before it starts. node counts from 0.
	Configure func(node int, config *raftnode.Config)
}

// Cluster is a running cluster. It is safe for concurrent use.
type Cluster struct {
	nodes   []*Node
	tempDir string // directory that Stop removes
}

// Start starts a cluster in this process and returns when all nodes are ready. The nodes
// communicate in memory and accept Redis clients on free loopback ports. The tokens of a new
// cluster start at the clock, unless Options.Configure sets only a TokenFloor.
func Start(ctx context.Context, options Options) (*Cluster, error) {
	if options.Nodes == 0 {
		options.Nodes = 3
	}
	if options.Logger == nil {
		options.Logger = slog.New(slog.DiscardHandler)
	}
	c := &Cluster{}
	if err := c.start(ctx, options); err != nil {
		canceled, cancel := context.WithCancel(context.Background())
		cancel()
		return nil, errors.Join(err, c.Stop(canceled))
	}
	return c, nil
}

func (c *Cluster) start(ctx context.Context, options Options) (err error) {
	directory := options.Directory
	if err := pathcheck.Output.Check("Directory", directory); err != nil {
		return err
	}
	if directory == "" {
		if c.tempDir, err = os.MkdirTemp("", "coordd-embedded-"); err != nil {
			return err
		}
		directory = c.tempDir
	}
	// Glob fails only for a malformed pattern.
	if existing, _ := filepath.Glob(filepath.Join(directory, "node-*")); len(existing) != 0 &&
		len(existing) != options.Nodes {
		return fmt.Errorf("%s holds a cluster of %d nodes, not of %d", directory, len(existing),
			options.Nodes)
	}
	network := memnet.New()
	for i := range options.Nodes {
		config := c.configuration(i, options, directory)
		config.Network = network.Host(fmt.Sprint("node-", i+1))
		if options.Configure != nil {
			options.Configure(i, &config)
		}
		node, err := open(config, "127.0.0.1:0", options.Insecure)
		if err != nil {
			return fmt.Errorf("node %d: %w", i+1, err)
		}
		c.nodes = append(c.nodes, node)
	}
	for i, node := range c.nodes {
		if err := node.WaitReady(ctx); err != nil {
			return fmt.Errorf("node %d: %w", i+1, err)
		}
	}
	return nil
}

func (c *Cluster) configuration(i int, options Options, directory string) raftnode.Config {
	config := raftnode.DefaultConfig()
	config.DataDir = filepath.Join(directory, fmt.Sprint("node-", i+1))
	config.BootstrapExpect = options.Nodes
	config.Logger = options.Logger
	for other := range options.Nodes {
		config.Join = append(config.Join, peerAddress(other))
	}
	config.PeerAddress = peerAddress(i)
	if c.tempDir != "" {
		config.OpenStores = store.NewMemory().Open
	}
	return config
}

// peerAddress returns a node's address on the in-memory network. It is stored in the cluster's log,
// so it must be the same at every start.
func peerAddress(i int) string { return fmt.Sprintf("node-%d:7580", i+1) }

// Endpoints returns the nodes' Redis addresses, for client.Options.
func (c *Cluster) Endpoints() []string {
	endpoints := make([]string, len(c.nodes))
	for i, node := range c.nodes {
		endpoints[i] = node.Endpoint()
	}
	return endpoints
}

// Nodes returns the nodes in order.
func (c *Cluster) Nodes() []*Node { return append([]*Node{}, c.nodes...) }

// stopTimeout limits graceful shutdown. When the whole cluster stops, the last nodes have no quorum
// to announce their departure to, so they wait for the full timeout.
const stopTimeout = time.Second

// Stop stops all nodes. It takes at most a second, or less if ctx is done first. Committed data is
// safe either way.
func (c *Cluster) Stop(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, stopTimeout)
	defer cancel()
	failures := make([]error, len(c.nodes))
	var wg sync.WaitGroup
	for i, node := range c.nodes {
		wg.Go(func() { failures[i] = node.Stop(ctx) })
	}
	wg.Wait()
	if c.tempDir != "" {
		failures = append(failures, os.RemoveAll(c.tempDir))
	}
	return errors.Join(failures...)
}
