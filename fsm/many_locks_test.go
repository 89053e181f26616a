package fsm

import (
	"bytes"
	"fmt"
	"runtime"
	"testing"

	"github.com/coordd/coordd/fsm/command"
)

// BenchmarkManyLocks acquires a million locks and restores a snapshot of them. It reports the
// memory per lock in the original and in the restored machine.
func BenchmarkManyLocks(b *testing.B) {
	for kind, op := range map[string]func(i int) command.Op{
		"redis": func(i int) command.Op {
			return command.Set{
				Name: name(fmt.Sprint("lock:", i)), Value: []byte("0123456789abcdef"),
				Condition: command.IfAbsent,
				Expiry:    command.Expiry{Mode: command.ExpiryRelative, Milliseconds: 3_600_000},
			}
		},
		"native": func(i int) command.Op {
			return command.HoldAcquire{
				Names: []string{fmt.Sprint("lock:", i)}, TTLMilliseconds: 3_600_000,
			}
		},
	} {
		b.Run(kind, func(b *testing.B) { benchmarkManyLocks(b, op) })
	}
}

func benchmarkManyLocks(b *testing.B, take func(i int) command.Op) {
	const entries = 1_000_000 / perEntry
	before := liveBytes()
	taken := New()
	taken.Apply(1, 1, command.AppendEntry(nil, command.Entry{Term: 1, Commands: []command.Command{
		{Op: command.RaiseVersion{Version: NewestVersion}},
	}}))
	for index := range uint64(entries) {
		var commands []command.Command
		for i := range perEntry {
			commands = append(commands, command.Command{Op: take(int(index)*perEntry + i)})
		}
		entry := command.Entry{Term: 1, Now: command.Instant(index + 1), Commands: commands}
		applied := taken.Apply(index+2, 1, command.AppendEntry(nil, entry))
		if reply := applied.Replies[0]; reply.IsError() || reply.Type == command.ReplyAgain {
			b.Fatal(shown(reply))
		}
	}
	held := liveBytes() - before
	var snapshot bytes.Buffer
	if _, err := taken.Snapshot().WriteTo(&snapshot); err != nil {
		b.Fatal(err)
	}
	runtime.KeepAlive(taken)
	before = liveBytes()
	restored := New()
	for b.Loop() {
		restored = New()
		if err := restored.Restore(bytes.NewReader(snapshot.Bytes())); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(held)/entries/perEntry, "bytes/taken")
	b.ReportMetric(float64(liveBytes()-before)/entries/perEntry, "bytes/restored")
	runtime.KeepAlive(taken)
	runtime.KeepAlive(restored)
}

// liveBytes returns the size of the heap after a garbage collection.
func liveBytes() int64 {
	runtime.GC()
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	return int64(memory.HeapAlloc)
}
