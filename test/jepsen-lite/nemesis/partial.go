package nemesis

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/coordd/coordd/test/jepsen-lite/cluster"
	"github.com/coordd/coordd/test/jepsen-lite/network"
)

// Partial failures let heartbeats pass, so Raft does not notice them.

var partialLinkNemeses = []Nemesis{
	{
		Name: "no-outbound", Row: 6, MinNodes: 3, Needs: senders, Tolerated: true, Inject: noOutbound,
		About: "a follower's connections to the other nodes hang, and theirs to it work",
	},
	{
		Name: "no-inbound", Row: 6, MinNodes: 3, Needs: senders, Tolerated: true, Inject: noInbound,
		About: "connections to the leader's peer port hang, and its own work",
	},
	{
		Name: "large-packets", Row: 11, MinNodes: 3, Needs: senders, Tolerated: true,
		Inject: loseLargePackets,
		About:  "large packets between one node, or the leader, and the others are lost",
	},
}

var slowDiskNemeses = []Nemesis{
	{
		Name: "disk-slow-follower", Row: 21, MinNodes: 3, Needs: disks, Tolerated: true,
		About: "every write of one follower's disk takes up to a quarter of a second",
		Inject: func(ctx context.Context, env *Env) error {
			return env.slowDisks(ctx, slowWrite, env.follower(ctx))
		},
	},
	{
		Name: "disk-slow-all", Row: 21, MinNodes: 3, Needs: disks, Tolerated: true,
		Inject: slowDisksAndElection,
		About:  "every write of every disk takes up to 100 ms, and the leader is cut off halfway",
	},
}

func (e *Env) others(node *cluster.Node) []*cluster.Node {
	return slices.DeleteFunc(slices.Clone(e.Cluster.Nodes()),
		func(other *cluster.Node) bool { return other == node })
}

func (e *Env) follower(ctx context.Context) *cluster.Node {
	followers := e.others(e.leader(ctx))
	return followers[e.Random.IntN(len(followers))]
}

func noOutbound(ctx context.Context, env *Env) error {
	victim := env.follower(ctx)
	env.Printf("%s cannot connect to the other nodes", victim.Name)
	for _, other := range env.others(victim) {
		env.Net.Set(victim.Name, other.Name, network.Peer, network.Fault{DropDialed: true})
	}
	return cluster.Pause(ctx, env.Hold)
}

func noInbound(ctx context.Context, env *Env) error {
	victim := env.leader(ctx)
	env.Printf("the other nodes cannot connect to %s", victim.Name)
	for _, other := range env.others(victim) {
		env.Net.Set(other.Name, victim.Name, network.Peer, network.Fault{DropDialed: true})
	}
	return cluster.Pause(ctx, env.Hold)
}

func loseLargePackets(ctx context.Context, env *Env) error {
	const mtu = 1400
	victim := env.anyOrLeader(ctx)
	env.Printf("packets of more than %d bytes to and from %s are lost", mtu, victim.Name)
	for _, other := range env.others(victim) {
		env.Net.Set(other.Name, victim.Name, network.Peer, network.Fault{MTU: mtu})
		env.Net.Set(victim.Name, other.Name, network.Peer, network.Fault{MTU: mtu})
	}
	hold, cancel := context.WithTimeout(ctx, env.Hold)
	defer cancel()
	// The workloads may write only small entries. The fault may well make this write fail.
	_, _ = env.Admin.Do(hold, "PUBLISH", "large-packets", strings.Repeat("x", 2*mtu))
	<-hold.Done()
	return ctx.Err()
}

func slowDisksAndElection(ctx context.Context, env *Env) error {
	leader := env.leader(ctx)
	env.Printf("%s is cut off after %v", leader.Name, env.Hold/2)
	cut := time.AfterFunc(env.Hold/2, func() { env.isolate(leader.Name, network.Drop, network.Peer) })
	defer cut.Stop()
	return env.slowDisks(ctx, 100*time.Millisecond, env.Cluster.Nodes()...)
}

// slowDisks freezes the disks of the nodes again and again, each time for 50 ms up to longest.
func (e *Env) slowDisks(ctx context.Context, longest time.Duration, nodes ...*cluster.Node) error {
	e.Round = max(e.Round, longest)
	for _, node := range nodes {
		e.Printf("the disk of %s is slow", node.Name)
	}
	for end := time.Now().Add(e.Hold); time.Now().Before(end); {
		frozen, errs := e.between(50*time.Millisecond, longest), make([]error, len(nodes))
		var freezes sync.WaitGroup
		for i, node := range nodes {
			freezes.Go(func() { errs[i] = e.freeze(ctx, node, frozen) })
		}
		freezes.Wait()
		thawed := e.between(5*time.Millisecond, 30*time.Millisecond)
		if err := errors.Join(append(errs, cluster.Pause(ctx, thawed))...); err != nil {
			return err
		}
	}
	return nil
}

func (e *Env) freeze(ctx context.Context, node *cluster.Node, duration time.Duration) error {
	disk := e.Disks[node.Name]
	if err := disk.Freeze(); err != nil {
		return fmt.Errorf("%s: %w", node.Name, err)
	}
	defer disk.Thaw()
	return cluster.Pause(ctx, duration)
}
