package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"github.com/coordd/coordd/bench/internal/peak"
	"github.com/coordd/coordd/internal/testkit/checkout"
	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/internal/testkit/process"
	"github.com/coordd/coordd/internal/testkit/releases"
)

// peakSystem is a server with the load generator that has its client.
type peakSystem struct {
	program
	generator string
	capacity  map[int]float64 // jobs per second, by the number of clients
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
	var systems []*peakSystem
	for _, name := range plan.systems {
		s, err := buildPeakSystem(ctx, name, work)
		if err != nil {
			return err
		}
		systems = append(systems, s)
	}
	fmt.Fprintln(out, "| peak | deadline | clients | system | capacity, jobs/s | useful work | "+
		"success after the peak | sessions lost | generator lag |")
	fmt.Fprintln(out, "| ---: | ---: | ---: | --- | ---: | ---: | ---: | ---: | ---: |")
	for _, c := range plan.cases {
		chosen := slices.DeleteFunc(slices.Clone(systems), func(s *peakSystem) bool {
			return s.isEtcd() && !plan.plots(c)
		})
		if err := plan.measureCapacities(ctx, chosen, c.clients); err != nil {
			return err
		}
		for _, s := range chosen {
			if err := plan.measure(ctx, s, c, out); err != nil {
				return fmt.Errorf("%s: %w", s.name, err)
			}
		}
	}
	if plan.plot == "" {
		return nil
	}
	return os.WriteFile(plan.plot, plotPeaks(plan.cases[0], systems), 0o644)
}

func buildPeakSystem(ctx context.Context, name, folder string) (*peakSystem, error) {
	s := &peakSystem{program: program{name: name}, capacity: map[int]float64{}}
	if name == "previous" {
		s.program = program{name: "coordd " + releases.Last().Name, source: releases.Last().Commit}
	}
	if err := s.build(ctx, folder); err != nil {
		return nil, err
	}
	const load = "./internal/peak"
	module := filepath.Join(checkout.Root(ctx), "bench")
	if name == "previous" {
		current := os.DirFS(filepath.Join(module, load))
		module = filepath.Join(filepath.Dir(s.source), "bench")
		target := filepath.Join(module, load)
		if err := errors.Join(os.RemoveAll(target), os.CopyFS(target, current)); err != nil {
			return nil, err
		}
	}
	s.generator = filepath.Join(filepath.Dir(s.source), "generator")
	return s, localcluster.BuildProgram(ctx, module, load+"/generator", s.generator)
}

// measureCapacities takes the median of several runs for each capacity that is not known yet. The
// systems take turns, because a machine's speed varies and the capacity sets the offered load.
func (p *overloadPlan) measureCapacities(
	ctx context.Context, systems []*peakSystem, clients int,
) error {
	const rounds = 5
	rates := map[*peakSystem][]float64{}
	for range rounds {
		for _, s := range systems {
			if s.capacity[clients] != 0 {
				continue
			}
			result, err := p.run(ctx, s, peak.Load{Clients: clients, Deadline: time.Minute})
			if err != nil {
				return fmt.Errorf("%s: %w", s.name, err)
			}
			rates[s] = append(rates[s], result.Useful)
		}
	}
	for s, measured := range rates {
		slices.Sort(measured)
		s.capacity[clients] = measured[rounds/2]
		if s.capacity[clients] == 0 {
			return fmt.Errorf("%s: no job succeeded while the capacity was measured; raise --cores",
				s.name)
		}
	}
	return nil
}

// measure prints one row.
func (p *overloadPlan) measure(
	ctx context.Context, s *peakSystem, c peakCase, out io.Writer,
) error {
	capacity := s.capacity[c.clients]
	result, err := p.run(ctx, s, peak.Load{
		Clients: c.clients, Deadline: c.deadline, Normal: capacity / 2, Peak: c.factor * capacity,
	})
	if err != nil {
		return err
	}
	if p.plots(c) {
		s.points = append(s.points, peakPoint{c.factor, result.Useful / capacity})
	}
	fmt.Fprintf(out, "| %g× | %g s | %d | %s | %.0f | %.0f %% | %.1f %% | %d | %d ms |\n",
		c.factor, c.deadline.Seconds(), c.clients, s.name, capacity, 100*result.Useful/capacity,
		100*result.Recovered, result.Lost, result.Lag.Milliseconds())
	return nil
}

// run offers a load to a new cluster, because one that has collapsed would spoil the next result.
func (p *overloadPlan) run(
	ctx context.Context, s *peakSystem, load peak.Load,
) (result peak.Result, err error) {
	folder, err := os.MkdirTemp(p.data, "coordd-bench-")
	if err != nil {
		return result, err
	}
	defer os.RemoveAll(folder)
	group, found := process.NewGroup(folder), localcluster.Found
	var quotas []string
	defer func() {
		group.Close(0)
		for _, quota := range quotas {
			err = errors.Join(err, os.Remove(quota))
		}
	}()
	if s.isEtcd() {
		found, load.Etcd = foundEtcd, true
	}
	servers, err := found(ctx, group, localcluster.Plan{Binary: s.source, Folder: folder, Nodes: 3})
	if err != nil {
		return result, err
	}
	if load.Endpoints, err = leaderFirst(ctx, servers); err != nil {
		return result, err
	}
	for _, node := range servers.Nodes {
		quota, err := limitCPU(node.PID(), p.cores)
		if err != nil {
			return result, err
		}
		quotas = append(quotas, quota)
	}
	return s.generate(ctx, load)
}

func (s *peakSystem) generate(ctx context.Context, load peak.Load) (result peak.Result, err error) {
	input, err := json.Marshal(load)
	if err != nil {
		return result, err
	}
	generator := exec.CommandContext(ctx, s.generator)
	generator.Stdin, generator.Stderr = bytes.NewReader(input), os.Stderr
	generator.Env = append(os.Environ(), "GOGC=400")
	output, err := generator.Output()
	if err != nil {
		return result, fmt.Errorf("the load generator: %w", err)
	}
	err = json.Unmarshal(output, &result)
	return result, err
}
