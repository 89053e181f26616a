package fsm

import (
	"bytes"
	"fmt"
	"os"
	"runtime"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/testkit/testsize"
)

// manyLocks has the ways to take lock number i.
var manyLocks = map[string]func(i int) command.Op{
	"redis": func(i int) command.Op { return setNX(benchName(i), benchValue, 3_600_000) },
	"native": func(i int) command.Op {
		return command.HoldAcquire{Names: []string{benchName(i)}, TTLMilliseconds: 3_600_000}
	},
	"client": func(i int) command.Op {
		by := command.Credentials{Session: command.SessionID{Index: 3 + uint64(i%benchSessions)}}
		return command.HoldAcquire{Names: []string{benchName(i)}, By: by, Owner: benchOwner(i)}
	},
}

// take adds locks, which are numbered from first on.
func (l *benchLog) take(tb testing.TB, first, count int, op func(i int) command.Op) {
	for done := 0; done < count; done += perEntry {
		commands := make([]command.Command, min(perEntry, count-done))
		for i := range commands {
			commands[i].Op = op(first + done + i)
		}
		data := l.seal(commands)
		for _, reply := range l.m.ApplyDraft(l.index, 1, data).Replies {
			if reply.IsError() || reply.IsNil() || reply.Type == command.ReplyAgain {
				tb.Fatal(shown(reply))
			}
		}
	}
}

func TestHeapPerLock(t *testing.T) {
	testsize.Slow(t)
	locks := 100_000
	if os.Getenv("COORDD_TEST_FULL") != "" && !testing.Short() {
		locks = 1_000_000
	}
	for kind, op := range manyLocks {
		l := newBenchLog(t, 0)
		before := liveHeap()
		l.take(t, 0, locks, op)
		perLock := (liveHeap() - before) / int64(locks)
		runtime.KeepAlive(l)
		t.Logf("%s: %d bytes for each of %d locks", kind, perLock, locks)
		if perLock > 250 {
			t.Errorf("%s: want at most 250 bytes", kind)
		}
	}
}

// A cycle is one acquire and one release. The count includes decoding, stored replies, history and
// events. Each cycle has a new name, and the history is full.
func TestAllocationsPerCycleOfGoClient(t *testing.T) {
	l := newBenchLog(t, 10_000)
	for i := range command.MaxHistory {
		addPast(l.m.state, fmt.Sprint("past", i))
	}
	const runs = 50
	var entries [][]byte
	index := l.index
	for range 2 * (runs + 1) { // AllocsPerRun has one run to warm up
		entries = append(entries, l.entry(asGoClientWithNewNames))
	}
	perCycle := testing.AllocsPerRun(runs, func() {
		for _, data := range entries[:2] {
			index++
			checkReplies(t, l.m.ApplyDraft(index, 1, data))
			l.m.ReuseEvents()
		}
		entries = entries[2:]
	}) / perEntry
	t.Logf("%.2f allocations per cycle", perCycle)
	if perCycle > 4 {
		t.Error("want at most 4")
	}
}

// BenchmarkManyLocks compares the cost of a cycle beside a million locks with that beside 10,000.
// The two machines take turns.
func BenchmarkManyLocks(b *testing.B) {
	loads := map[string]workload{"redis": redisWithNewNames, "client": asGoClientWithNewNames}
	for kind, load := range loads {
		b.Run(kind, func(b *testing.B) {
			logs := [2]*benchLog{newBenchLog(b, 0), newBenchLog(b, 0)}
			logs[0].take(b, 1<<30, 1_000_000, manyLocks[kind])
			logs[1].take(b, 1<<30, 10_000, manyLocks[kind])
			compareLogs(b, logs, [2]workload{load, load}, false)
		})
	}
}

// BenchmarkRestore reads a snapshot of a million locks.
func BenchmarkRestore(b *testing.B) {
	for kind, op := range manyLocks {
		b.Run(kind, func(b *testing.B) {
			l := newBenchLog(b, 0)
			l.take(b, 0, 1_000_000, op)
			snapshot := snapshotOf(l.m)
			for b.Loop() {
				if err := newMachine().Restore(bytes.NewReader(snapshot)); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
