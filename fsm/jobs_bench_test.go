//go:build unix

package fsm

import (
	"fmt"
	"strconv"
	"testing"

	"github.com/coordd/coordd/fsm/command"
)

// runCycle is the Go client with a new tick for each cycle, among so many jobs.
func runCycle(jobs int) cycleOp {
	return func(cycle, size int, acquired *command.WaiterID) command.Op {
		request := clientCycle(cycle, size, nil).(command.Numbered)
		acquire := request.Op.(command.HoldAcquire)
		acquire.Names = []string{benchName(cycle % jobs)}
		run := command.JobRun{Tick: strconv.Itoa(cycle), KeepMilliseconds: command.MinJobKeep}
		if acquired == nil {
			request.Op = command.JobAcquire{Acquire: acquire, Run: run}
			return request
		}
		return command.JobDone{
			Name: acquire.Names[0], Token: command.Token(acquired.Index), Run: run, By: acquire.By,
			Owner: acquire.Owner,
		}
	}
}

// BenchmarkRun is BenchmarkCycle for the run of a job. With an ID in each name, every run displaces
// a status.
func BenchmarkRun(b *testing.B) {
	const size = 8
	for what, jobs := range map[string]int{"repeated": 1000, "IDs": 1 << 30} {
		var l *benchLog
		b.Run(fmt.Sprint(what, "/", size), func(b *testing.B) {
			if l == nil {
				l = newBenchLog(b, 0)
				l.applyNewest(b, l.cycles(runCycle(jobs), command.MaxHistory, size))
			}
			entries := l.cycles(runCycle(jobs), b.N, size)
			b.ReportAllocs()
			b.ResetTimer()
			start := processCPUTime(b)
			l.applyNewest(b, entries)
			b.ReportMetric(float64(processCPUTime(b)-start)/float64(b.N), "cpu-ns/op")
		})
	}
}
