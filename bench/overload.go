package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/coordd/coordd/bench/internal/peak"
	"github.com/coordd/coordd/bench/internal/peertls"
	"github.com/coordd/coordd/internal/testkit/checkout"
	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/internal/testkit/releases"
)

// peakSystem is a server with the load generator that has its client.
type peakSystem struct {
	program
	generator string
	rates     map[bottleneck]float64 // the base rates in jobs per second
	points    []peakPoint
}

// runOverload measures useful work during a traffic peak, and the recovery after it.
func runOverload(ctx context.Context, args []string, out io.Writer) error {
	plan, err := parseOverload(args)
	if err != nil {
		return err
	}
	work, err := os.MkdirTemp("", "coordd-bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	if work, err = filepath.Abs(cmp.Or(plan.programs, work)); err != nil {
		return err
	}
	var systems []*peakSystem
	for _, name := range plan.systems {
		s, err := buildPeakSystem(ctx, name, work)
		if err != nil {
			return err
		}
		systems = append(systems, s)
	}
	if err := plan.setBaseRates(ctx, systems); err != nil {
		return err
	}
	if err := plan.measureAll(ctx, systems, out); err != nil || plan.plot == "" {
		return err
	}
	return os.WriteFile(plan.plot, plotPeaks(plan.cases[0], systems), 0o644)
}

func buildPeakSystem(ctx context.Context, name, folder string) (*peakSystem, error) {
	client, nodes := splitSystem(name)
	switch name {
	case "previous":
		name = "coordd " + nodes
	case "etcd":
		client = "coordd"
	}
	s := &peakSystem{
		program:   program{name: name, source: filepath.Join(folder, "server-"+nodes)},
		generator: filepath.Join(folder, "generator-"+client),
	}
	if _, err := os.Stat(s.source); err != nil {
		server := program{name: nodes}
		if commit := releases.Commit(nodes); commit != nodes {
			server.source = commit
		}
		if err := server.build(ctx, folder); err != nil {
			return nil, err
		}
		if err := os.Rename(server.source, s.source); err != nil {
			return nil, err
		}
	}
	if _, err := os.Stat(s.generator); err == nil {
		return s, nil
	}
	return s, buildGenerator(ctx, client, s.generator)
}

// buildGenerator builds today's load with the client of a release, or with that of the checkout.
func buildGenerator(ctx context.Context, client, path string) error {
	const load = "./internal/peak"
	root := checkout.Root(ctx)
	module := filepath.Join(root, "bench")
	if client != "coordd" {
		current, sources := os.DirFS(filepath.Join(module, load)), path+"-sources"
		module = filepath.Join(sources, "bench")
		target := filepath.Join(module, load)
		if err := errors.Join(releases.Extract(ctx, root, client, sources),
			os.RemoveAll(target), os.CopyFS(target, current)); err != nil {
			return err
		}
	}
	return localcluster.BuildProgram(ctx, module, load+"/generator", path)
}

// setBaseRates gives all builds of coordd the same load. etcd gets a rate of its own, because half
// of coordd's would overload it before the peak.
func (p *overloadPlan) setBaseRates(ctx context.Context, systems []*peakSystem) (err error) {
	shared := map[bool]map[bottleneck]float64{false: {}, true: {}}
	for _, s := range systems {
		s.rates = shared[s.isEtcd()]
		for _, c := range p.cases {
			rate := cmp.Or(p.rate, s.rates[c.bottleneck()])
			if rate == 0 && p.hasRow(s, c) {
				if rate, err = p.measureBaseRate(ctx, s, c.bottleneck()); err != nil {
					return err
				}
			}
			s.rates[c.bottleneck()] = rate
		}
	}
	return nil
}

func (p *overloadPlan) hasRow(s *peakSystem, c peakCase) bool { return !s.isEtcd() || p.plots(c) }

// measureBaseRate returns the rate of callers in a loop. It is the median of several runs, because
// a machine's speed varies.
func (p *overloadPlan) measureBaseRate(
	ctx context.Context, s *peakSystem, b bottleneck,
) (float64, error) {
	load := peak.Load{Clients: 20, Attempts: 1, Batch: b.loopCallers()}
	rates := make([]float64, 3)
	var runs errgroup.Group
	runs.SetLimit(p.parallel)
	for i := range rates {
		runs.Go(func() error {
			result, err := p.run(ctx, s, load, situation{bottleneck: b})
			rates[i] = result.Others
			return err
		})
	}
	if err := runs.Wait(); err != nil {
		return 0, fmt.Errorf("%s: %w", s.name, err)
	}
	slices.Sort(rates)
	if median := rates[len(rates)/2]; median > 0 {
		return median, nil
	}
	return 0, fmt.Errorf("%s: no job succeeded while the base rate was measured; raise --cores",
		s.name)
}

// measureAll prints the table.
func (p *overloadPlan) measureAll(ctx context.Context, systems []*peakSystem, out io.Writer) error {
	if !p.plain {
		fmt.Fprint(out, peertls.Note, "\n")
	}
	fmt.Fprintln(out, "| peak | deadline | clients | situation | system | base rate | "+
		"useful jobs/s | success after the peak | sessions lost | failed jobs | signals | p99 | "+
		"other jobs/s | generator lag |")
	fmt.Fprintln(out, "| ---: | ---: | ---: | --- | --- |"+strings.Repeat(" ---: |", 9))
	runs, ctx := errgroup.WithContext(ctx)
	runs.SetLimit(p.parallel)
	printed := make(chan struct{}) // closed after the previous row
	close(printed)
	for _, c := range p.cases {
		for _, s := range systems {
			if !p.hasRow(s, c) {
				continue
			}
			previous, next := printed, make(chan struct{})
			printed = next
			runs.Go(func() error {
				defer close(next)
				result, err := p.run(ctx, s, c.load(s.rates[c.bottleneck()]), situations[c.situation])
				if <-previous; err != nil {
					return fmt.Errorf("%s: %w", s.name, err)
				}
				p.report(out, s, c, result)
				return nil
			})
		}
	}
	return runs.Wait()
}

// load gives a job one attempt unless the load exceeds the base rate, so that retries hide no
// failure.
func (c peakCase) load(rate float64) peak.Load {
	load := situations[c.situation].load
	load.Clients, load.Deadline, load.Attempts = c.clients, c.deadline, 1
	load.Normal, load.Peak = min(c.factor, 0.5)*rate, c.factor*rate
	if c.factor > 1 {
		load.Attempts = 3
	}
	return load
}

func (p *overloadPlan) report(out io.Writer, s *peakSystem, c peakCase, r peakResult) {
	rate := s.rates[c.bottleneck()]
	if p.plots(c) {
		s.points = append(s.points, peakPoint{c.factor * rate, r.Useful})
	}
	fmt.Fprintf(out, "| %g× | %g s | %d | %s | %s | %.0f ",
		c.factor, c.deadline.Seconds(), c.clients, c.situation, s.name, rate)
	fmt.Fprintf(out, "| %.0f | %.1f %% | %d | %d | %.0f | %v | %.0f | %v |\n",
		r.Useful, 100*r.Recovered, r.Lost, r.Failed, r.signals,
		r.Slow.Round(time.Millisecond), r.Others, r.Lag.Round(time.Millisecond))
}
