package locktest

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/coordd/coordd/test/jepsen-lite/cluster"
	"github.com/coordd/coordd/test/jepsen-lite/network"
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
	Redis:   "Redis with a replica",
	Redlock: "Redlock, five servers",
}

// system is a lock service. Only servers, endpoints and route may be called concurrently.
type system interface {
	// servers maps the name of each server to its address.
	servers() map[string]string
	// endpoints is the number of addresses that a worker gets.
	endpoints() int
	// route lists the servers to try for a new connection.
	route(worker string, endpoint int) []string

	// heal starts the servers that do not run, and waits until all of them serve.
	heal(ctx context.Context) error
	// stopReplication cuts one replica off from its primary.
	stopReplication(ctx context.Context) error
	// failover kills the primary and lets another server replace it.
	failover(ctx context.Context) error
	// partition cuts the primary off from the other servers, which replace it. The holder stays
	// connected to the server that it uses.
	partition(ctx context.Context, holder string) error
	// killAll kills all servers.
	killAll()
}

func (t *trial) newSystem() (system, error) {
	switch t.name {
	case Coordd:
		nodes, err := cluster.New(cluster.Config{
			Binary: t.options.Coordd, DataDir: t.dataDir, LogDir: t.dir, Nodes: 3,
			Ended: func(node string, how error) {
				t.fail(fmt.Errorf("the node %s has exited: %w", node, how))
			},
		}, t.group, t.links)
		return &coorddCluster{trial: t, cluster: nodes}, err
	case Redis:
		return newRedisPair(t)
	}
	servers, err := newRedisServers(t, 5)
	return &redlockServers{servers}, err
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
func (c *coorddCluster) cutLeader(ctx context.Context, followers int) error {
	leader, err := c.cluster.Leader(ctx)
	if err != nil {
		return err
	}
	for _, node := range c.cluster.Nodes() {
		if node != leader && followers > 0 {
			followers--
			c.note("cut the leader %s off from %s", leader.Name, node.Name)
			c.setLink(leader.Name, node.Name, network.Peer, cut)
			c.setLink(leader.Name, node.Name, network.Gossip, cut)
		}
	}
	return nil
}

func (c *coorddCluster) stopReplication(ctx context.Context) error { return c.cutLeader(ctx, 1) }

func (c *coorddCluster) partition(ctx context.Context, _ string) error {
	return c.cutLeader(ctx, 2)
}

func (c *coorddCluster) failover(ctx context.Context) error {
	leader, err := c.cluster.Leader(ctx)
	if err != nil {
		return err
	}
	c.note("kill the leader %s", leader.Name)
	leader.Kill()
	c.links.Heal() // if leadership has moved since the cut, the other two could not reach each other
	if leader, err = c.cluster.LeaderOtherThan(ctx, leader); err == nil {
		c.note("%s is the leader", leader.Name)
	}
	return err
}

func (c *coorddCluster) killAll() {
	for _, node := range c.cluster.Nodes() {
		node.Kill()
	}
}
