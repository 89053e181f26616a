package poolcmd

import (
	"fmt"
	"maps"
	"slices"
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
	if pool.SameAddressWorkers > 0 {
		phrases = append(phrases, fmt.Sprintf("%d workers share addresses", pool.SameAddressWorkers))
	}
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
	lines = append(lines, sameAddresses(pool.Workers)...)
	var text string
	if len(lines) > 0 {
		text = "\n" + strings.Join(lines, "\n") + "\n"
	}
	text += parkedTable(pool, paint) + suspectTable(pool, paint)
	if wide || lostRecently(pool) {
		text += lostTable("LOST WORKER", pool.Lost, paint)
	}
	if lost := pool.LostInOutages; wide || len(lost) > 0 && ms(lost[0].AgoMs) < recentLoss {
		text += lostTable("LOST IN AN OUTAGE", lost, paint)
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
		add("waits another %s for a share, %s", table.Age(ms(w.WaitEndsInMs)), waitReason(w))
	}
	if w.SessionEnded {
		add("loses its partitions when its session expires, which an operator has ended")
	}
	if w.Failing > 0 {
		add("has %s; see its log", table.Counted(w.Failing, "failing function"))
	}
	return lines
}

func waitReason(w pools.Worker) string {
	switch w.FailedWorker {
	case "": // Machine version 16 does not record it.
		return "because a worker has failed early"
	case w.ID:
		return fmt.Sprintf("after %d failures in a row", w.Failures)
	}
	return fmt.Sprintf("because it replaces %s after %d failures in a row",
		table.Printable(w.FailedWorker), w.Failures)
}

// sameAddresses has a line for each address that several workers have.
func sameAddresses(workers []pools.Worker) (lines []string) {
	ids := map[string][]string{}
	for _, w := range workers {
		if w.SameAddress {
			ids[w.Address] = append(ids[w.Address], w.ID)
		}
	}
	for _, address := range slices.Sorted(maps.Keys(ids)) {
		lines = append(lines, fmt.Sprintf(
			"%s have the same address %s, so requests reach the wrong one; give each its own",
			workerNames(ids[address]), table.Printable(address)))
	}
	return lines
}

// workerNames lists the first few of some IDs.
func workerNames(ids []string) string {
	const listed = 5
	var names []string
	for _, id := range ids[:min(len(ids), listed)] {
		names = append(names, table.Printable(id))
	}
	text := strings.Join(names, ", ")
	if len(ids) > listed {
		text += fmt.Sprintf(" and %d more", len(ids)-listed)
	}
	return text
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

func lostTable(title string, lost []pools.LostWorker, paint bool) string {
	if len(lost) == 0 {
		return ""
	}
	rows := table.New(paint, title, "AGO", "RAN FOR", "OWNED")
	for _, w := range lost {
		rows.Row(table.Text(w.Worker), table.Plain(table.Age(ms(w.AgoMs))),
			table.Plain(table.Age(ms(w.LifetimeMs))), table.Number(w.Partitions))
	}
	return "\n" + rows.String()
}
