package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/coordd/coordd/internal/localcluster"
	"github.com/coordd/coordd/test/compat/cluster"
)

// redisLock and nativeLock are commands that take a lock for an hour.
func redisLock(name string) []any { return []any{"SET", name, rand.Text(), "NX", "EX", 3600} }

func nativeLock(name string) []any {
	return []any{"LOCK.ACQUIRE", name, "OWNER", rand.Text(), "PX", 3_600_000}
}

// manyLocks measures a cluster that holds very many locks: writes beside snapshots, throughput
// beside an empty cluster, memory, and a restart.
func manyLocks(take func(name string) []any) func(context.Context, *plan, *workplace) error {
	return func(ctx context.Context, p *plan, place *workplace) error {
		full, addresses, err := nodes(ctx, p, place)
		if err != nil {
			return err
		}
		if err := fill(ctx, p, addresses[0], take); err != nil {
			return err
		}
		cycle := redislockCycle(p, addresses)
		if err := besideEmpty(ctx, p, place, cycle); err != nil {
			return err
		}
		if err := besideSnapshots(ctx, p, place, full, addresses[0]); err != nil {
			return err
		}
		for _, node := range full.Nodes {
			place.say("%s: at most %d bytes of resident memory for each of %s locks",
				node.Name, peakMemory(node.PID())/p.locks, thousands(float64(p.locks)))
		}
		return restart(ctx, p, place, full)
	}
}

// fill takes the locks.
func fill(ctx context.Context, p *plan, address string, take func(name string) []any) error {
	const depth = 200
	conn := connect(address, p)
	var all errgroup.Group
	all.SetLimit(8)
	for first := 0; first < p.locks; first += depth {
		all.Go(func() error {
			pipeline := conn.Pipeline()
			for i := first; i < min(first+depth, p.locks); i++ {
				pipeline.Do(ctx, take("invoice:"+strconv.Itoa(i))...)
			}
			_, err := pipeline.Exec(ctx)
			return err
		})
	}
	return errors.Join(all.Wait(), conn.Close())
}

// besideEmpty measures the cycles of the full cluster and of a new one in turns. It compares their
// sums: a median would leave out the rounds in which a large heap is collected.
func besideEmpty(ctx context.Context, p *plan, place *workplace, onFull cycle) error {
	empty, err := found(ctx, p, place)
	if err != nil {
		return err
	}
	defer empty.Stop()
	addresses, err := leaderFirst(ctx, empty)
	if err != nil {
		return err
	}
	cycles := [2]cycle{onFull, redislockCycle(p, addresses)}
	var rates [2]float64
	for turn := range 2 * p.rounds {
		measured, err := faultless(ctx, p, p.mostClients(), cycles[turn%2])
		if err != nil {
			return err
		}
		rates[turn%2] += measured.PerSecond() / float64(p.rounds)
	}
	place.say("%s cycles/s, %.2f times those of an empty cluster",
		thousands(rates[0]), rates[0]/rates[1])
	return nil
}

// besideSnapshots writes, one command after the other, until each node has taken a snapshot by
// itself and has had the time to compact its log.
func besideSnapshots(
	ctx context.Context, p *plan, place *workplace, servers *cluster.Cluster, address string,
) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	conn := connect(address, p)
	defer func() { _ = conn.Close() }()
	began := time.Now()
	lacks := func(node *localcluster.Node) bool {
		return !hasSnapshot(node, began, time.Now().Add(-3*time.Second))
	}
	var waits []time.Duration
	for slices.ContainsFunc(servers.Nodes, lacks) {
		for range 500 {
			sent := time.Now()
			if err := conn.Incr(ctx, "counter").Err(); err != nil {
				return err
			}
			waits = append(waits, time.Since(sent))
		}
	}
	slices.Sort(waits)
	place.say("%d writes while each node took a snapshot: p99 %s, the longest %s",
		len(waits), short(percentile(waits, 99)), short(slices.Max(waits)))
	return nil
}

// hasSnapshot reports whether a node has finished a snapshot between two moments.
func hasSnapshot(node *localcluster.Node, from, to time.Time) bool {
	files, _ := filepath.Glob(filepath.Join(node.DataDir, "raft", "snapshots", "*[0-9]", "meta.json"))
	return slices.ContainsFunc(files, func(file string) bool {
		info, err := os.Stat(file)
		return err == nil && info.ModTime().After(from) && info.ModTime().Before(to)
	})
}

// restart kills one node, then all, and measures until each is ready with all that was committed.
func restart(ctx context.Context, p *plan, place *workplace, servers *cluster.Cluster) error {
	for _, count := range []int{1, len(servers.Nodes)} {
		_, before, err := servers.Leader(ctx)
		if err != nil {
			return err
		}
		for _, node := range servers.Nodes[:count] {
			node.Kill()
		}
		began := time.Now()
		if err := servers.Start(ctx); err != nil {
			return err
		}
		for _, node := range servers.Nodes {
			if err := awaitApplied(ctx, node, before.AppliedIndex); err != nil {
				return err
			}
		}
		took := time.Since(began)
		conn := connect(servers.Nodes[0].RedisAddr, p)
		names, err := conn.DBSize(ctx).Result()
		if err := errors.Join(err, conn.Close()); err != nil {
			return err
		}
		if names < int64(p.locks) {
			return fmt.Errorf("%d of %d locks are there after a restart", names, p.locks)
		}
		place.say("restart of %d of 3 nodes after SIGKILL: %.1f s", count, took.Seconds())
	}
	return nil
}

func awaitApplied(ctx context.Context, node *localcluster.Node, index uint64) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for {
		if status, err := node.Status(ctx); err != nil || status.AppliedIndex >= index {
			return err
		}
		if err := pause(ctx, 20*time.Millisecond); err != nil {
			return err
		}
	}
}

// peakMemory is the most resident bytes that a process had; zero where there is no /proc.
func peakMemory(id int) int {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", id))
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	var kibibytes int
	_, _ = fmt.Sscan(rest, &kibibytes)
	return kibibytes << 10
}
