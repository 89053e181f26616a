package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/coordd/coordd/test/compat/internal/rehearsal"
)

// choices defines a flag for a list of names, which are separated by commas.
func choices(set *flag.FlagSet, name string, known, initial []string) *[]string {
	usage := fmt.Sprintf("some of %s (default %s)",
		strings.Join(known, ", "), strings.Join(initial, ","))
	chosen := initial
	set.Func(name, usage, func(text string) error {
		chosen = strings.Split(text, ",")
		for _, one := range chosen {
			if !slices.Contains(known, one) {
				return fmt.Errorf("%q is not one of %s", one, strings.Join(known, ", "))
			}
		}
		return nil
	})
	return &chosen
}

func parallelFlag(set *flag.FlagSet) *uint {
	return set.Uint("parallel", 2, "how many clusters run at a time")
}

func rehearsalCommand(set *flag.FlagSet) func(context.Context, *setup) error {
	libraries := choices(set, "client", rehearsal.Libraries, rehearsal.Libraries)
	systems := choices(set, "systems", rehearsal.Systems, rehearsal.Recommended)
	faults := choices(set, "faults", rehearsal.Faults, rehearsal.Faults)
	roles := choices(set, "roles", rehearsal.Roles, rehearsal.Roles)
	lengthList := set.String("lengths", "3s,12s", "how long the faults last")
	rounds := set.Int("rounds", 1, "how often each fault is injected")
	together := set.Int("together", 2, "how many libraries share a cluster")
	parallel := parallelFlag(set)
	results := set.String("results", "", "add the results to this folder, and report all in it")
	return func(ctx context.Context, s *setup) error {
		var lengths []time.Duration
		for text := range strings.SplitSeq(*lengthList, ",") {
			length, err := time.ParseDuration(text)
			if err != nil || length <= 0 {
				return fmt.Errorf("--lengths needs positive durations such as 3s, not %q", text)
			}
			lengths = append(lengths, length)
		}
		if *rounds < 0 || *together < 1 {
			return errors.New("--rounds must be at least 0, and --together at least 1")
		}
		var jobs []rehearsal.Job
		for _, system := range *systems {
			supported := slices.DeleteFunc(slices.Clone(*libraries), func(library string) bool {
				return !rehearsal.Supports(system, library)
			})
			for some := range slices.Chunk(supported, *together) {
				jobs = append(jobs, rehearsal.Job{
					Scenario: rehearsal.Campaign, System: system, Libraries: some,
					Faults: *faults, Roles: *roles, Lengths: lengths, Rounds: *rounds,
				})
			}
		}
		if len(jobs) == 0 {
			return errors.New("none of these libraries can run with these systems")
		}
		dir := cmp.Or(*results, filepath.Join(s.work, "results"))
		var err error
		if *rounds > 0 {
			err = s.rehearse(ctx, jobs, *parallel, dir)
		}
		return errors.Join(err, rehearsal.Report(s.out, dir))
	}
}

func benchmarkCommand(set *flag.FlagSet) func(context.Context, *setup) error {
	known := slices.Sorted(maps.Keys(rehearsal.Compared))
	languages := choices(set, "languages", known, known)
	rounds := set.Int("rounds", 3, "how often each library is measured")
	length := set.Duration("duration", 8*time.Second, "how long a round lasts")
	both := []string{"fairness", "throughput"}
	parts := choices(set, "parts", both, both)
	callerList := set.String("callers", "256", "the numbers of callers for the throughput")
	return func(ctx context.Context, s *setup) error {
		if *rounds < 1 || *length < 100*time.Millisecond {
			return errors.New("--rounds must be at least 1, and --duration at least 100ms")
		}
		var callers []int
		for text := range strings.SplitSeq(*callerList, ",") {
			count, err := strconv.Atoi(text)
			if err != nil || count < 1 {
				return fmt.Errorf("--callers needs positive numbers such as 16, not %q", text)
			}
			callers = append(callers, count)
		}
		var jobs []rehearsal.Job
		add := func(scenario, system string, libraries []string) {
			jobs = append(jobs, rehearsal.Job{
				Scenario: scenario, System: system, Libraries: libraries, Callers: callers,
				Lengths: []time.Duration{*length}, Rounds: *rounds,
			})
		}
		if slices.Contains(*parts, "fairness") {
			for _, language := range *languages {
				add(rehearsal.Benchmark, rehearsal.HAProxy, rehearsal.Compared[language])
			}
		}
		if slices.Contains(*parts, "throughput") {
			add(rehearsal.Throughput, rehearsal.NodeList, rehearsal.ThroughputOf(*languages))
		}
		return s.rehearse(ctx, jobs, 1, s.work)
	}
}

func setUpsCommand(set *flag.FlagSet) func(context.Context, *setup) error {
	libraries := choices(set, "client", rehearsal.SetUps, rehearsal.SetUps)
	return func(ctx context.Context, s *setup) error {
		job := rehearsal.Job{
			Scenario: rehearsal.SetUpChecks, System: rehearsal.HAProxy, Libraries: *libraries,
		}
		return s.rehearse(ctx, []rehearsal.Job{job}, 1, s.work)
	}
}

func freezeCommand(set *flag.FlagSet) func(context.Context, *setup) error {
	balancers := []string{rehearsal.HAProxy, rehearsal.Passthrough}
	systems := choices(set, "systems", balancers, balancers)
	parallel := parallelFlag(set)
	return func(ctx context.Context, s *setup) error {
		var jobs []rehearsal.Job
		for _, system := range *systems {
			jobs = append(jobs, rehearsal.Job{
				Scenario: rehearsal.ShortFreeze, System: system, Libraries: []string{"redisson-lock"},
			})
		}
		return s.rehearse(ctx, withControls(jobs), *parallel, s.work)
	}
}

func remediesCommand(set *flag.FlagSet) func(context.Context, *setup) error {
	libraries := choices(set, "client", rehearsal.Remedies, rehearsal.Remedies)
	parallel := parallelFlag(set)
	return func(ctx context.Context, s *setup) error {
		var jobs []rehearsal.Job
		for _, library := range *libraries {
			jobs = append(jobs, rehearsal.Job{
				Scenario: rehearsal.Remedy, System: rehearsal.HAProxy, Libraries: []string{library},
			})
		}
		return s.rehearse(ctx, withControls(jobs), *parallel, s.work)
	}
}

func withControls(jobs []rehearsal.Job) (both []rehearsal.Job) {
	for _, job := range jobs {
		control := job
		control.Control = true
		both = append(both, job, control)
	}
	return both
}

func (s *setup) rehearse(
	ctx context.Context, jobs []rehearsal.Job, parallel uint, results string,
) error {
	binary, err := s.ownProgram(ctx)
	if err != nil {
		return err
	}
	programs := rehearsal.Programs{Module: s.module, Coordd: binary}
	return rehearsal.Runner{
		Programs: programs, Work: s.work, Results: results, Parallel: max(1, int(parallel)),
		Out: s.out,
	}.Run(ctx, jobs)
}
