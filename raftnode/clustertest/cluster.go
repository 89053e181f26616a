package clustertest

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode"
	"github.com/coordd/coordd/raftnode/store"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/peer/memnet"
	"github.com/hashicorp/raft"
)

// Options says what kind of cluster to start. The zero is three nodes over an in-memory network.
type Options struct {
	// Nodes is how many nodes found the cluster; 0 means 3.
	Nodes int
	// Loopback uses TCP on 127.0.0.1 and real stores instead of memory.
	Loopback bool
	// Founded lets the nodes start as members of a cluster, without the second that finding each other takes where time is real.
	Founded bool
	// LogStore chooses the store of real logs; empty means the default.
	LogStore store.Kind
	// Configure may change each node's configuration, at every start.
	Configure func(place int, config *raftnode.Config)
	// Dir is where the nodes' directories lie; empty means a temporary one that ends with the test.
	Dir string
	// Patience bounds waits for the cluster; 0 means 20 s.
	Patience time.Duration
	// Log receives the nodes' lines; nil drops everything below a warning.
	Log *slog.Logger
	// Unchecked turns off the checks of Raft that Start describes.
	Unchecked bool
	// Unready makes Start return without waiting until the nodes are ready.
	Unready bool
}

// Cluster is a running cluster. Its methods are for one goroutine, except Node and those of the nodes; Kill, StopNode and Restart of different nodes may run
// beside each other.
type Cluster struct {
	// Network is the in-memory network, nil on loopback. Hosts are named n0, n1, ….
	Network *memnet.Network

	t        testing.TB
	options  Options
	places   []*place
	promises *promises
}

// place is one node of the cluster, over all its lives.
type place struct {
	config raftnode.Config
	disk   *store.Memory
	clock  *Clock
	node   atomic.Pointer[raftnode.Node]
	// identity is what the data directory remembered when its power went off; nil while it is on.
	identity atomic.Pointer[[]byte]
	history  *diskHistory
	process  atomic.Pointer[process] // the latest
}

// Start founds a cluster and returns when every node is ready. Everything ends with the test.
//
// The test fails if a read of Do or Try is stale. With disks in memory, it also fails if an entry
// is applied before a majority has stored it, or if a vote for an older log is stored.
func Start(t testing.TB, options Options) *Cluster {
	t.Helper()
	if options.Nodes == 0 {
		options.Nodes = 3
	}
	if options.Patience == 0 {
		options.Patience = 20 * time.Second
	}
	if options.Log == nil {
		options.Log = slog.New(slog.DiscardHandler)
	}
	c := &Cluster{t: t, options: options, promises: newPromises(t)}
	if !options.Loopback {
		c.Network = memnet.New()
	}
	for i := range options.Nodes {
		c.places = append(c.places, c.newPlace(i, options.Nodes))
	}
	c.learnAddresses()
	if options.Founded {
		c.found()
	}
	for i := range c.places {
		c.Restart(i)
	}
	t.Cleanup(c.Stop)
	if options.Unready {
		return c
	}
	for i := range c.places {
		c.AwaitReady(i)
	}
	return c
}

// newPlace prepares a node.
func (c *Cluster) newPlace(i, expect int) *place {
	p := &place{clock: NewClock(), disk: store.NewMemory()}
	history, observer := c.promises.disks.newDisk()
	p.history = history
	if !c.options.Unchecked {
		p.disk.Observe(observer)
	}
	p.config = raftnode.DefaultConfig()
	dir := c.options.Dir
	if dir == "" {
		dir = c.t.TempDir()
	}
	p.config.DataDir = filepath.Join(dir, fmt.Sprintf("n%d", i))
	p.config.BootstrapExpect = expect
	p.config.Clock = p.clock
	p.config.Logger = c.options.Log.With("node", i)
	p.config.PeerAddress = "127.0.0.1:0"
	if c.options.LogStore != "" {
		p.config.LogStore = c.options.LogStore
	}
	if c.Network != nil {
		p.config.PeerAddress = fmt.Sprintf("n%d:7580", i)
		p.config.OpenStores = p.openDisk
	}
	return p
}

