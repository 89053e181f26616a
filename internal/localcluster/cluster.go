package localcluster

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/coordd/coordd/internal/process"
)

// key is what gossip is encrypted with here: 32 bytes in base64.
const key = "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="

// ClusterName is the name of the clusters that are founded here.
const ClusterName = "local"

// GossipKey is the key of their gossip.
func GossipKey() []byte {
	decoded, err := base64.StdEncoding.DecodeString(key)
	if err != nil {
		panic(err) // it stands above
	}
	return decoded
}

// Plan says which nodes to start.
type Plan struct {
	// Binary is the coordd program, and Flags are further flags of its serve.
	Binary string
	Flags  []string
	// Folder is where the nodes have their data.
	Folder string
	Nodes  int
	// Votes has each node be a server of its own at one more port, for clients that vote.
	Votes bool
}

// Cluster is a cluster of processes.
type Cluster struct {
	// Nodes are those that founded it.
	Nodes []*Node
	// Gossip is where they gossip.
	Gossip []string

	plan  Plan
	group *process.Group
	made  int
}

// Found starts a cluster and waits until every node is ready. The group ends its processes.
func Found(ctx context.Context, group *process.Group, plan Plan) (*Cluster, error) {
	gossip, err := freeAddresses(plan.Nodes)
	if err != nil {
		return nil, err
	}
	c := &Cluster{Gossip: gossip, plan: plan, group: group}
	for i := range plan.Nodes {
		n, err := c.prepare(gossip[i], "--bootstrap-expect", strconv.Itoa(plan.Nodes))
		if err != nil {
			return nil, err
		}
		c.Nodes = append(c.Nodes, n)
	}
	return c, c.Start(ctx)
}

// Newcomer prepares a node that only joins the gossip: nobody adds it to the cluster.
func (c *Cluster) Newcomer() (*Node, error) {
	gossip, err := freeAddresses(1)
	if err != nil {
		return nil, err
	}
	return c.prepare(gossip[0])
}

// prepare gives a node ports and a data directory of its own.
func (c *Cluster) prepare(gossip string, flags ...string) (*Node, error) {
	addresses, err := freeAddresses(4)
	if err != nil {
		return nil, err
	}
	c.made++
	id := "n" + strconv.Itoa(c.made)
	place := Place{
		ID: id, DataDir: filepath.Join(c.plan.Folder, id),
		Redis: addresses[0], HTTP: addresses[1], Peer: addresses[2], Gossip: gossip,
	}
	n := &Node{
		Name: id, RedisAddr: place.Redis, HTTPAddr: place.HTTP, DataDir: place.DataDir, Group: c.group,
	}
	if c.plan.Votes {
		n.VoteAddr = addresses[3]
		flags = append(flags, "--redlock-endpoints", n.VoteAddr)
	}
	flags = append(flags, "--cluster-name", ClusterName, "--gossip-key", key)
	n.Spec = process.Spec{
		Name: id, Path: c.plan.Binary, Args: slices.Concat(place.Serve(c.Gossip), flags, c.plan.Flags),
	}
	return n, nil
}

// Start starts every node that does not run, and waits until all are ready.
func (c *Cluster) Start(ctx context.Context) error {
	for _, n := range c.Nodes {
		if !n.Running() {
			if err := n.Start(); err != nil {
				return err
			}
		}
	}
	return c.WaitReady(ctx)
}

// WaitReady waits until every node is ready.
func (c *Cluster) WaitReady(ctx context.Context) error {
	for _, n := range c.Nodes {
		if err := n.WaitReady(ctx); err != nil {
			return err
		}
	}
	return nil
}

// Stop ends every node in order, so that its data can be read.
func (c *Cluster) Stop() {
	for _, n := range c.Nodes {
		if n.Running() {
			n.Stop()
		}
	}
}

// ErrNoLeader is returned when no node said in time that it leads.
var ErrNoLeader = errors.New("no node says that it leads")

// leaderPatience bounds the wait for a leader.
const leaderPatience = 10 * time.Second

// Leader waits for a node that says that it leads, for ten seconds at most, and returns what it
// said.
func (c *Cluster) Leader(ctx context.Context) (*Node, Status, error) {
	ctx, cancel := context.WithTimeout(ctx, leaderPatience)
	defer cancel()
	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	for {
		if leader, status := Leading(ctx, c.Nodes); leader != nil {
			return leader, status, nil
		}
		select {
		case <-ctx.Done():
			return nil, Status{}, fmt.Errorf("%w (%w)", ErrNoLeader, context.Cause(ctx))
		case <-ticker.C:
		}
	}
}

// Term waits for a leader and returns its term.
func (c *Cluster) Term(ctx context.Context) (uint64, error) {
	_, status, err := c.Leader(ctx)
	return status.Term, err
}

// Asker is a node that can be asked how it stands.
type Asker interface {
	comparable
	Status(ctx context.Context) (Status, error)
}

// Leading is the node that says that it leads, and what it says. Of several it is the one with the
// latest term; without one it is the zero N.
func Leading[N Asker](ctx context.Context, nodes []N) (leader N, said Status) {
	var none N
	for _, n := range nodes {
		status, err := n.Status(ctx)
		if err == nil && status.Role == Leader && (leader == none || status.Term > said.Term) {
			leader, said = n, status
		}
	}
	return leader, said
}

// agreePatience bounds the wait for nodes that are seen after the same entry.
const agreePatience = 20 * time.Second

// SameState reads the state hashes of all nodes until each was seen after the same log entry, which
// it returns. Hashes that differ after one entry are an error.
func (c *Cluster) SameState(ctx context.Context) (index uint64, err error) {
	ctx, cancel := context.WithTimeout(ctx, agreePatience)
	defer cancel()
	seen := map[uint64]map[string]string{} // the hash after an entry, by node
	for ctx.Err() == nil {
		for _, n := range c.Nodes {
			status, err := n.Status(ctx)
			if err != nil {
				return 0, err
			}
			hashes := seen[status.AppliedIndex]
			if hashes == nil {
				hashes = map[string]string{}
				seen[status.AppliedIndex] = hashes
			}
			hashes[n.Name] = status.StateHash
			for other, hash := range hashes {
				if hash != status.StateHash {
					return 0, fmt.Errorf("after entry %d the state of %s has the hash %s, that of %s has %s",
						status.AppliedIndex, n.Name, status.StateHash, other, hash)
				}
			}
			if len(hashes) == len(c.Nodes) {
				return status.AppliedIndex, nil
			}
		}
	}
	return 0, fmt.Errorf("the nodes were never seen after the same entry: %w", context.Cause(ctx))
}
