package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"time"

	"github.com/coordd/coordd/test/jepsen-lite/check"
	"github.com/coordd/coordd/test/jepsen-lite/internal/poolservice"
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

// poolsCommand judges the ownership of partitions with a plan of the command run, and then measures
// whether keys are served.
func poolsCommand(ctx context.Context, arguments []string) (check.Verdict, error) {
	plan := poolsRun()
	set := flag.NewFlagSet("pools", flag.ContinueOnError)
	adaptToExternal := poolsFlags(set, &plan)
	only := set.String("only", "", "run one part: ownership, or service, which takes three "+
		"minutes and reads only --seed and --coordd")
	errServiceOnly := errors.New("ownership is not judged")
	ownership, err := runWith(ctx, set, arguments, &plan, func() error {
		switch {
		case *only == "" || *only == "ownership":
			return adaptToExternal()
		case *only != "service":
			return fmt.Errorf("--only is ownership or service, not %q", *only)
		case len(plan.Endpoints) > 0:
			return errors.New("--only service starts its own cluster; omit --endpoints")
		}
		return errServiceOnly
	})
	if !errors.Is(err, errServiceOnly) &&
		(err != nil || ctx.Err() != nil || *only != "" || variantOf(plan) != variant{}) {
		return ownership, err
	}
	service, err := measureService(ctx, set.Lookup("coordd").Value.String(), plan.Seed)
	return check.Worst(ownership, service), err
}

func measureService(ctx context.Context, coordd string, seed uint64) (check.Verdict, error) {
	shop, err := openCheckout(ctx, coordd)
	if err != nil {
		return "", err
	}
	defer shop.close()
	if err := shop.build(ctx, run.Plan{}); err != nil {
		return "", err
	}
	return poolservice.Run(ctx, poolservice.Plan{
		Coordd: shop.built[variant{}].coordd, Harness: shop.program, Seed: seed,
	}, os.Stdout)
}

// poolsFlags are the flags of the command. settle fits the plan to them once they are read.
func poolsFlags(set *flag.FlagSet, plan *run.Plan) (adaptToExternal func() error) {
	planFlags(set, plan)
	set.IntVar(&plan.Clients, "workers", plan.Clients, "the same as --clients")
	set.DurationVar(&plan.Pool.EarlyEnd, "early", plan.Pool.EarlyEnd, "the same as --early-end")
	gossip := set.String("gossip", "ok", "what becomes of the gossip between nodes: ok, cut "+
		"(adds the nemesis gossip-only) or rogue (adds rogue-gossip)")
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