// learnAddresses fixes the peer addresses, so that a restarted node is found where it was.
func (c *Cluster) learnAddresses() {
	var all []string
	for _, p := range c.places {
		if c.Network == nil {
			p.config.PeerAddress = freeAddress(c.t)
		}
		all = append(all, p.config.PeerAddress)
	}
	for _, p := range c.places {
		p.config.Join = all
	}
}

// Size is the number of places.
func (c *Cluster) Size() int { return len(c.places) }

// Node is the node at a place; nil while it is down.
func (c *Cluster) Node(i int) *raftnode.Node { return c.places[i].node.Load() }

// Clock is the clock of a place.
func (c *Cluster) Clock(i int) *Clock { return c.places[i].clock }

// Disk is the in-memory disk of a place; it means nothing on loopback.
func (c *Cluster) Disk(i int) *store.Memory { return c.places[i].disk }

// Config is the configuration with which a place starts. It may be changed while the node is down.
func (c *Cluster) Config(i int) *raftnode.Config { return &c.places[i].config }

// Restart starts a node that is down, from what its disk has.
func (c *Cluster) Restart(i int) *raftnode.Node {
	c.t.Helper()
	p := c.places[i]
	if c.Network != nil {
		p.config.Network = c.Network.Host(c.host(i)) // a process of its own, if one died there
	}
	config := p.config
	if c.options.Configure != nil {
		c.options.Configure(i, &config)
	}
	process := &process{promises: c.promises}
	p.process.Store(process)
	if c.options.Unchecked {
		c.promises.reads.stop()
	} else {
		process.watch(&config, c.options.Loopback)
	}
	node, err := raftnode.Open(config)
	if err != nil {
		c.t.Fatalf("node %d does not start: %v", i, err)
	}
	var history *diskHistory
	if process.observed.Load() {
		history = p.history
	}
	c.promises.disks.assign(raft.ServerID(node.Status().NodeID), history)
	p.node.Store(node)
	return node
}

// Add starts one more node, with an empty directory, that waits to be added to the cluster.
func (c *Cluster) Add() (i int) {
	c.t.Helper()
	i = len(c.places)
	p := c.newPlace(i, 0)
	if c.Network == nil {
		p.config.PeerAddress = freeAddress(c.t)
	}
	for _, other := range c.places {
		p.config.Join = append(p.config.Join, other.config.PeerAddress)
	}
	c.places = append(c.places, p)
	c.Restart(i)
	return i
}

// PowerOff is the moment from which on nothing that a node writes becomes durable. Kill must
// follow.
// It may be called from any goroutine.
func (c *Cluster) PowerOff(i int) {
	p := c.places[i]
	p.process.Load().off.Store(true)
	if identity, err := os.ReadFile(p.identityFile()); err == nil {
		p.identity.CompareAndSwap(nil, &identity)
	}
	p.disk.PowerOff()
}

func (p *place) identityFile() string { return filepath.Join(p.config.DataDir, "identity.json") }

// Kill ends a node as SIGKILL and a power failure would: connections break, and the disk forgets what was not synced at this moment. It returns when nothing of
// the node runs any more.
func (c *Cluster) Kill(i int) {
	p := c.places[i]
	node := p.node.Swap(nil)
	if c.Network != nil {
		c.Network.Crash(c.host(i))
	}
	c.PowerOff(i)
	atOnce, cancel := context.WithCancel(context.Background())
	cancel()
	_ = node.Stop(atOnce)
	p.disk.Crash() // only now: Raft panics when its stores fail under it
	if identity := p.identity.Swap(nil); identity != nil {
		if err := os.WriteFile(p.identityFile(), *identity, 0o600); err != nil {
			c.t.Error(err)
		}
	}
}

