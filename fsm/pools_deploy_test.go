package fsm

import (
	"fmt"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
	"github.com/coordd/coordd/internal/testkit/testsize"
)

// deploy describes the replacement of all workers of a pool. Times are in milliseconds.
type deploy struct {
	workers, partitions int
	start, warmup       int64
	// A new worker joins every interval. Its predecessor leaves lag later, or earlier if negative.
	interval, lag int64
	spread        int64 // every other worker needs this much less to start
}

type deployResult struct {
	moves, fullest int
	unserved       int64 // the time without a started owner, on average over the partitions
	shutdown       int64 // the longest time from a worker's leave until it owns nothing
}

const deployTick = 250

// run plays the deploy at a machine version. Workers react once per tick.
func (d deploy) run(t *testing.T, version uint32) (result deployResult) {
	w := &world{log: atVersion(t, version), pool: "p"}
	l := w.log
	l.must(command.PoolCreateWithPolicy{
		Create: command.PoolCreate{
			Pool: w.pool, Partitions: uint32(d.partitions),
			Settings: command.PoolSettings{Debounce: 1000, Drain: 30_000},
		},
		Policy: command.PoolPolicy{Warmup: d.warmup},
	})
	member := map[string]command.PoolMember{}
	events, startsAt, leavesAt := map[int64][]command.Op{}, map[string]int64{}, map[string]int64{}
	const begin = 7000
	for i := range int64(d.workers) {
		old, next, joins := fmt.Sprint("old", i), fmt.Sprint("new", i), begin+i*d.interval
		l.must(command.SessionOpen{TTLMilliseconds: 600_000})
		for _, id := range []string{old, next} {
			session := command.SessionID{Index: l.m.state.index}
			member[id] = command.PoolMember{Pool: w.pool, Worker: id, Session: session}
		}
		l.must(command.PoolJoin{Member: member[old], Weight: 1})
		start := d.start - i%2*d.spread
		startsAt[next], leavesAt[old] = joins+start, joins+d.lag
		join := command.PoolJoin{Member: member[next], Weight: 1}
		if version < versions.Readiness {
			events[joins] = append(events[joins], join)
		} else {
			reports := joins + max(start, 750)
			events[joins] = append(events[joins], command.PoolJoinStarting(join))
			events[reports] = append(events[reports], command.PoolStarted{Member: member[next]})
		}
		events[joins+d.lag] = append(events[joins+d.lag], command.PoolLeave{Member: member[old]})
	}
	before := w.parts()
	end := begin + int64(d.workers)*d.interval + max(d.start, d.lag) + 2000
	for now := int64(0); now < end || !w.settled(); now += deployTick {
		if now > end+120_000 {
			t.Fatalf("%+v does not settle at version %d", d, version)
		}
		l.now = l.now.Add(deployTick)
		ops := append([]command.Op{command.Expire{}}, events[now]...)
		l.do(append(ops, w.reactions(member, func(id string) bool { return startsAt[id] <= now })...)...)
		owned, parts := map[string]int{}, w.parts()
		for i, part := range parts {
			if before[i].token == 0 {
				continue
			}
			if part.token != before[i].token {
				result.moves++
			}
			if part.owner == "" || now < startsAt[part.owner] {
				result.unserved += deployTick
			}
			owned[part.owner]++
		}
		delete(owned, "")
		for id, count := range owned {
			result.fullest = max(result.fullest, count)
			if at, leaves := leavesAt[id]; leaves {
				result.shutdown = max(result.shutdown, now-at)
			}
		}
		before = parts
	}
	result.unserved /= int64(d.partitions)
	return result
}

// reactions returns the commands with which running workers complete preparations and drains.
func (w *world) reactions(
	member map[string]command.PoolMember, runs func(id string) bool,
) (ops []command.Op) {
	s, parts := w.log.m.state, w.parts()
	ready, released := map[string][]command.Release{}, map[string][]command.Release{}
	release := func(partition int) command.Release {
		return command.Release{Partition: uint32(partition), Token: parts[partition].token}
	}
	for _, r := range s.preparationsOf(w.pool) {
		if r.until != 0 {
			ready[r.worker] = append(ready[r.worker], release(r.partition))
		}
	}
	for partition, part := range parts {
		if part.draining != 0 {
			released[part.owner] = append(released[part.owner], release(partition))
		}
	}
	for id := range s.workersOf(w.pool) {
		if runs(id) && ready[id] != nil {
			ops = append(ops, command.PoolReady{Member: member[id], Partitions: ready[id]})
		}
		if runs(id) && released[id] != nil {
			ops = append(ops, command.PoolAcknowledge{Member: member[id], Releases: released[id]})
		}
	}
	return ops
}

// With -v, this test prints the figures of each deploy at machine versions 10, 11 and the newest.
func TestDeployKeepsPoolBalancedAndServed(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	deploys := []deploy{
		{6, 24, 12_000, 30_000, 1500, 1500, 0}, {20, 2400, 12_000, 30_000, 1500, 1500, 0},
		{12, 240, 12_000, 30_000, 1500, 1500, 5000}, {6, 240, 12_000, 30_000, 1500, 4000, 0},
		{6, 240, 12_000, 30_000, 8000, 17_000, 0}, {6, 240, 12_000, 30_000, 1500, -3000, 0},
	}
	warmups, starts := []int64{0, 30_000}, []int64{12_000}
	if testsize.Full() {
		warmups, starts = append(warmups, 10_000), append(starts, 0, 3000, 30_000)
	}
	for _, warmup := range warmups {
		for _, start := range starts {
			ready := start + 1000
			for _, pace := range [][2]int64{{1500, 1500}, {1500, -500}, {0, 1500}, {ready, ready}} {
				deploys = append(deploys, deploy{6, 240, start, warmup, pace[0], pace[1], 0})
			}
		}
	}
	for _, d := range deploys {
		v10, v11 := d.run(t, versions.Progress), d.run(t, versions.Readiness)
		got := d.run(t, NewestVersion)
		t.Logf("%+v: %v %v %v", d, v10, v11, got)
		waits := d.warmup > 0 && d.lag <= d.start
		if !waits && got != v11 || got.worseThan(v11) {
			t.Errorf("%+v: got %+v; version 11 has %+v", d, got, v11)
		}
		// If old workers leave first, version 10 can save moves: its starters block all hand-overs.
		if waits && d.lag > 0 && d.start <= d.warmup && got.worseThan(v10) {
			t.Errorf("%+v: got %+v; version 10 has %+v", d, got, v10)
		}
	}
}

func TestLaterLeavesDoNotExtendWaitOfLeaver(t *testing.T) {
	t.Parallel()
	for _, lag := range []int64{1500, -500} {
		d := deploy{20, 240, 60_000, 10_000, 3000, lag, 0}
		limit := 3*d.warmup + 2000 // the wait, one preparation that times out, and the drains
		if got := d.run(t, NewestVersion); got.shutdown > limit {
			t.Errorf("%+v: a shutdown took %d ms, want at most %d", d, got.shutdown, limit)
		}
	}
}

func (r deployResult) worseThan(other deployResult) bool {
	return r.moves > other.moves || r.fullest > other.fullest || r.unserved > other.unserved
}
