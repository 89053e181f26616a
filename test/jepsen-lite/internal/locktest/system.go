package locktest

import (
	"cmp"
	"context"
	"fmt"
	"sync/atomic"

	"github.com/coordd/coordd/internal/testkit/redisset"
	"github.com/coordd/coordd/internal/testkit/respclient"
	"github.com/coordd/coordd/test/jepsen-lite/cluster"
	"github.com/coordd/coordd/test/jepsen-lite/network"
	"github.com/coordd/coordd/transport/resp/wire"
)

// The names of the systems.
const (
	Coordd  = "coordd"
	Redis   = "redis"
	Redlock = "redlock"
)

// Systems lists all systems.
var Systems = []string{Coordd, Redis, Redlock}

var titles = map[string]string{
	Coordd:  "coordd, three nodes",
	Redis:   "Redis with two replicas",
	Redlock: "Redlock, five servers",
}

// system is a lock service. Only servers, endpoints, route and ask may be called concurrently.
type system interface {
	// servers maps the name of each server to its address.
	servers() map[string]string
	// endpoints is the number of addresses that a worker gets.
	endpoints() int
	// route lists the servers to try for a new connection.
	route(worker string, endpoint int) []string
	// ask returns the reply of the primary, unless that is the ignored server, or the most common
	// reply of independent servers. It returns the zero value if there is none.
	ask(ctx context.Context, ignored string, words ...string) wire.Value

	// heal starts the servers that do not run, and waits until all of them serve.
	heal(ctx context.Context) error
	// lagReplica cuts one of the two replicas off from the primary.
	lagReplica(ctx context.Context) error
	// killPrimary kills the primary, or one independent server, and returns its name.
	killPrimary(ctx context.Context) (string, error)
	// partition cuts a minority off. It returns the name of the primary, which is part of it.
	partition(ctx context.Context) (string, error)
	// replace waits until another server has taken over from the old primary.
	replace(ctx context.Context, old string) error
	// killAll kills all servers.
	killAll()
}

func (t *trial) newSystem() (system, error) {
	if t.name == Coordd {
		nodes, err := cluster.New(cluster.Config{
			Binary: t.options.Coordd, DataDir: t.record.dataDir, LogDir: t.dir, Nodes: 3,
			Ended: func(node string, how error) {
				t.fail(fmt.Errorf("the node %s has exited: %w", node, how))
			},
		}, t.group, t.links)
		return &coorddCluster{trial: t, cluster: nodes}, err
	}
	set, err := redisset.New(t.options.Redis, t.name == Redis, t.group, t.links, t.record.dataDir)
	return &redisSystem{trial: t, Set: set}, err
}

// setup describes a system for the report.
func (o Options) setup(system string) string {
	if system == Coordd {
		return "The nodes have their default settings. A majority syncs every write to disk."
	}
	if system == Redis {
		return o.Redis.Describe(true) + " Workers see a refused write as a closed connection."
	}
	return o.Redis.Describe(false)
}

// query sends one command to a database, which is "" for the default. An error reply is an error.
func query(address, database string, words ...string) (wire.Value, error) {
	conn, err := respclient.Dial(address, serverTimeout)
	if err != nil {
		return wire.Value{}, err
	}
	defer conn.Close()
	replies, err := conn.Pipeline([]string{"SELECT", cmp.Or(database, "0")}, words)
	if err != nil {
		return wire.Value{}, err
	}
	return replies[1], replies[1].Err()
}

// coorddCluster is three nodes behind a load balancer.
type coorddCluster struct {
	*trial
	cluster *cluster.Cluster
	dials   atomic.Int64
}

func (c *coorddCluster) servers() map[string]string {
	addresses := map[string]string{}
	for _, node := range c.cluster.Nodes() {
		addresses[node.Name] = node.RedisAddr
	}
	return addresses
}

func (c *coorddCluster) endpoints() int { return 1 }

func (c *coorddCluster) route(string, int) (names []string) {
	nodes, first := c.cluster.Nodes(), int(c.dials.Add(1))
	for i := range nodes {
		names = append(names, nodes[(first+i)%len(nodes)].Name)
	}
	return names
}

func (c *coorddCluster) heal(ctx context.Context) error {
	if err := c.cluster.Start(); err != nil {
		return err
	}
	return c.cluster.WaitReady(ctx, c.cluster.Nodes()...)
}

// cutLeader cuts the links between the leader and a number of its followers.
func (c *coorddCluster) cutLeader(ctx context.Context, followers int) (string, error) {
	leader, err := c.cluster.Leader(ctx)
	if err != nil {
		return "", err
	}
	for _, node := range c.cluster.Nodes() {
		if node != leader && followers > 0 {
			followers--
			c.note("cut the leader %s off from %s", leader.Name, node.Name)
			c.setLink(leader.Name, node.Name, network.Peer, cut)
			c.setLink(leader.Name, node.Name, network.Gossip, cut)
		}
	}
	return leader.Name, nil
}

func (c *coorddCluster) lagReplica(ctx context.Context) error {
	_, err := c.cutLeader(ctx, 1)
	return err
}

func (c *coorddCluster) partition(ctx context.Context) (string, error) {
	return c.cutLeader(ctx, 2)
}

func (c *coorddCluster) killPrimary(ctx context.Context) (string, error) {
	leader, err := c.cluster.Leader(ctx)
	if err != nil {
		return "", err
	}
	c.note("kill the leader %s", leader.Name)
	leader.Kill()
	c.links.Heal() // if leadership has moved since the cut, the other two could not reach each other
	return leader.Name, nil
}

func (c *coorddCluster) leader(ctx context.Context, ignored string) (*cluster.Node, error) {
	for _, node := range c.cluster.Nodes() {
		if node.Name == ignored {
			return c.cluster.LeaderOtherThan(ctx, node)
		}
	}
	return c.cluster.Leader(ctx)
}

func (c *coorddCluster) replace(ctx context.Context, old string) error {
	leader, err := c.leader(ctx, old)
	if err == nil {
		c.note("%s is the leader", leader.Name)
	}
	return err
}

func (c *coorddCluster) ask(ctx context.Context, ignored string, words ...string) wire.Value {
	if leader, err := c.leader(ctx, ignored); err == nil {
		reply, err := query(leader.RedisAddr, c.lock.Load().acquire.database, words...)
		if err == nil {
			return reply
		}
	}
	return wire.Value{}
}

func (c *coorddCluster) killAll() {
	for _, node := range c.cluster.Nodes() {
		node.Kill()
	}
}
