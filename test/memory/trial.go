package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/coordd/coordd/internal/testkit/localcluster"
)

var largeValue = strings.Repeat("x", 60_000)

// fills maps each fill to a function that returns its nth request and the keys that it writes.
var fills = map[string]func(n int) (request, keys []string){
	"keys": func(n int) (request, keys []string) {
		request = []string{"MSET"}
		for i := range 1000 {
			key := fmt.Sprint("key:", n*1000+i)
			request, keys = append(request, key, "1"), append(keys, key)
		}
		return request, keys
	},
	"items": func(n int) (request, keys []string) {
		key := fmt.Sprint("list:", n/100)
		return append([]string{"RPUSH", key}, slices.Repeat([]string{"1"}, 1000)...), []string{key}
	},
	"values": func(n int) (request, keys []string) {
		key := fmt.Sprint("value:", n)
		return []string{"SET", key, largeValue}, []string{key}
	},
}

// trial fills a cluster once and empties it again.
type trial struct {
	ctx     context.Context
	cluster *localcluster.Cluster
	name    string
	fill    func(n int) (request, keys []string)

	requests int
	keys     []string           // written by the fill
	token    string             // of the native lock
	stopped  *localcluster.Node // deliberately stopped
}

func (t *trial) run() error {
	for _, step := range []struct {
		what string
		run  func() error
	}{
		{"takes locks", t.takeLocks},
		{"refuses with OOM", t.fillUp},
		{"renews and releases", t.release},
		{"sends a snapshot", t.catchUpBySnapshot},
		{"restarts", t.restart},
		{"recovers after deletes", t.empty},
	} {
		began := time.Now()
		if err := step.run(); err != nil {
			return fmt.Errorf("%s: %w", step.what, err)
		}
		fmt.Printf("%-7s %-27s %5.1f s   peak MiB %v\n",
			t.name, step.what, time.Since(began).Seconds(), t.peaks())
	}
	return nil
}

func (t *trial) takeLocks() error {
	grant, err := t.do("LOCK.ACQUIRE", "native:"+t.name, "PX", "3600000")
	token, granted := grant.Lookup("token")
	if !granted {
		return errors.Join(errors.New("the native lock is not granted"), err, grant.Err())
	}
	t.token = strconv.FormatInt(token.Integer, 10)
	return t.must(
		[]string{"SET", "lock", "me", "PX", "3600000"}, []string{"SET", "ballast", largeValue})
}

func (t *trial) fillUp() error {
	for n := 0; ; n++ {
		request, keys := t.fill(n)
		reply, err := t.do(request...)
		if err != nil {
			return err
		}
		t.keys = append(t.keys, keys...)
		if hasCode(reply, "OOM") {
			return t.refusesLocks()
		}
	}
}

func (t *trial) refusesLocks() error {
	reply, err := t.do("SET", "another", "me", "PX", "1000")
	if err == nil && !hasCode(reply, "OOM") {
		return errors.New("a full cluster grants a lock")
	}
	return err
}

func (t *trial) release() error {
	const wakeUpAndDelete = "redis.call('lpush', KEYS[2], 1) redis.call('pexpire', KEYS[2], 1000) " +
		"return redis.call('del', KEYS[1])"
	return t.must(
		[]string{"SET", "lock", "me", "XX", "PX", "3600000"},
		[]string{"EVAL", wakeUpAndDelete, "2", "lock", "signal"},
		[]string{"LOCK.RENEW", "native:" + t.name, t.token, "PX", "3600000"},
		[]string{"LOCK.RELEASE", "native:" + t.name, t.token})
}

