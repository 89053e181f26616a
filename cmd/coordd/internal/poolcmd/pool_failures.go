package poolcmd

import (
	"fmt"
	"strings"
	"time"

	"github.com/coordd/coordd/cmd/coordd/internal/pools"
	"github.com/coordd/coordd/cmd/coordd/internal/table"
)

// recentLoss is how long the death of a worker is shown without --wide.
const recentLoss = 15 * time.Minute

func lostRecently(pool pools.Pool) bool {
	return pool.LostWorkers > 0 && ms(pool.LastLostAgoMs) < recentLoss
}

// problems summarizes what is wrong in a pool. It is empty for a healthy or an unused pool.
func problems(pool pools.Pool) string {
	var phrases []string
	add := func(count int, noun string) {
		if count > 0 {
			phrases = append(phrases, table.Counted(count, noun))
		}
	}
	if pool.WorkersTotal > 0 || pool.LostWorkers > 0 {
		add(pool.Unserved, "unserved partition")
	}
	add(pool.Parked, "parked partition")
	add(pool.Suspects, "suspect partition")
	add(pool.SilentWorkers, "silent worker")
	add(pool.UnhealthyWorkers, "unhealthy worker")
	add(pool.WaitingWorkers, "waiting worker")
	add(pool.FailingFunctions, "failing function")
	if lostRecently(pool) {
		phrases = append(phrases, "a worker died "+table.Age(ms(pool.LastLostAgoMs))+" ago")
	}
	return strings.Join(phrases, ", ")
}

// failureReport is the part of pool show about failures. It is empty for a healthy pool.
func failureReport(pool pools.Pool, wide, paint bool) string {
	var lines []string
	if summary := problems(pool); summary != "" {
		lines = append(lines, "problems: "+summary)
	}
	for _, w := range pool.Workers {
		lines = append(lines, workerProblems(w)...)
	}
	if pool.SharedFailure {
		lines = append(lines, "so many workers are unhealthy that all keep their partitions")
	}
	if pool.WaitMs > 0 && pool.WaitEndsInMs > 0 {
		lines = append(lines, fmt.Sprintf(
			"after an early failure, new workers must run for %s; this rule ends in %s",
			table.Age(ms(pool.WaitMs)), table.Age(ms(pool.WaitEndsInMs))))
	}
	var text string
	if len(lines) > 0 {
		text = "\n" + strings.Join(lines, "\n") + "\n"
	}
	text += parkedTable(pool, paint) + suspectTable(pool, paint)
	if wide || lostRecently(pool) {
		text += lostTable(pool, paint)
	}
	return text
}

// workerProblems has a line for each thing that is wrong with a worker.
func workerProblems(w pools.Worker) (lines []string) {
	add := func(format string, values ...any) {
		lines = append(lines, table.Printable(w.ID)+" "+fmt.Sprintf(format, values...))
	}
	if w.SilentMs > 0 {
		add("is silent: it has not renewed its session for %s", table.Age(ms(w.SilentMs)))
	}
	if w.Unhealthy != "" {
		add("has been unhealthy for %s: %s", table.Age(ms(w.UnhealthyMs)), table.Printable(w.Unhealthy))
	}
	if w.Status == "waiting" {
		add("waits another %s for a share, because a worker has failed early",
			table.Age(ms(w.WaitEndsInMs)))
	}
	if w.Failing > 0 {
		add("has %s; see its log", table.Counted(w.Failing, "failing function"))
	}
	return lines
}

func parkedTable(pool pools.Pool, paint bool) string {
	if len(pool.ParkedPartitions) == 0 {
		return ""
	}
	rows := table.New(paint, "PARKED PARTITION", "FOR", "BY", "REASON")
	for _, p := range pool.ParkedPartitions {
		rows.Row(table.Number(p.Partition), table.Plain(table.Age(ms(p.ParkedMs))),
			table.Text(p.Actor), table.Text(p.Reason))
	}
	return "\n" + rows.String()
}

func suspectTable(pool pools.Pool, paint bool) string {
	if len(pool.SuspectPartitions) == 0 {
		return ""
	}
	rows := table.New(paint, "SUSPECT PARTITION", "OWNERS DIED IN A ROW", "NEXT OWNER IN")
	for _, p := range pool.SuspectPartitions {
		rows.Row(table.Number(p.Partition), table.Number(p.Deaths), table.SpanCell(ms(p.DelayedForMs)))
	}
	return "\n" + rows.String()
}

func lostTable(pool pools.Pool, paint bool) string {
	if len(pool.Lost) == 0 {
		return ""
	}
	rows := table.New(paint, "LOST WORKER", "AGO", "RAN FOR", "OWNED")
	for _, w := range pool.Lost {
		rows.Row(table.Text(w.Worker), table.Plain(table.Age(ms(w.AgoMs))),
			table.Plain(table.Age(ms(w.LifetimeMs))), table.Number(w.Partitions))
	}
	return "\n" + rows.String()
}
