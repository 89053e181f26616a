package main

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/coordd/coordd/test/load/judge"
	"github.com/coordd/coordd/test/load/loads"
)

// table prints a row for each load as it finishes, followed by its violations.
type table struct {
	out                      io.Writer
	begun                    time.Time
	passed, broken, unjudged int
}

func newTable(out io.Writer) *table { return &table{out: out, begun: time.Now()} }

const columns = "%-16s %8v %6s %8s %8s %6s %8s %8s %8v %8v %6v %8v %14s  %s\n"

func (t *table) head() {
	names := strings.Split("load answers alive p99 usual ratio gap control refused missing wrong "+
		"leaders MiB verdict", " ")
	cells := make([]any, len(names))
	for i, name := range names {
		cells[i] = name
	}
	fmt.Fprintf(t.out, columns, cells...)
}

func (t *table) row(l loads.Load, o outcome) {
	answers := 0
	if o.report != nil {
		answers = o.report.Operations
	}
	fmt.Fprintf(t.out, columns, l.Name, answers, fmt.Sprintf("%d/%d", o.alive, o.nodes),
		ms(o.P99), ms(o.UsualP99), fmt.Sprintf("%.1f", o.Slower), ms(o.Gap), ms(o.ControlP99),
		o.Refused, o.Missing, o.Wrong, o.Changes, strings.Trim(fmt.Sprint(o.peaks), "[]"),
		t.count(o.Verdict))
	t.explain(o)
}

// count adds a load to the totals and returns its verdict label.
func (t *table) count(v judge.Verdict) string {
	switch {
	case len(v.Broken) > 0:
		t.broken++
		return "FAILED"
	case len(v.Unjudged) > 0:
		t.unjudged++
		return "NOT JUDGED"
	}
	t.passed++
	return "ok"
}

// explain prints the details below a row.
func (t *table) explain(o outcome) {
	note := func(format string, arguments ...any) {
		fmt.Fprintf(t.out, "    "+format+"\n", arguments...)
	}
	for _, text := range o.Broken {
		note("failed: %s", text)
	}
	for _, text := range o.Unjudged {
		note("not judged: %s", text)
	}
	if o.Stalled > 0 {
		note("the leader changed %d times during disk stalls", o.Stalled)
	}
	if o.Failover > 0 {
		note("the failover blocked a client for %s", ms(o.Failover))
	}
	if o.report != nil {
		for _, fact := range o.report.Facts {
			note("%s", fact)
		}
	}
	if len(o.Broken) > 0 && o.ControlSlower > 0 {
		note("the control server's p99 was %.1f times its baseline", o.ControlSlower)
	}
	if o.ControlGap >= judge.DiskStall {
		note("this machine stalled: one write of the control server took %s", ms(o.ControlGap))
	}
	if len(o.warnings) > 0 {
		note("logged: %s", judge.Reasons(o.warnings))
	}
}

// end prints the totals and reports whether all loads passed.
func (t *table) end() bool {
	fmt.Fprintf(t.out, "\n%d loads passed, %d failed, %d could not be judged, in %s\n",
		t.passed, t.broken, t.unjudged, time.Since(t.begun).Round(time.Second))
	return t.broken == 0 && t.unjudged == 0
}

func ms(d time.Duration) string {
	if d < 10*time.Millisecond {
		return fmt.Sprintf("%.1f ms", float64(d)/float64(time.Millisecond))
	}
	return fmt.Sprintf("%d ms", d.Milliseconds())
}
