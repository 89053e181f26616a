package retries

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coordd/coordd/test/jepsen-lite/cluster"
)

const (
	// ttl applies to all holds, waits and sessions. It exceeds roundTimeout, so none expires.
	ttl          = 5 * time.Minute
	roundTimeout = 3 * time.Minute
	// stepTimeout limits one step of a client, including its retries.
	stepTimeout = 40 * time.Second
	// settleTime is how long late commands get to run after the faulty node is ready again.
	settleTime = 1500 * time.Millisecond
)

// A lockClient takes one lock in one round. Its methods are called in this order.
type lockClient interface {
	// prepareRequest runs before the fault.
	prepareRequest(ctx context.Context) error
	// takeLock runs during the fault. It gives up on the faulty node, and returns with the lock.
	takeLock(ctx context.Context) error
	// checkHold runs after the fault, and reports whether the same hold still exists.
	checkHold(ctx context.Context) (bool, error)
}

// trial is one client's part of a round.
type trial struct {
	Result
	round  *round
	client lockClient
	// timeout is how long the client waits for the faulty node.
	timeout time.Duration
	// keepsConnection leaves the abandoned connection open, as a load balancer may.
	keepsConnection bool
	nextNode        atomic.Uint64
	cleanups        []func()
}

// pickHealthyNode returns the healthy nodes in turn.
func (t *trial) pickHealthyNode() *cluster.Node {
	return t.round.healthy[t.nextNode.Add(1)%uint64(len(t.round.healthy))]
}

func (t *trial) addCleanup(cleanup func()) { t.cleanups = append(t.cleanups, cleanup) }

// round is one fault with its clients.
type round struct {
	number int
	fault  fault
	nodes  *cluster.Cluster
	folder string
	random *rand.Rand

	faulty      *cluster.Node
	healthy     []*cluster.Node
	trials      []*trial
	faultLength time.Duration
}

func (r *round) run(ctx context.Context) (Results, error) {
	ctx, cancel := context.WithTimeout(ctx, roundTimeout)
	defer cancel()
	if err := r.chooseNodes(ctx); err != nil {
		return nil, err
	}
	r.addRedisClients()
	r.addHTTPClients()
	r.addSessionClients()
	defer r.closeClients()
	r.runStep(ctx, func(ctx context.Context, t *trial) error { return t.client.prepareRequest(ctx) })
	if err := r.runFault(ctx); err != nil {
		return nil, err
	}
	if err := r.healFault(ctx); err != nil {
		return nil, err
	}
	if err := cluster.Pause(ctx, settleTime); err != nil {
		return nil, err
	}
	r.runStep(ctx, judgeHold)
	var results Results
	for _, t := range r.trials {
		results = append(results, t.Result)
	}
	return results, ctx.Err()
}

func (r *round) chooseNodes(ctx context.Context) error {
	nodes := r.nodes.Nodes()
	if err := r.nodes.WaitReady(ctx, nodes...); err != nil {
		return err
	}
	leader, err := r.nodes.Leader(ctx)
	if err != nil {
		return err
	}
	i := slices.Index(nodes, leader)
	if !r.fault.leader {
		i = (i + 1 + r.random.IntN(len(nodes)-1)) % len(nodes)
	}
	r.faulty = nodes[i]
	r.healthy = slices.Delete(nodes, i, i+1)
	return nil
}

// addClients adds two clients of a kind. One closes the connection that it abandons.
func (r *round) addClients(kind string, newClient func(*trial) lockClient) {
	for _, keepsConnection := range []bool{false, true} {
		t := &trial{
			Result: Result{Kind: kind, Lock: fmt.Sprintf("%s.%d.%d", kind, r.number, len(r.trials))},
			round:  r, keepsConnection: keepsConnection,
			timeout: drawDuration(r.random, 200*time.Millisecond, 800*time.Millisecond),
		}
		t.nextNode.Store(r.random.Uint64())
		t.client = newClient(t)
		r.trials = append(r.trials, t)
	}
}

// runStep runs a step concurrently for all clients that have not failed.
func (r *round) runStep(ctx context.Context, step func(context.Context, *trial) error) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	var clients sync.WaitGroup
	for _, t := range r.trials {
		if t.Err == nil {
			clients.Go(func() { t.Err = step(ctx, t) })
		}
	}
	clients.Wait()
}

// runFault injects the fault, and returns when its time is over and all clients hold their locks.
func (r *round) runFault(ctx context.Context) error {
	// The range covers both sides of the 3 s after which a node considers itself cut off.
	length := drawDuration(r.random, 2*time.Second, 5*time.Second)
	if err := r.silenceNode(ctx); err != nil {
		return err
	}
	began := time.Now()
	stopped := make(chan error, 1)
	go func() { stopped <- r.stopNode(ctx) }()
	r.runStep(ctx, func(ctx context.Context, t *trial) error { return t.client.takeLock(ctx) })
	err := cmp.Or(<-stopped, cluster.Pause(ctx, length-time.Since(began)))
	r.faultLength = time.Since(began)
	return err
}

func (r *round) closeClients() {
	var clients sync.WaitGroup
	for _, t := range r.trials {
		for _, cleanup := range t.cleanups {
			clients.Go(cleanup)
		}
	}
	clients.Wait()
}
