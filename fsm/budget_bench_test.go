//go:build unix

package fsm

import (
	"fmt"
	"maps"
	"runtime"
	"runtime/debug"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/coordd/coordd/fsm/command"
)

// BenchmarkLimits applies each large request at a tenth, a third and all of its maximum size. Time
// and memory are linear if the figures per element stay constant.
func BenchmarkLimits(b *testing.B) {
	for _, c := range slices.Concat(libraryCases, sizeCases) {
		for _, n := range []int{c.largest / 10, c.largest / 3, c.largest} {
			b.Run(fmt.Sprint(c.name, "/", n), func(b *testing.B) {
				m := measureApply(b, func(l *testLog) command.Op { return c.prepare(l, n) })
				if m.reply.IsError() {
					b.Fatal(shown(m.reply))
				}
				b.ReportMetric(float64(m.cpu)/float64(n), "cpu-ns/element")
				b.ReportMetric(float64(m.bytes)/float64(n), "B/element")
			})
		}
	}
}

// BenchmarkRunawayScripts measures the time to stop an endless script and undo its writes.
func BenchmarkRunawayScripts(b *testing.B) {
	for _, name := range slices.Sorted(maps.Keys(runawayScripts)) {
		b.Run(name, func(b *testing.B) {
			m := measureApply(b, func(l *testLog) command.Op { return runaway(l, runawayScripts[name]) })
			if m.reply.Code != command.CodeLimit {
				b.Fatal(shown(m.reply))
			}
		})
	}
}

type measurement struct {
	reply command.Reply
	cpu   time.Duration // of the fastest run
	bytes uint64        // allocated
}

// measureApply reports the CPU time of one Apply, which is hardly affected by other processes. It
// disables the garbage collector, which runs concurrently with Apply in a node.
func measureApply(b *testing.B, prepare func(*testLog) command.Op) (m measurement) {
	for b.Loop() {
		l := raised(b)
		entry := command.Entry{Term: 1, Now: l.now, Commands: []command.Command{{Op: prepare(l)}}}
		data := command.AppendEntry(nil, entry)
		runtime.GC()
		percent := debug.SetGCPercent(-1)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		start := cpuTime(b)
		m.reply = l.m.Apply(l.index+1, 1, data).Replies[0]
		if took := cpuTime(b) - start; m.cpu == 0 || took < m.cpu {
			m.cpu = took
		}
		runtime.ReadMemStats(&after)
		debug.SetGCPercent(percent)
		m.bytes = after.TotalAlloc - before.TotalAlloc
		b.ReportMetric(float64(l.m.state.meter.spent)/1e6, "M-effort")
	}
	b.ReportMetric(m.cpu.Seconds()*1000, "cpu-ms")
	b.ReportMetric(float64(m.bytes)/(1<<20), "MiB")
	b.ReportMetric(0, "ns/op") // it includes the preparation
	return m
}

func cpuTime(b *testing.B) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
