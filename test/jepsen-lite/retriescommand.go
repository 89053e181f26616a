package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/coordd/coordd/test/jepsen-lite/check"
	"github.com/coordd/coordd/test/jepsen-lite/commandline"
	"github.com/coordd/coordd/test/jepsen-lite/internal/retries"
	"github.com/coordd/coordd/test/jepsen-lite/run"
)

// retriesCommand tests that late commands free no newer holds.
func retriesCommand(ctx context.Context, arguments []string) (check.Verdict, error) {
	plan := retries.Plan{Faults: retries.Faults()}
	set := flag.NewFlagSet("retries", flag.ContinueOnError)
	set.Var(commandline.Words{List: &plan.Faults}, "faults", "the faults, with commas")
	set.IntVar(&plan.Cycles, "cycles", 1, "how often each fault is injected")
	set.Uint64Var(&plan.Seed, "seed", 1, "draws the order and lengths of faults, and the timeouts")
	set.StringVar(&plan.Coordd, "coordd", "", "the nodes' program (default: build the checkout)")
	if err := commandline.Parse(set, arguments); err != nil {
		return "", err
	}
	isUnknown := func(name string) bool { return !slices.Contains(retries.Faults(), name) }
	if len(plan.Faults) == 0 || slices.ContainsFunc(plan.Faults, isUnknown) {
		return "", fmt.Errorf("--faults takes %s; %w", strings.Join(retries.Faults(), ", "), errUsage)
	}
	if plan.Cycles < 1 {
		return "", fmt.Errorf("--cycles must be at least 1; %w", errUsage)
	}
	shop, err := openCheckout(ctx, plan.Coordd)
	if err != nil {
		return "", err
	}
	defer shop.close()
	if err := shop.build(ctx, run.Plan{}); err != nil {
		return "", err
	}
	plan.Coordd = shop.built[variant{}].coordd
	if plan.Folder, err = os.MkdirTemp("", "jepsen-retries-"); err != nil {
		return "", err
	}
	results, err := retries.Run(ctx, plan, os.Stdout)
	if err == nil && results.Verdict() == check.Valid {
		os.RemoveAll(plan.Folder)
	} else {
		fmt.Println("the nodes' logs and data are in", plan.Folder)
	}
	return results.Verdict(), err
}
