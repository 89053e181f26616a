package fsm

import (
	"fmt"
	"testing"

	"github.com/coordd/coordd/fsm/command"
)

const perEntry = 256

// benchmarkEntries applies entries of 256 commands that make returns for each round, with numbered requests as a node sends them, and reports time per command.
func benchmarkEntries(b *testing.B, before int, make func(round, i int) command.Op) {
	m := New()
	index, now := uint64(0), command.Instant(1000)
	apply := func(commands []command.Command) {
		index++
		now++
		applied := m.Apply(index, 1, command.AppendEntry(nil, command.Entry{Term: 1, Now: now, Commands: commands}))
		if applied.Replies[0].IsError() || applied.Replies[0].Type == command.ReplyAgain {
			b.Fatalf("%s", shown(applied.Replies[0]))
		}
	}
	apply([]command.Command{{Op: command.SessionOpen{TTLMilliseconds: 86_400_000, Node: true}}})
	apply([]command.Command{{Op: command.RaiseVersion{Version: NewestVersion}}})
	apply([]command.Command{{Op: command.SessionOpen{TTLMilliseconds: 86_400_000}}})
	session, number := command.SessionID{Index: 1}, uint64(0)
	for i := range before {
		apply([]command.Command{{Op: command.Set{Name: name(fmt.Sprint("other", i)), Value: []byte("x"), Expiry: command.Expiry{Mode: command.ExpiryRelative, Milliseconds: 80_000_000}}}})
	}
	b.ReportAllocs()
	round := 0
	for b.Loop() {
		b.StopTimer()
		commands := []command.Command{}
		for i := range perEntry {
			number++
			request := command.Request{Session: session, Number: number}
			if number > 512 {
				request.LowWater = number - 512
			}
			commands = append(commands, command.Command{Lane: uint64(i + 1), Request: request, Op: make(round, i)})
		}
		round++
		index++
		now++
		data := command.AppendEntry(nil, command.Entry{Term: 1, Now: now, Commands: commands})
		b.StartTimer()
		applied := m.Apply(index, 1, data)
		m.ReuseEvents() // as a node does
		if applied.Replies[0].IsError() || applied.Replies[0].Type == command.ReplyAgain {
			b.Fatalf("%s", shown(applied.Replies[0]))
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/perEntry, "ns/command")
}

func take(i int) command.Op {
	return command.Set{Name: name(fmt.Sprint("lock:", i)), Value: []byte("0123456789abcdef"), Condition: command.IfAbsent, Expiry: command.Expiry{Mode: command.ExpiryRelative, Milliseconds: 30_000}}
}

// BenchmarkTakeAndGiveBack is the work of a lock client: SET NX PX in one entry, compare-and-delete in the next.
func BenchmarkTakeAndGiveBack(b *testing.B) {
	benchmarkEntries(b, 10_000, func(round, i int) command.Op {
		if round%2 == 0 {
			return take(i)
		}
		return command.DeleteIf{Name: name(fmt.Sprint("lock:", i)), Condition: command.IfEqual, Operand: []byte("0123456789abcdef")}
	})
}

// BenchmarkGiveBackByScript does the second half by the script that clients send.
func BenchmarkGiveBackByScript(b *testing.B) {
	program := compareAndDelete(b)
	benchmarkEntries(b, 10_000, func(round, i int) command.Op {
		if round%2 == 0 {
			return take(i)
		}
		return command.Script{Program: program, Keys: [][]byte{[]byte(fmt.Sprint("lock:", i))}, Arguments: [][]byte{[]byte("0123456789abcdef")}}
	})
}

// BenchmarkPolling is a storm of SET NX on one held name.
func BenchmarkPolling(b *testing.B) {
	benchmarkEntries(b, 10_000, func(int, int) command.Op { return take(0) })
}

// BenchmarkNativeAcquireAndRelease takes locks without a session and gives them back.
func BenchmarkNativeAcquireAndRelease(b *testing.B) {
	var taken uint64
	benchmarkEntries(b, 10_000, func(round, i int) command.Op {
		if round%2 == 0 {
			taken = uint64(round) + 10_004
			return command.HoldAcquire{Names: []string{fmt.Sprint("lock:", i)}, TTLMilliseconds: 30_000}
		}
		hold := command.HoldRef{Waiter: command.WaiterID{Index: taken, Offset: uint32(i)}}
		return command.HoldRelease{Name: fmt.Sprint("lock:", i), Hold: hold}
	})
}

// BenchmarkClient does the same as the Go client: in a session, under numbers of its own.
func BenchmarkClient(b *testing.B) {
	by := command.Credentials{Session: command.SessionID{Index: 3}}
	var number, taken uint64
	benchmarkEntries(b, 10_000, func(round, i int) command.Op {
		number++
		request := command.Numbered{By: by, Number: number, LowWater: max(number, 512) - 512}
		name, owner := fmt.Sprint("lock:", i), fmt.Sprintf("%026d", i)
		if round%2 == 0 {
			taken = uint64(round) + 10_004
			request.Op = command.HoldAcquire{Names: []string{name}, By: by, Owner: owner}
			return request
		}
		hold := command.HoldRef{Waiter: command.WaiterID{Index: taken, Offset: uint32(i)}}
		request.Op = command.HoldRelease{Name: name, Hold: hold, By: by, Owner: owner}
		return request
	})
}

// BenchmarkSnapshot freezes a state with 100,000 names.
func BenchmarkSnapshot(b *testing.B) {
	m := New()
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
	m, index := New(), uint64(0)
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
