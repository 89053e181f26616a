package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/coordd/coordd/internal/testkit/plant"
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
	bugs := set.Bool("bugs", false, "instead, plant bugs in the nodes and require that each is found")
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
	if *bugs && plan.Coordd != "" {
		return "", fmt.Errorf("--bugs builds its own nodes, so omit --coordd; %w", errUsage)
	}
	shop, err := openCheckout(ctx, plan.Coordd)
	if err != nil {
		return "", err
	}
	defer shop.close()
	if *bugs {
		return findRetryBugs(ctx, shop, plan)
	}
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

// findRetryBugs runs the plan once for each planted bug. It is valid if all of them are found.
func findRetryBugs(ctx context.Context, shop *workshop, plan retries.Plan) (check.Verdict, error) {
	combination, err := retries.CombineBugs(shop.repository, shop.folder)
	if err != nil {
		return "", err
	}
	plan.Coordd = filepath.Join(shop.folder, "coordd")
	err = shop.goBuild(ctx, "./cmd/coordd", plan.Coordd, []string{"-overlay", combination.Overlay})
	if err != nil {
		return "", err
	}
	verdict := check.Valid
	for _, bug := range retries.Bugs {
		if plan.Folder, err = os.MkdirTemp(shop.folder, bug.Name); err != nil {
			return verdict, err
		}
		if err := os.Setenv(plant.Variable, bug.Name); err != nil { // the nodes inherit it
			return verdict, err
		}
		results, err := retries.Run(ctx, plan, os.Stdout)
		if err != nil {
			return verdict, fmt.Errorf("%s: %w", bug.Name, err)
		}
		if unharmed := bug.ListUnharmedKinds(results); len(unharmed) > 0 {
			fmt.Printf("MISSED %s: no lock was lost by %s\n", bug.Name, strings.Join(unharmed, ", "))
			verdict = check.Invalid
		} else {
			fmt.Println("found", bug.Name)
		}
	}
	return verdict, nil
}
