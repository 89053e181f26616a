package serve

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/embedded"
	"github.com/coordd/coordd/internal/options"
	"github.com/coordd/coordd/internal/resources"
	"github.com/coordd/coordd/raftnode"
)

// DevCommand describes coordd dev.
var DevCommand = options.Command{
	Name:    "dev",
	Summary: "run three nodes in one process, for development",
	Usage:   []string{"[flags]"},
	Details: `The nodes listen on loopback only and require no password. Their data is kept in a
temporary directory that is removed on exit. With --data-dir, the next start continues with it.
The port flags apply to the first node; each further node uses the next port. 0 picks free ports.`,
	Examples: []options.Example{
		{Line: "coordd dev", Says: "three nodes: Redis 7379-7381, HTTP 7480-7482"},
		{Line: "coordd dev --port-offset 1000",
			Says: "a second cluster beside the first: Redis 8379-8381 and so on"},
		{Line: "coordd dev --data-dir ./data", Says: "keep the data"},
	},
}

// devFlags are the flags of dev.
type devFlags struct {
	nodes                                     options.Number
	offset                                    options.Number
	redisPort, httpPort, peerPort, gossipPort options.Number
	dataDir                                   string
	common                                    embedded.Config // of all nodes
	asJSON                                    bool
	logs                                      cli.LogFlags
}

// maxDevNodes bounds the cluster of one process; more voters only make it slower.
const maxDevNodes = 7

func declareDev(set *options.Set) *devFlags {
	f := &devFlags{
		nodes:  options.Number{Value: 3, AtLeast: 1, AtMost: maxDevNodes},
		offset: options.Number{AtMost: 50_000},
	}
	set.Var(&f.nodes, "nodes", "number of nodes")
	for _, p := range []struct {
		target *options.Number
		name   string
		number int
	}{
		{&f.redisPort, "redis", 7379}, {&f.httpPort, "http", 7480},
		{&f.peerPort, "peer", 7580}, {&f.gossipPort, "gossip", 7680},
	} {
		*p.target = options.Number{Value: p.number, AtMost: 65535 - maxDevNodes}
		set.Var(p.target, p.name+"-port", "first "+p.name+" port, or 0")
	}
	set.Var(&f.offset, "port-offset", "added to all ports, for a second cluster beside the first")
	set.StringVar(&f.dataDir, "data-dir", "",
		"keep the data in this directory instead of a temporary one")
	f.common.AddNamedFlags(set.FlagSet,
		"log-store", "max-state-memory", "http-allowed-hosts", "redis-version", "tokens-from-clock")
	set.BoolVar(&f.asJSON, "json", false,
		"print the endpoints as one JSON object once the cluster is ready, and log as JSON")
	f.logs.Declare(set, "error")
	return f
}

// RunDev runs coordd dev until ctx ends or a node fails.
func RunDev(ctx context.Context, env *cli.Env, arguments []string) error {
	return RunDevWithTimeout(ctx, env, arguments, raftnode.DefaultRaftTimeout)
}

// RunDevWithTimeout is RunDev with another election timeout, for tests on a busy machine.
func RunDevWithTimeout(
	ctx context.Context, env *cli.Env, arguments []string, electionTimeout time.Duration,
) (err error) {
	resources.LimitGC()
	resources.TuneGC()
	began := time.Now()
	set := options.New(DevCommand)
	flags := declareDev(set)
	flags.common.ElectionTimeout = electionTimeout
	if done, err := env.ParseFlags(set, arguments); done || err != nil {
		return err
	}
	if flags.asJSON {
		flags.logs.Format.Value = "json"
	}
	// Check the ports first, so that a port conflict leaves no directory behind.
	configs, err := chooseDevPorts(flags)
	if err != nil {
		return startError(err)
	}
	dir, remove, err := devDataDir(flags.dataDir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, remove()) }()
	cluster, err := startDev(ctx, flags, configs, dir, env)
	if err != nil {
		return err
	}
	report := &devReport{env: env, asJSON: flags.asJSON, kept: flags.dataDir != "", dir: dir}
	err = cluster.waitReady(ctx, report.waiting)
	if err == nil {
		report.ready(cluster, time.Since(began))
		err = cluster.wait(ctx)
	}
	if errors.Is(err, context.Canceled) {
		err = nil
	}
	report.stopping()
	// Nodes that stop together briefly lose contact, and each would log that as an error.
	flags.logs.Silence()
	return errors.Join(err, cluster.stop())
}

// devDataDir creates the cluster's data directory. remove deletes it if it is temporary.
func devDataDir(wanted string) (dir string, remove func() error, err error) {
	keep := func() error { return nil }
	if wanted != "" {
		if err := os.MkdirAll(wanted, 0o700); err != nil {
			return "", keep,
				cli.Fail(cli.ExitCannotCreate, fmt.Errorf("cannot create --data-dir %s: %w", wanted, err))
		}
		dir, err = filepath.Abs(wanted)
		return dir, keep, err
	}
	dir, err = os.MkdirTemp("", "coordd-dev-")
	if err != nil {
		return "", keep, cli.Fail(cli.ExitCannotCreate,
			fmt.Errorf("cannot create a temporary directory; use --data-dir: %w", err))
	}
	return dir, func() error { return os.RemoveAll(dir) }, nil
}

// devCluster is the nodes of one dev process.
type devCluster struct{ nodes []*embedded.Node }

// wait waits for ctx or the first failure of a node.
func (c *devCluster) wait(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var watching sync.WaitGroup
	defer watching.Wait()
	for _, node := range c.nodes {
		watching.Go(func() {
			select {
			case <-node.Done():
				cancel(failure(node))
			case <-ctx.Done():
			}
		})
	}
	<-ctx.Done()
	return context.Cause(ctx)
}

// waitReady waits until every node is ready.
func (c *devCluster) waitReady(ctx context.Context, report func(string)) error {
	for _, node := range c.nodes {
		if err := waitReady(ctx, node, report); err != nil {
			return err
		}
	}
	return nil
}

// stop stops all nodes concurrently, since none remains to take over leadership.
func (c *devCluster) stop() error {
	ctx, cancel := context.WithTimeout(context.Background(), StopTimeout)
	defer cancel()
	errs := make([]error, len(c.nodes))
	var stopping sync.WaitGroup
	for i, node := range c.nodes {
		stopping.Go(func() { errs[i] = node.Stop(ctx) })
	}
	stopping.Wait()
	return errors.Join(errs...)
}
