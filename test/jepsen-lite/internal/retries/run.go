package retries

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"time"

	"github.com/coordd/coordd/internal/testkit/process"
	"github.com/coordd/coordd/test/jepsen-lite/cluster"
	"github.com/coordd/coordd/test/jepsen-lite/network"
)

// Plan describes a run.
type Plan struct {
	// Coordd is the program of the nodes.
	Coordd string
	// Folder receives the nodes' data and logs. It must exist.
	Folder string
	// Faults are names from [Faults]. Each is injected Cycles times.
	Faults []string
	Cycles int
	// Seed draws the order and the lengths of the faults, and the clients' timeouts.
	Seed uint64
}

// Run starts three nodes, and prints each round to out. After an error, it returns the results of
// the rounds that it has completed.
func Run(ctx context.Context, plan Plan, out io.Writer) (Results, error) {
	fmt.Fprintln(out, "plain nodes, without TLS and users")
	links := network.New(plan.Seed)
	defer links.Close()
	group := process.NewGroup(plan.Folder)
	defer group.Close(time.Second)
	nodes, err := cluster.New(cluster.Config{
		Binary: plan.Coordd, DataDir: plan.Folder, LogDir: plan.Folder, Nodes: 3,
		TrailingEntries: cluster.WholeLog, FirstTrailingEntries: cluster.WholeLog,
		Flags: []string{"--same-owner", sameOwnerKind},
	}, group, links)
	if err != nil {
		return nil, err
	}
	if err := nodes.Start(); err != nil {
		return nil, err
	}
	random := rand.New(rand.NewPCG(plan.Seed, 0))
	var all Results
	for cycle := range plan.Cycles {
		for position, i := range random.Perm(len(plan.Faults)) {
			r := round{
				number: cycle*len(plan.Faults) + position + 1, fault: faults[plan.Faults[i]],
				nodes: nodes, folder: plan.Folder, random: random,
			}
			results, err := r.run(ctx)
			if err != nil {
				return all, fmt.Errorf("round %d, %s: %w", r.number, plan.Faults[i], err)
			}
			fmt.Fprintf(out, "round %d, %s (%s) for %.1f s: %s", r.number, plan.Faults[i],
				r.faulty.Name, r.faultLength.Seconds(), results)
			all = append(all, results...)
		}
	}
	return all, nil
}

func drawDuration(random *rand.Rand, least, most time.Duration) time.Duration {
	return least + time.Duration(random.Int64N(int64(most-least)))
}
