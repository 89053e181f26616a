package localcluster

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/coordd/coordd/internal/testkit/process"
)

// key is the gossip encryption key: 32 bytes in base64.
const key = "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="

// ClusterName is the name of every cluster that this package starts.
const ClusterName = "local"

// WholeLogVariable makes the log of a new cluster begin at entry 1. With tokens from the clock, it
// begins after a snapshot that nodes soon delete, so checkers could not replay it. It is a variable
// because that overrides a config file, and a build that lacks the setting ignores it.
const WholeLogVariable = "COORDD_TOKENS_FROM_CLOCK=false"

// GossipKey returns the gossip encryption key of these clusters.
func GossipKey() []byte {
	decoded, err := base64.StdEncoding.DecodeString(key)
	if err != nil {
		panic(err) // key is a valid constant
	}
	return decoded
}

// Plan describes the nodes to start.
type Plan struct {
	// Binary is the path of coordd, and Flags are extra flags for coordd serve.
	Binary string
	Flags  []string
	// Folder is the parent of the nodes' data directories.
	Folder string
	Nodes  int
	// Votes makes each node listen on an extra port as an independent server for Redlock clients.
	Votes bool
	// Secure starts the nodes from the files of coordd init, as in production: with users, and with
	// TLS at every port. Otherwise they have neither.
	Secure bool
	// WholeLog sets [WholeLogVariable], for a test that replays the log.
	WholeLog bool
	// Also lists further hosts by which clients reach a secure cluster, such as a load balancer's.
	Also []string
	// Adjust, if set, is called once for each node in order. It may change the node's data directory
	// and addresses.
	Adjust func(*Place) error
	// Inside, if set, calls start in the network namespace of a node, whose addresses Adjust gives.
	Inside func(node string, start func() error) error
}

// Cluster is a cluster of processes.
type Cluster struct {
	// Nodes are the initial members.
	Nodes []*Node
	// Gossip lists their gossip addresses.
	Gossip []string
	// App and Operator are the logins of the two users. They are zero without [Plan.Secure].
	App, Operator Login
	// Files is nil without [Plan.Secure].
	Files *Files

	plan    Plan
	group   *process.Group
	created int
}

// Found starts a new cluster and waits until every node is ready. The group owns the processes.
func Found(ctx context.Context, group *process.Group, plan Plan) (*Cluster, error) {
	c, err := Prepare(ctx, group, plan)
	if err != nil {
		return nil, err
	}
	return c, c.Start(ctx)
}

// Prepare is like [Found], but starts no node.
func Prepare(ctx context.Context, group *process.Group, plan Plan) (_ *Cluster, err error) {
	c := &Cluster{plan: plan, group: group}
	places := make([]Place, plan.Nodes)
	for i := range places {
		if places[i], err = c.nextPlace(); err != nil {
			return nil, err
		}
		c.Gossip = append(c.Gossip, places[i].Gossip)
	}
	if plan.Secure {
		first := FirstHosts(places)
		arguments := append(InitArguments(first, plan.Also...), "--cluster-name", ClusterName)
		c.Files, err = Init(ctx, plan.Binary, filepath.Join(plan.Folder, "init"), arguments...)
		if err == nil && len(first) < len(places) {
			err = c.Files.Update(ctx, InitArguments(places[len(first):])...)
		}
		if err != nil {
			return nil, err
		}
		c.App, c.Operator = c.Files.App, c.Files.Operator
	}
	for _, place := range places {
		n, err := c.prepare(place, "--bootstrap-expect", strconv.Itoa(plan.Nodes))
		if err != nil {
			return nil, err
		}
		c.Nodes = append(c.Nodes, n)
	}
	return c, nil
}

// Newcomer prepares a node that joins the gossip but is not added to the cluster.
func (c *Cluster) Newcomer() (*Node, error) {
	place, err := c.nextPlace()
	if err == nil && c.Files != nil {
		err = c.Files.Update(context.Background(), InitArguments([]Place{place})...)
	}
	if err != nil {
		return nil, err
	}
	return c.prepare(place)
}

// nextPlace allocates an ID, ports and a data directory for a node.
func (c *Cluster) nextPlace() (Place, error) {
	addresses, err := freeAddresses(4)
	if err != nil {
		return Place{}, err
	}
	c.created++
	id := "n" + strconv.Itoa(c.created)
	place := Place{
		ID: id, DataDir: filepath.Join(c.plan.Folder, id),
		Redis: addresses[0], HTTP: addresses[1], Peer: addresses[2], Gossip: addresses[3],
	}
	if c.plan.Adjust != nil {
		err = c.plan.Adjust(&place)
	}
	return place, err
}

