package rehearsal

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/coordd/coordd/internal/testkit/localcluster"
)

// Compared lists the packages of each language, with the set-ups that they replace.
var Compared = map[string][]string{
	"python": {pythonPackage, asyncioPackage, "redis-py"},
	"node":   {nodePackage, "node-redlock", "node-redis"},
	"java":   {javaPackage, "jedis", "redisson", "spring"},
}

const (
	rivalCount = 8
	// rivalWork is how long a rival holds the lock. It then works four times as long without it.
	rivalWork = 5 * time.Millisecond
	// warmUp is the length of a first round, which opens connections and is not counted.
	warmUp = time.Second
)

// sample is what the callers of one lock did in one round.
type sample struct {
	holds, commits       float64
	elapsed, longestWait time.Duration
	// cpu is the client's. Only the scenario Throughput measures it.
	cpu time.Duration
}

// contender is a library in the benchmark, with one sample for each round.
type contender struct {
	app             *app
	client          client
	alone, together []sample
}

// benchmark lets the job's libraries take turns on one cluster, so that they meet the same load.
func (l *lab) benchmark(ctx context.Context, job Job) (Result, error) {
	var contenders []*contender
	for _, library := range job.Libraries {
		a, err := l.startApp(library, withSetUp)
		if err != nil {
			return Result{}, err
		}
		c := &contender{app: a, client: l.client("0", l.balancerIP)}
		if isPackage(library) {
			if c.client, err = l.followerClient(ctx); err != nil {
				return Result{}, err
			}
		}
		if err := a.connect(ctx, c.client); err != nil {
			return Result{}, err
		}
		if _, err := l.measure(ctx, c, rivalCount, rivalWork, warmUp); err != nil {
			return Result{}, err
		}
		contenders = append(contenders, c)
	}
	var loads []float64
	for range job.Rounds {
		for _, c := range contenders {
			alone, err1 := l.measure(ctx, c, 1, 0, job.Lengths[0]/8)
			together, err2 := l.measure(ctx, c, rivalCount, rivalWork, job.Lengths[0])
			if err := errors.Join(err1, err2); err != nil {
				return Result{}, err
			}
			c.alone, c.together = append(c.alone, alone), append(c.together, together)
			loads = append(loads, loadAverage())
		}
	}
	return benchmarkResult(contenders, loads), nil
}

// followerClient begins at a follower, as most clients do. At the leader, it would be faster.
func (l *lab) followerClient(ctx context.Context) (client, error) {
	leader, err := l.healthy(ctx)
	return l.listClient(slices.Index(l.machines, leader) + 1), err
}

// measure lets callers take one lock again and again. A call that has begun in time is completed.
func (l *lab) measure(
	ctx context.Context, c *contender, callers int, work, length time.Duration,
) (sample, error) {
	before, err := l.commitIndex(ctx)
	if err != nil {
		return sample{}, err
	}
	var running sync.WaitGroup
	waits, errs := make([][]time.Duration, callers), make([]error, callers)
	start := time.Now()
	for i := range callers {
		running.Go(func() {
			for errs[i] == nil && time.Since(start) < length {
				var waited time.Duration
				waited, errs[i] = c.cycle(ctx, fmt.Sprint("caller", i), work)
				waits[i] = append(waits[i], waited)
			}
		})
	}
	running.Wait()
	elapsed, all := time.Since(start), slices.Concat(waits...)
	after, err := l.commitIndex(ctx)
	if err := errors.Join(append(errs, err)...); err != nil {
		return sample{}, err
	}
	return sample{
		holds: float64(len(all)), commits: float64(after - before),
		elapsed: elapsed, longestWait: slices.Max(all),
	}, nil
}

// cycle takes and releases the lock, and returns how long it has waited for it.
func (c *contender) cycle(ctx context.Context, slot string, work time.Duration) (
	time.Duration, error,
) {
	start := time.Now()
	h := c.app.lock(slot, c.client, "benchmark", time.Minute)
	granted, waited := h.granted(ctx), time.Since(start)
	if granted {
		time.Sleep(work)
		h.unlock(ctx)
		time.Sleep(4 * work)
	}
	if ctx.Err() == nil && h.failure != "" {
		return waited, fmt.Errorf("%s: %s", h.name, h.failure)
	}
	return waited, context.Cause(ctx)
}

func (l *lab) commitIndex(ctx context.Context) (uint64, error) {
	leader, err := l.healthy(ctx)
	if err != nil {
		return 0, err
	}
	user := l.files.Operator
	status, err := localcluster.AskWith(ctx, l.https(), leader.url(), user.User, user.Password)
	return status.CommitIndex, err
}

// benchmarkResult has a Markdown table with the medians of the rounds.
func benchmarkResult(contenders []*contender, loads []float64) (result Result) {
	var table strings.Builder
	table.WriteString("\n\n| Library | Alone: cycle | Alone: commits per cycle " +
		"| Eight: holds per second | Eight: longest wait | Eight: commits per hold |\n" +
		"| --- | --- | --- | --- | --- | --- |\n")
	commits := func(s sample) float64 { return s.commits / s.holds }
	for _, c := range contenders {
		fmt.Fprintf(&table, "| %s | %.1f ms | %.2f | %.0f | %.2f s | %.2f |\n", c.app.library,
			median(c.alone, func(s sample) float64 { return 1000 * s.elapsed.Seconds() / s.holds }),
			median(c.alone, commits),
			median(c.together, func(s sample) float64 { return s.holds / s.elapsed.Seconds() }),
			median(c.together, func(s sample) float64 { return s.longestWait.Seconds() }),
			median(c.together, commits))
		if overlaps(c.app.history()) {
			result.Problems = append(result.Problems, c.app.library+" had a second holder")
		}
	}
	fmt.Fprintf(&table, "\nload average: %.1f to %.1f\n", slices.Min(loads), slices.Max(loads))
	result.Summary = table.String()
	return result
}

func median(samples []sample, figure func(sample) float64) float64 {
	var values []float64
	for _, s := range samples {
		values = append(values, figure(s))
	}
	slices.Sort(values)
	return (values[(len(values)-1)/2] + values[len(values)/2]) / 2
}

// overlaps reports whether two callers were at work at once.
func overlaps(events []event) bool {
	inside := false
	for _, e := range events {
		if e.kind == "enter" && inside {
			return true
		}
		inside = e.kind == "enter" || (inside && e.kind != "leave")
	}
	return false
}
