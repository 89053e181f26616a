// Package poolservice measures from outside which share of a pool's keys gets an answer while one
// worker or the cluster fails. Ownership does not show that, because an owner may not be serving.
//
// A pool of Go workers and a pool under "coordd pool work" face the same faults. Both have three
// healthy workers and the default settings.
package poolservice

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/internal/testkit/process"
	"github.com/coordd/coordd/test/jepsen-lite/check"
)

// Plan describes a run.
type Plan struct {
	// Coordd is the program of the nodes and of "pool work". Harness calls Serve after Word.
	Coordd, Harness string
	// Seed determines the order and the strength of the faults.
	Seed uint64
}

// maxExcess is the mean share of unanswered keys that is tolerated beyond what a fault must cost.
const maxExcess = 0.03

// Run injects each fault once, and prints the percentage of answered keys for every second. It
// takes about three minutes, and keeps the logs unless the verdict is valid.
func Run(ctx context.Context, plan Plan, out io.Writer) (verdict check.Verdict, err error) {
	folder, err := os.MkdirTemp("", "jepsen-lite-service-")
	if err != nil {
		return "", err
	}
	group := process.NewGroup(folder)
	defer func() {
		group.Close(time.Second)
		if verdict == check.Valid {
			os.RemoveAll(folder)
		} else {
			fmt.Fprintln(out, "logs:", folder)
		}
	}()
	nodes := localcluster.Plan{Binary: plan.Coordd, Folder: folder, Nodes: 3}
	fmt.Fprintln(out, nodes.Kind())
	servers, err := localcluster.Found(ctx, group, nodes)
	if err != nil {
		return "", err
	}
	var endpoints []string
	for _, node := range servers.Nodes {
		endpoints = append(endpoints, node.RedisAddr)
	}
	conn, err := client.Dial(ctx,
		client.Options{Endpoints: endpoints, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		return "", err
	}
	defer func() { _ = conn.Close() }()

	fmt.Fprintln(out, "\nPercentage of keys that got an answer, second by second:")
	random := rand.New(rand.NewPCG(plan.Seed, 0))
	for _, i := range random.Perm(len(faults)) {
		f := faults[i](random, servers)
		fmt.Fprintln(out, f.about)
		var pools []*pool
		for _, kind := range []string{goWorkers, commandWorkers} {
			pools = append(pools, &pool{
				Plan: plan, kind: kind, name: fmt.Sprint(kind, i), endpoints: endpoints,
				group: process.NewGroup(folder),
			})
		}
		err := f.run(ctx, conn, pools)
		for _, p := range pools {
			if len(p.samples) > 0 && ctx.Err() == nil {
				verdict = check.Worst(check.Valid, verdict, judge(p.kind, p.samples, out))
			}
		}
		if ctx.Err() != nil {
			return "", ctx.Err()
		} else if err != nil {
			fmt.Fprintln(out, "problem:", err)
			verdict = check.Worst(verdict, check.Unknown)
		}
	}
	return verdict, nil
}

// run gives the fault new pools, so that it inherits no damage from the previous one.
func (f fault) run(ctx context.Context, conn *client.Client, pools []*pool) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	each := func(do func(*pool) error) error {
		var wait sync.WaitGroup
		failures := make([]error, len(pools))
		for i, p := range pools {
			wait.Go(func() { failures[i] = do(p) })
		}
		wait.Wait()
		return errors.Join(failures...)
	}
	for _, p := range pools {
		defer p.close()
	}
	err := each(func(p *pool) error { return p.open(ctx, conn) })
	if err == nil && f.onCluster != nil {
		err = f.onCluster(ctx)
	}
	if err != nil {
		return err
	}
	return each(func(p *pool) error { return f.onPool(ctx, p) })
}

// sample has the share of keys that got an answer in one second, and the share that should have.
type sample struct{ answered, required float64 }

func judge(kind string, samples []sample, out io.Writer) check.Verdict {
	var excess float64
	var line strings.Builder
	for _, s := range samples {
		excess += max(0, s.required-s.answered) / float64(len(samples))
		fmt.Fprintf(&line, " %.0f", 100*s.answered)
	}
	verdict := check.Valid
	if excess > maxExcess {
		verdict = check.Invalid
	}
	fmt.Fprintf(out, "  %-8s %-8s %4.1f%% avoidably unserved:%s\n", kind, verdict, 100*excess, &line)
	return verdict
}