// prepare describes the process of a node.
func (c *Cluster) prepare(place Place, flags ...string) (*Node, error) {
	n := &Node{
		Name: place.ID, RedisAddr: place.Redis, HTTPAddr: place.HTTP, DataDir: place.DataDir,
		PeerAddr: place.Peer, Group: c.group, Login: c.Operator, Inside: c.plan.Inside,
	}
	if c.plan.Votes {
		addresses, err := freeAddresses(1)
		if err != nil {
			return nil, err
		}
		n.VoteAddr = addresses[0]
		flags = append(flags, "--redlock-endpoints", n.VoteAddr)
	}
	if c.Files != nil {
		config, err := c.Files.ConfigForPlace(place.ID)
		if err != nil {
			return nil, err
		}
		flags = append(flags, "--config", config)
	}
	flags = append(flags, "--cluster-name", ClusterName, "--gossip-key", key)
	n.Spec = process.Spec{
		Name: place.ID, Path: c.plan.Binary,
		Args: slices.Concat(place.Serve(c.Gossip), flags, c.plan.Flags),
	}
	if c.plan.WholeLog {
		n.Spec.Env = []string{WholeLogVariable}
	}
	return n, nil
}

// Kind describes the nodes of a plan, for the output of a tool.
func (p Plan) Kind() string {
	if p.Secure {
		return "nodes from coordd init, with TLS and users"
	}
	return "plain nodes, without TLS and users"
}

// Endpoints returns the Redis addresses of the nodes.
func (c *Cluster) Endpoints() (addresses []string) {
	for _, n := range c.Nodes {
		addresses = append(addresses, n.RedisAddr)
	}
	return addresses
}

// Env returns the variables, as NAME=VALUE, with which a command reaches the cluster as a user.
func (c *Cluster) Env(login Login) []string {
	return append(login.Env(), "COORDD_ENDPOINTS="+strings.Join(c.Endpoints(), ","))
}

// Start starts every node that is not running, and waits until all are ready.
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

// Stop stops every node gracefully, so that its data can be read.
func (c *Cluster) Stop() {
	for _, n := range c.Nodes {
		if n.Running() {
			n.Stop()
		}
	}
}

// ErrNoLeader is returned if no node reports itself as the leader in time.
var ErrNoLeader = errors.New("no node reports itself as the leader")

// leaderTimeout limits the wait for a leader.
const leaderTimeout = 10 * time.Second

// Leader waits up to ten seconds for a node to report itself as the leader, and returns that node
// and its status.
func (c *Cluster) Leader(ctx context.Context) (*Node, Status, error) {
	ctx, cancel := context.WithTimeout(ctx, leaderTimeout)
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

// Asker is a node whose status can be queried.
type Asker interface {
	comparable
	Status(ctx context.Context) (Status, error)
}

// Leading returns the node that reports itself as the leader, and its status. If several do, it
// returns the one with the highest term; if none does, the zero N.
func Leading[N Asker](ctx context.Context, nodes []N) (leader N, leaderStatus Status) {
	var none N
	for _, n := range nodes {
		status, err := n.Status(ctx)
		if err == nil && status.Role == Leader && (leader == none || status.Term > leaderStatus.Term) {
			leader, leaderStatus = n, status
		}
	}
	return leader, leaderStatus
}

// sameStateTimeout limits the wait for all nodes to report the same applied index.
const sameStateTimeout = 20 * time.Second

// SameState polls the state hashes of all nodes until each has reported one for the same log index,
// and returns that index. It returns an error if two hashes differ at one index.
func (c *Cluster) SameState(ctx context.Context) (index uint64, err error) {
	ctx, cancel := context.WithTimeout(ctx, sameStateTimeout)
	defer cancel()
	seen := map[uint64]map[string]string{} // state hash by applied index and node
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
					return 0, fmt.Errorf("state hashes differ at index %d: %s has %s, %s has %s",
						status.AppliedIndex, n.Name, status.StateHash, other, hash)
				}
			}
			if len(hashes) == len(c.Nodes) {
				return status.AppliedIndex, nil
			}
		}
	}
	return 0, fmt.Errorf("the nodes never reported the same applied index: %w", context.Cause(ctx))
}