// StopNode ends a node gracefully.
func (c *Cluster) StopNode(i int) {
	ctx, cancel := context.WithTimeout(context.Background(), c.options.Patience)
	defer cancel()
	node := c.places[i].node.Swap(nil)
	_ = node.Stop(ctx)
}

// Stop ends every node at once.
func (c *Cluster) Stop() {
	for i, p := range c.places {
		if p.node.Load() != nil {
			c.Kill(i)
		}
	}
}

// Isolate cuts a node off from all others, in both directions; Rejoin undoes it. Only in memory.
func (c *Cluster) Isolate(i int) { c.Network.Isolate(c.host(i), c.others(i)...) }

// Rejoin connects a node again.
func (c *Cluster) Rejoin(i int) { c.Network.Rejoin(c.host(i), c.others(i)...) }

// AbortConnections breaks the connections between two nodes. Only in memory.
func (c *Cluster) AbortConnections(i, j int) { c.Network.Abort(c.host(i), c.host(j)) }

// host is where a node listens. It moves with a new PeerAddress in the node's Config.
func (c *Cluster) host(i int) string {
	host, _, err := net.SplitHostPort(c.places[i].config.PeerAddress)
	if err != nil {
		c.t.Error(err)
	}
	return host
}

func (c *Cluster) others(i int) (names []string) {
	for j := range c.places {
		if j != i {
			names = append(names, c.host(j))
		}
	}
	return names
}

// AwaitReady waits until a node serves.
func (c *Cluster) AwaitReady(i int) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), c.options.Patience)
	defer cancel()
	if err := c.Node(i).WaitReady(ctx); err != nil {
		c.t.Fatalf("node %d: %v", i, err)
	}
}

// AwaitLeader waits until some running node says that it leads, and answers its place. With except not negative that node does not count.
func (c *Cluster) AwaitLeader(except int) int {
	c.t.Helper()
	for deadline := time.Now().Add(c.options.Patience); time.Now().Before(deadline); time.Sleep(5 * time.Millisecond) {
		if leader := c.Leader(); leader >= 0 && leader != except {
			return leader
		}
	}
	c.t.Fatal("no leader was elected")
	return -1
}

// Leader is the place of the leader of the highest term, -1 when nobody says that it leads.
func (c *Cluster) Leader() int {
	leader, term := -1, uint64(0)
	for i, p := range c.places {
		node := p.node.Load()
		if node == nil {
			continue
		}
		if status := node.Status(); status.Role == transport.RoleLeader && status.Term >= term {
			leader, term = i, status.Term
		}
	}
	return leader
}

// Follower is the place of a running node that does not lead.
func (c *Cluster) Follower() int {
	leader := c.AwaitLeader(-1)
	for i, p := range c.places {
		if p.node.Load() != nil && i != leader {
			return i
		}
	}
	c.t.Fatal("there is no follower")
	return -1
}

// Do executes ops on a node, on a lane of their own, and fails the test when that does.
func (c *Cluster) Do(i int, ops ...command.Op) []command.Reply {
	c.t.Helper()
	replies, err := c.Try(i, ops...)
	if err != nil {
		c.t.Fatalf("node %d: %v", i, err)
	}
	return replies
}

// Try executes ops on a node, on a lane of their own.
func (c *Cluster) Try(i int, ops ...command.Op) ([]command.Reply, error) {
	node := c.Node(i)
	ctx, cancel := context.WithTimeout(context.Background(), c.options.Patience)
	defer cancel()
	process, endRead := c.places[i].process.Load(), c.promises.reads.begin(ops)
	replies, err := node.Execute(ctx, node.OpenLane(), ops)
	if stale := endRead(replies); stale != nil && !process.off.Load() {
		c.promises.report(fmt.Sprintf("at node %d, %v", i, stale))
	}
	return replies, err
}
