//go:build unix

package fsm

import (
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/coordd/coordd/fsm/command"
)

// cycleOp returns the acquire of a cycle or, given the position of that acquire, its release.
type cycleOp func(cycle, size int, acquired *command.WaiterID) command.Op

// clientCycle is the Go client with a new name for each cycle.
func clientCycle(cycle, size int, acquired *command.WaiterID) command.Op {
	by := command.Credentials{Session: command.SessionID{Index: 3}}
	// The owner IDs of a session differ only in a serial number, so they are costly to compare.
	lock, owner := benchName(cycle), fmt.Sprintf("ABCDEFGHIJKLMNOP%x", cycle)
	request := command.Numbered{By: by, LowWater: uint64(cycle / size * size * 2)}
	request.Op = command.HoldAcquire{Names: []string{lock}, By: by, Owner: owner}
	if acquired != nil {
		hold := command.HoldRef{Waiter: *acquired}
		request.Op = command.HoldRelease{Name: lock, Hold: hold, By: by, Owner: owner}
		request.LowWater += uint64(size)
	}
	request.Number = request.LowWater + uint64(cycle%size) + 1
	return request
}

// redislockCycle is what a node proposes for the two scripts of redislock.
func redislockCycle(cycle, _ int, acquired *command.WaiterID) command.Op {
	if acquired == nil {
		return setNX(benchName(cycle), benchValue, 30_000)
	}
	return deleteIfEqual(benchName(cycle))
}

// cycles encodes at least count cycles, in entries of size commands.
func (l *benchLog) cycles(op cycleOp, count, size int) (entries [][]byte) {
	commands := make([]command.Command, size)
	for range (count + size - 1) / size * 2 {
		request := command.Request{Session: command.SessionID{Index: 1}, LowWater: l.number}
		for i := range commands {
			var acquired *command.WaiterID
			if l.round%2 == 1 {
				acquired = &command.WaiterID{Index: l.index, Offset: uint32(i)}
			}
			l.number++
			request.Number = l.number
			commands[i] = command.Command{
				Lane: uint64(i + 1), Request: request, Op: op(l.round/2*size+i, size, acquired),
			}
		}
		l.round++
		entries = append(entries, l.seal(commands))
	}
	return entries
}

// applyNewest applies the entries that were encoded last.
func (l *benchLog) applyNewest(b *testing.B, entries [][]byte) {
	for i, entry := range entries {
		checkReplies(b, l.m.ApplyDraft(l.index-uint64(len(entries)-1-i), 1, entry))
		l.m.ReuseEvents()
	}
}

func processCPUTime(b *testing.B) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// BenchmarkCycle measures an acquire and its release on a follower whose history is full, by the
// number of commands per entry. cpu-ns/op includes the garbage collector.
func BenchmarkCycle(b *testing.B) {
	run := func(name string, op cycleOp) {
		for _, size := range []int{1, 8, 128} {
			var l *benchLog
			b.Run(fmt.Sprint(name, "/", size), func(b *testing.B) {
				if l == nil {
					l = newBenchLog(b, 0)
					l.applyNewest(b, l.cycles(op, command.MaxHistory, size))
				}
				entries := l.cycles(op, b.N, size)
				b.ReportAllocs()
				b.ResetTimer()
				start := processCPUTime(b)
				l.applyNewest(b, entries)
				b.ReportMetric(float64(processCPUTime(b)-start)/float64(b.N), "cpu-ns/op")
			})
		}
	}
	run("client", clientCycle)
	run("redislock", redislockCycle)
}
