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

	"github.com/coordd/coordd/internal/testkit"
	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/internal/testkit/stats"
	"github.com/coordd/coordd/test/compat/cluster"
)

// redisLock and nativeLock return commands that acquire a lock for an hour.
func redisLock(name string) []any { return []any{"SET", name, rand.Text(), "NX", "EX", 3600} }

func nativeLock(name string) []any {
	return []any{"LOCK.ACQUIRE", name, "OWNER", rand.Text(), "PX", 3_600_000}
}

// manyLocks measures a cluster that holds many locks: throughput compared with an empty cluster,
// write latency during snapshots, memory, and restart time.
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
		if err := compareWithEmpty(ctx, p, place, cycle); err != nil {
			return err
		}
		if err := writeDuringSnapshots(ctx, p, place, full, addresses[0]); err != nil {
			return err
		}
		for _, node := range full.Nodes {
			place.printf("%s: at most %d bytes of resident memory for each of %s locks",
				node.Name, peakMemory(node.PID())/p.locks, thousands(float64(p.locks)))
		}
		return restart(ctx, p, place, full)
	}
}

// fill acquires the locks.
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

// compareWithEmpty alternates between the full cluster and a new one. It compares means, because a
// median would hide the rounds in which the large heap is garbage collected.
func compareWithEmpty(ctx context.Context, p *plan, place *workplace, onFull cycle) error {
	empty, err := startCluster(ctx, p, place)
	if err != nil {
		return err
	}
	defer empty.Stop()
	addresses, err := leaderFirst(ctx, &empty.Cluster)
	if err != nil {
		return err
	}
	cycles := [2]cycle{onFull, redislockCycle(p, addresses)}
	var rates [2]float64
	for turn := range 2 * p.rounds {
		measured, err := loadNoErrors(ctx, p, p.mostClients(), cycles[turn%2])
		if err != nil {
			return err
		}
		rates[turn%2] += measured.PerSecond() / float64(p.rounds)
	}
	place.printf("%s cycles/s, %.2f times those of an empty cluster",
		thousands(rates[0]), rates[0]/rates[1])
	return nil
}

// writeDuringSnapshots sends one write at a time until every node has taken an automatic snapshot
// and has had time to compact its log.
func writeDuringSnapshots(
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
	place.printf("%d writes while each node took a snapshot: p99 %s, the longest %s",
		len(waits), short(stats.Percentile(waits, 99)), short(slices.Max(waits)))
	return nil
}

// hasSnapshot reports whether a node completed a snapshot between from and to.
func hasSnapshot(node *localcluster.Node, from, to time.Time) bool {
	files, _ := filepath.Glob(filepath.Join(node.DataDir, "raft", "snapshots", "*[0-9]", "meta.json"))
	return slices.ContainsFunc(files, func(file string) bool {
		info, err := os.Stat(file)
		return err == nil && info.ModTime().After(from) && info.ModTime().Before(to)
	})
}

// restart kills one node, then all nodes, and measures the time until each has applied the
// committed log.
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
			return fmt.Errorf("%d of %d locks exist after a restart", names, p.locks)
		}
		place.printf("restart of %d of 3 nodes after SIGKILL: %.1f s", count, took.Seconds())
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
		if err := testkit.Sleep(ctx, 20*time.Millisecond); err != nil {
			return err
		}
	}
}

// peakMemory returns the peak resident memory of a process in bytes, or zero without /proc.
func peakMemory(id int) int {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", id))
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	var kibibytes int
	_, _ = fmt.Sscan(rest, &kibibytes)
	return kibibytes << 10
}
