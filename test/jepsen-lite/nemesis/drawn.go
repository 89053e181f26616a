package nemesis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/coordd/coordd/test/jepsen-lite/cluster"
	"github.com/coordd/coordd/test/jepsen-lite/internal/holders"
	"github.com/coordd/coordd/test/jepsen-lite/network"
)

// The targets of a drawn fault.
const (
	theLeader   = "leader"
	oneFollower = "follower"
	allNodes    = "all"
)

// strata is the number of equal parts of a range of strengths.
const strata = 3

// drawn is a fault whose target and strength are random.
type drawn struct {
	Nemesis
	// The strength lies between least and most. If most is 0, it is Env.Hold.
	least, most time.Duration
	// harmless is the greatest strength at which an affected node still counts as healthy.
	harmless time.Duration
	// everywhere is true if the fault cannot be limited to one node.
	everywhere bool
	apply      func(context.Context, *Env, []*cluster.Node, time.Duration) error
}

var drawnFaults = []drawn{
	{
		Nemesis: Nemesis{Name: "any-disk", Row: 21, Needs: disks, About: "each write takes"},
		least:   100 * time.Millisecond, most: 2 * time.Second, harmless: slowWrite,
		apply: delayWrites,
	},
	{
		Nemesis: Nemesis{Name: "any-delay", Row: 10, Needs: senders, About: "packets to peers take"},
		least:   10 * time.Millisecond, most: 600 * time.Millisecond, harmless: 50 * time.Millisecond,
		apply: delayPackets,
	},
	{
		Nemesis: Nemesis{Name: "any-cpu", Row: 14, About: "after each 15 ms, the process waits for"},
		least:   10 * time.Millisecond, most: 400 * time.Millisecond, apply: throttle,
	},
	{
		Nemesis: Nemesis{Name: "any-pause", Row: 14, About: "the process is stopped for"},
		apply:   lasting(func(_ *Env, node *cluster.Node) error { return node.Stop() }),
	},
	{
		Nemesis: Nemesis{Name: "any-kill", Row: 13, About: "the process is dead for"},
		apply:   lasting(func(_ *Env, node *cluster.Node) error { node.Kill(); return nil }),
	},
	{
		Nemesis: Nemesis{Name: "any-cut", Row: 2, Needs: senders, About: "links to peers are cut for"},
		apply: lasting(func(e *Env, node *cluster.Node) error {
			e.isolate(node.Name, e.howToCut(), network.Peer, network.Gossip)
			return nil
		}),
	},
	{
		Nemesis: Nemesis{
			Name: "change-users", Row: 34, Guarded: true, About: "users change at intervals of up to",
		},
		least: 50 * time.Millisecond, most: 500 * time.Millisecond, harmless: time.Hour,
		everywhere: true, apply: changeUsers,
	},
	{
		Nemesis: Nemesis{
			Name: "slow-balancer", Row: 8, About: "the balancer resets connections, and delays requests by",
		},
		least: 10 * time.Millisecond, most: 300 * time.Millisecond, harmless: time.Hour,
		everywhere: true, apply: slowBalancer,
	},
}

func drawnNemeses() (all []Nemesis) {
	for _, d := range drawnFaults {
		one := d.Nemesis
		one.MinNodes, one.Inject, one.Draws = 3, d.inject, strata*len(d.targets())
		one.About = d.About + " up to --hold"
		if d.most != 0 {
			one.About = fmt.Sprintf("%s %v to %v", d.About, d.least, d.most)
		}
		if !d.everywhere {
			one.About += ", at the leader, one follower or all nodes"
		}
		all = append(all, one)
	}
	return all
}

func (d drawn) targets() []string {
	if d.everywhere {
		return []string{allNodes}
	}
	return []string{theLeader, oneFollower, allNodes}
}

// draw combines each target with each part of the range before it repeats a combination.
func (d drawn) draw(e *Env) (target string, strength time.Duration) {
	if e.undrawn == nil {
		// How often other code uses e.Random depends on timing.
		e.undrawn, e.draws = map[string][]int{}, rand.New(rand.NewPCG(e.Random.Uint64(), 0))
	}
	left := e.undrawn[d.Name]
	if len(left) == 0 {
		left = e.draws.Perm(strata * len(d.targets()))
	}
	e.undrawn[d.Name] = left[1:]
	width := (cmp.Or(d.most, e.Hold) - d.least) / strata
	strength = d.least + time.Duration(float64(width)*(float64(left[0]%strata)+e.draws.Float64()))
	return d.targets()[left[0]/strata], strength.Round(time.Millisecond)
}

