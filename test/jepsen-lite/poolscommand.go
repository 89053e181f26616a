package main

import (
	"context"
	"flag"
	"fmt"
	"time"

	"github.com/coordd/coordd/test/jepsen-lite/check"
	"github.com/coordd/coordd/test/jepsen-lite/run"
)

// poolsRun is the run that the command pools stands for: a worker pool at full size.
func poolsRun() run.Plan {
	plan := run.Default()
	plan.Workloads, plan.Nemeses = []string{"pool"}, []string{
		"kill-client", "pause-client", "kill-leader", "kill-client-and-leader",
	}
	plan.Clients, plan.Pool.Partitions, plan.TTL = 20, 4096, 5*time.Second
	return plan
}

// poolsCommand is the command run with another plan, and with the flags that it had before it was
// one.
func poolsCommand(ctx context.Context, arguments []string) (check.Verdict, error) {
	plan := poolsRun()
	set := flag.NewFlagSet("pools", flag.ContinueOnError)
	adaptToExternal := poolsFlags(set, &plan)
	return runWith(ctx, set, arguments, &plan, adaptToExternal)
}

// poolsFlags are the flags of the command. settle fits the plan to them once they are read.
func poolsFlags(set *flag.FlagSet, plan *run.Plan) (adaptToExternal func() error) {
	planFlags(set, plan)
	set.IntVar(&plan.Clients, "workers", plan.Clients, "the same as --clients")
	set.DurationVar(&plan.Pool.EarlyEnd, "early", plan.Pool.EarlyEnd, "the same as --early-end")
	gossip := set.String("gossip", "ok", "what becomes of the gossip between nodes: ok, cut "+
		"(adds the nemesis gossip-only) or rogue (adds rogue-gossip)")
	const without = "without effect; it stays for scripts that give it"
	set.Bool("duplicate-worker", false, without)
	set.Int("lookups", 0, without)
	set.Int("requests", 0, without)
	set.Duration("election-timeout", 0, without)
	return func() error {
		switch *gossip {
		case "ok":
		case "cut":
			plan.Nemeses = append(plan.Nemeses, "gossip-only")
		case "rogue":
			plan.Nemeses = append(plan.Nemeses, "rogue-gossip")
		default:
			return fmt.Errorf("--gossip is ok, cut or rogue, not %q", *gossip)
		}
		return nil
	}
}