// catchUpBySnapshot overwrites one value while a follower is down, until the log entries that it
// needs are compacted. While it installs the snapshot, the follower holds two states at once.
func (t *trial) catchUpBySnapshot() error {
	leader, _, err := t.cluster.Leader(t.ctx)
	if err != nil {
		return err
	}
	follower := t.cluster.Nodes[(slices.Index(t.cluster.Nodes, leader)+1)%len(t.cluster.Nodes)]
	t.stopped = follower
	follower.Kill()
	overwrite := []string{"MSET"}
	for range 4 {
		overwrite = append(overwrite, "ballast", largeValue)
	}
	const trailing = 80 << 20 // more than the log keeps behind a snapshot
	before := newestSnapshot(leader)
	for written := 0; written < trailing || newestSnapshot(leader) == before; {
		written += 4 * len(largeValue)
		if written < trailing {
			before = newestSnapshot(leader)
		} else if written > 20*trailing {
			return errors.New("the leader takes no snapshot")
		}
		if reply, err := once(leader.RedisAddr, overwrite); err != nil || reply.Err() != nil {
			if err := t.must(overwrite); err != nil {
				return err
			}
		}
	}
	before, t.stopped = newestSnapshot(follower), nil
	if err := follower.Start(); err != nil {
		return err
	}
	return t.await("the follower to catch up by a snapshot", func() bool {
		return isReady(t.ctx, follower) && newestSnapshot(follower) != before
	})
}

func (t *trial) restart() error {
	for _, node := range t.cluster.Nodes {
		node.Kill()
	}
	for _, node := range t.cluster.Nodes {
		if err := node.Start(); err != nil {
			return err
		}
	}
	for _, node := range t.cluster.Nodes {
		if err := t.await(node.Name, func() bool { return isReady(t.ctx, node) }); err != nil {
			return err
		}
	}
	return nil
}

func (t *trial) empty() error {
	for keys := range slices.Chunk(slices.Compact(t.keys), 1000) {
		if err := t.must(append([]string{"DEL"}, keys...)); err != nil {
			return err
		}
	}
	// The rows of deleted lists are removed in the background.
	for _, node := range t.cluster.Nodes {
		if err := t.await("a lock at "+node.Name, func() bool {
			reply, err := once(node.RedisAddr, []string{"SET", node.Name, "me", "NX", "PX", "100"})
			return err == nil && string(reply.Text) == "OK" && usesLittle(t.ctx, node)
		}); err != nil {
			return err
		}
	}
	return nil
}

var (
	stateMemory = regexp.MustCompile(`(?m)^coordd_state_memory_bytes (\S+)$`)
	peakMemory  = regexp.MustCompile(`VmHWM:\s*(\d+) kB`)
	fatal       = regexp.MustCompile(`(?m)^(panic|fatal error|runtime): .*$`)
)

func usesLittle(ctx context.Context, node *localcluster.Node) bool {
	metrics, _ := node.Metrics(ctx)
	return numberIn(stateMemory, metrics) > 0 && numberIn(stateMemory, metrics) < 1<<20
}

func numberIn(pattern *regexp.Regexp, text string) (number float64) {
	if match := pattern.FindStringSubmatch(text); match != nil {
		number, _ = strconv.ParseFloat(match[1], 64)
	}
	return number
}

func isReady(ctx context.Context, node *localcluster.Node) bool {
	status, err := node.Status(ctx)
	return err == nil && status.Ready
}

// newestSnapshot returns the log index of a node's newest complete snapshot.
func newestSnapshot(node *localcluster.Node) (newest int) {
	folders, _ := filepath.Glob(filepath.Join(node.DataDir, "*", "snapshots", "*[0-9]"))
	for _, folder := range folders {
		var term, index int
		if _, err := fmt.Sscanf(filepath.Base(folder), "%d-%d", &term, &index); err == nil {
			newest = max(newest, index)
		}
	}
	return newest
}

// peaks returns the peak resident memory of each node's current process, in MiB.
func (t *trial) peaks() (peaks []int) {
	for _, node := range t.cluster.Nodes {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", node.PID()))
		peaks = append(peaks, int(numberIn(peakMemory, string(status)))>>10)
	}
	return peaks
}

// fatalLine returns the log line that reports a crash, or else the end of the log.
func fatalLine(path string) string {
	log, _ := os.ReadFile(path)
	if line := fatal.Find(log); line != nil {
		return string(line)
	}
	return string(log[max(0, len(log)-500):])
}