func (d drawn) inject(ctx context.Context, e *Env) error {
	target, strength := d.draw(e)
	nodes, names := e.Cluster.Nodes(), "nodes"
	if target != allNodes {
		choose := e.follower
		if target == theLeader {
			choose = e.leader
		}
		node := choose(ctx)
		if node == e.Witness { // it would lose its log to a snapshot
			node = e.anyNode()
		}
		nodes, names = []*cluster.Node{node}, node.Name
	}
	e.Target, e.Outage = target, target == allNodes && strength > d.harmless
	e.Printf("%s %s: %s %v", target, names, d.About, strength)
	return d.apply(ctx, e, nodes, strength)
}

// lasting returns a fault whose strength is its duration. Heal ends it.
func lasting(
	begin func(*Env, *cluster.Node) error,
) func(context.Context, *Env, []*cluster.Node, time.Duration) error {
	return func(ctx context.Context, e *Env, nodes []*cluster.Node, duration time.Duration) error {
		for _, node := range nodes {
			if err := begin(e, node); err != nil {
				return err
			}
		}
		return cluster.Pause(ctx, duration)
	}
}

// delayWrites freezes each disk again at once, so that only the writes that have waited pass.
// The delay applies to each system call, so an append that makes several can take a multiple of it.
func delayWrites(ctx context.Context, e *Env, nodes []*cluster.Node, delay time.Duration) error {
	e.Round = 2 * delay
	errs := make([]error, len(nodes))
	var freezes sync.WaitGroup
	for i, node := range nodes {
		freezes.Go(func() {
			for end := time.Now().Add(e.Hold); errs[i] == nil && time.Now().Before(end); {
				errs[i] = e.freeze(ctx, node, delay)
			}
		})
	}
	freezes.Wait()
	return errors.Join(errs...)
}

func delayPackets(ctx context.Context, e *Env, nodes []*cluster.Node, delay time.Duration) error {
	e.Round = 2 * delay
	for _, node := range nodes {
		for _, other := range e.others(node) {
			e.Net.Set(node.Name, other.Name, network.Peer, network.Fault{Delay: delay})
			e.Net.Set(node.Name, other.Name, network.Gossip, network.Fault{Delay: delay})
		}
	}
	return cluster.Pause(ctx, e.Hold)
}

func throttle(ctx context.Context, e *Env, nodes []*cluster.Node, wait time.Duration) error {
	e.Round = 2 * wait
	for _, node := range nodes {
		defer node.Throttle(cpuQuota, cpuQuota+wait)()
	}
	return cluster.Pause(ctx, e.Hold)
}

// changeUsers makes changes that take nothing away that the holders need.
func changeUsers(ctx context.Context, e *Env, _ []*cluster.Node, interval time.Duration) error {
	for end := time.Now().Add(e.Hold); time.Now().Before(end); {
		word := fmt.Sprint("other-", e.Random.Uint64())
		_, password := e.Access.Login()
		changes := [][]string{
			{"SETUSER", holders.Word, "resetkeys", "~" + holders.Word + "/*", "~" + word + "/*"},
			{"SETUSER", holders.Word, "resetpass", ">" + password, ">" + word},
			{"SETUSER", holders.Word, "+get"}, {"SETUSER", holders.Word, "-get"},
			{"SETUSER", "other", "reset", "on", ">" + word}, {"DELUSER", "other"},
		}
		err := e.repeat(ctx, append([]string{"ACL"}, changes[e.Random.IntN(len(changes))]...)...)
		if err := errors.Join(err, cluster.Pause(ctx, e.between(0, interval))); err != nil {
			return err
		}
	}
	return nil
}

func slowBalancer(ctx context.Context, e *Env, _ []*cluster.Node, delay time.Duration) error {
	if e.Balancer == nil {
		return errors.New("the run has no balancer")
	}
	e.Balancer.Intercept(func([]byte) { time.Sleep(delay) })
	defer e.Balancer.Intercept(nil)
	e.Balancer.Reset()
	return cluster.Pause(ctx, e.Hold)
}
