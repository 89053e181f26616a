package fsm

import (
	"fmt"
	"testing"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/coordd/coordd/fsm/command"
)

const perEntry = 256

// workload makes the command for a place of an entry. The entry before had the index last.
type workload func(round, i int, last uint64) command.Op

// benchLog gives entries of 256 commands to a machine, as a node does: with numbered requests.
type benchLog struct {
	m             *machine
	index, number uint64
	round         int
}

// benchSessions is the number of client sessions. The first has log index 3.
const benchSessions = 16

// newBenchLog returns a log whose machine has the given number of other keys.
func newBenchLog(tb testing.TB, keys int) *benchLog {
	l := &benchLog{m: newMachine()}
	ops := []command.Op{
		command.SessionOpen{TTLMilliseconds: 86_400_000, Node: true},
		command.RaiseVersion{Version: NewestVersion},
	}
	for range benchSessions {
		ops = append(ops, command.SessionOpen{TTLMilliseconds: 86_400_000})
	}
	for _, op := range ops {
		data := l.seal([]command.Command{{Op: op}})
		l.m.Apply(l.index, 1, data)
	}
	l.take(tb, 0, keys, func(i int) command.Op {
		return setNX(fmt.Sprint("other", i), "x", 80_000_000)
	})
	return l
}

func (l *benchLog) seal(commands []command.Command) []byte {
	l.index++
	now := command.Instant(1000 + l.index)
	return command.AppendEntry(nil, command.Entry{Term: 1, Now: now, Commands: commands})
}

// entry encodes the next entry of a workload.
func (l *benchLog) entry(load workload) []byte {
	commands := make([]command.Command, perEntry)
	for i := range commands {
		l.number++
		commands[i] = command.Command{
			Lane: uint64(i + 1), Op: load(l.round, i, l.index),
			Request: command.Request{
				Session: command.SessionID{Index: 1}, Number: l.number, LowWater: max(l.number, 512) - 512,
			},
		}
	}
	l.round++
	return l.seal(commands)
}

// next applies an entry, and tells how long it kept the machine.
func (l *benchLog) next(b *testing.B, load workload) (Draft, time.Duration) {
	data, start := l.entry(load), time.Now()
	draft := l.m.ApplyDraft(l.index, 1, data)
	l.m.ReuseEvents()
	took := time.Since(start)
	checkReplies(b, draft)
	return draft, took
}

func checkReplies(tb testing.TB, draft Draft) {
	for _, reply := range draft.Replies {
		if reply.IsError() || reply.Type == command.ReplyAgain {
			tb.Fatal(shown(reply))
		}
	}
}

const benchValue = "0123456789abcdef"

func benchName(i int) string { return fmt.Sprint("lock:", i) }

// takeAndGiveBack is a Redis client: SET NX PX in one entry, and a release in the next.
func takeAndGiveBack(release func(key string) command.Op) workload {
	return func(round, i int, _ uint64) command.Op {
		if round%2 == 0 {
			return setNX(benchName(i), benchValue, 30_000)
		}
		return release(benchName(i))
	}
}

func deleteIfEqual(key string) command.Op {
	return command.DeleteIf{Name: name(key), Condition: command.IfEqual, Operand: []byte(benchValue)}
}

// acquireAndRelease takes native locks with a TTL, and gives them back.
func acquireAndRelease(round, i int, last uint64) command.Op {
	if round%2 == 0 {
		return command.HoldAcquire{Names: []string{benchName(i)}, TTLMilliseconds: 30_000}
	}
	hold := command.HoldRef{Waiter: command.WaiterID{Index: last, Offset: uint32(i)}}
	return command.HoldRelease{Name: benchName(i), Hold: hold}
}

// benchOwner returns a random owner ID.
func benchOwner(i int) string {
	return fmt.Sprintf("%016x%010d", xxhash.Sum64String(benchName(i)), i)
}

// asGoClient does the same in a session, under numbers of its own.
func asGoClient(round, i int, last uint64) command.Op { return clientOp(round, i, i, last) }

func asGoClientWithNewNames(round, i int, last uint64) command.Op {
	return clientOp(round, i, round/2*perEntry+i, last)
}

func clientOp(round, i, lock int, last uint64) command.Op {
	by := command.Credentials{Session: command.SessionID{Index: 3}}
	number, owner := uint64(round*perEntry+i+1), benchOwner(lock)
	request := command.Numbered{By: by, Number: number, LowWater: max(number, 512) - 512}
	request.Op = command.HoldAcquire{Names: []string{benchName(lock)}, By: by, Owner: owner}
	if round%2 == 1 {
		hold := command.HoldRef{Waiter: command.WaiterID{Index: last, Offset: uint32(i)}}
		request.Op = command.HoldRelease{Name: benchName(lock), Hold: hold, By: by, Owner: owner}
	}
	return request
}

func redisWithNewNames(round, i int, last uint64) command.Op {
	return takeAndGiveBack(deleteIfEqual)(round, round/2*perEntry+i, last)
}

// BenchmarkLockCost tells how long a command keeps the machine, and how many times that of SET NX
// and compare-and-delete, with which it takes turns. "finished" adds what only a leader does, on
// another goroutine: it writes the replies.
func BenchmarkLockCost(b *testing.B) {
	program := compareAndDelete(b)
	byScript := takeAndGiveBack(func(key string) command.Op {
		return command.Script{
			Program: program, Keys: [][]byte{[]byte(key)}, Arguments: [][]byte{[]byte(benchValue)},
		}
	})
	polling := func(int, int, uint64) command.Op { return setNX("held", benchValue, 30_000) }
	b.Run("polling", func(b *testing.B) { compareCost(b, polling, false) })
	b.Run("script", func(b *testing.B) { compareCost(b, byScript, false) })
	b.Run("native", func(b *testing.B) { compareCost(b, acquireAndRelease, false) })
	b.Run("finished", func(b *testing.B) { compareCost(b, acquireAndRelease, true) })
	b.Run("client", func(b *testing.B) { compareCost(b, asGoClient, false) })
}

func compareCost(b *testing.B, load workload, finish bool) {
	logs := [2]*benchLog{newBenchLog(b, 10_000), newBenchLog(b, 10_000)}
	compareLogs(b, logs, [2]workload{load, takeAndGiveBack(deleteIfEqual)}, finish)
}

// compareLogs reports the time per command of the first log, and its ratio to that of the second.
func compareLogs(b *testing.B, logs [2]*benchLog, loads [2]workload, finish bool) {
	const turn = 100 // entries: enough for each side to collect its own garbage
	var sums [2]time.Duration
	for b.Loop() {
		for i := range 2 * turn {
			side := i / turn
			draft, took := logs[side].next(b, loads[side])
			if start := time.Now(); finish {
				draft.Finish()
				took += time.Since(start)
			}
			sums[side] += took
		}
	}
	b.ReportMetric(float64(sums[0])/float64(b.N*turn*perEntry), "ns/command")
	b.ReportMetric(float64(sums[0])/float64(sums[1]), "times")
	b.ReportMetric(0, "ns/op") // it includes the preparation
}

// BenchmarkSnapshot freezes a state with 100,000 names.
func BenchmarkSnapshot(b *testing.B) {
	m := newMachine()
	for i := range 400 {
		var pairs []command.Pair
		for j := range 250 {
			pairs = append(pairs, command.Pair{Name: name(fmt.Sprint(i, ":", j)), Value: []byte("v")})
		}
		m.Apply(uint64(i+1), 1, command.AppendEntry(nil, command.Entry{Term: 1, Now: 1, Commands: []command.Command{{Op: command.MultiSet{Pairs: pairs}}}}))
	}
	for b.Loop() {
		m.Snapshot()
	}
}

// BenchmarkWaitInALongQueue has somebody come to the end of a queue of 4,000, and leave it again.
func BenchmarkWaitInALongQueue(b *testing.B) {
	m, index := newMachine(), uint64(0)
	apply := func(op command.Op) command.Reply {
		index++
		entry := command.Entry{Term: 1, Now: 1, Commands: []command.Command{{Op: op}}}
		return m.Apply(index, 1, command.AppendEntry(nil, entry)).Replies[0]
	}
	wait := command.HoldAcquire{
		Names: []string{"lock"}, TTLMilliseconds: 60_000, WaitMilliseconds: 60_000,
	}
	for range 4001 {
		if reply := apply(wait); reply.IsError() {
			b.Fatal(shown(reply))
		}
	}
	for b.Loop() {
		apply(wait)
		apply(command.HoldCancel{Name: "lock", Waiter: command.WaiterID{Index: index}})
	}
}
