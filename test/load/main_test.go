//go:build integration

package main

import (
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/test/load/judge"
	"github.com/coordd/coordd/test/load/loads"
	"github.com/coordd/coordd/test/load/traffic"
)

func TestParse(t *testing.T) {
	tests := map[string]struct {
		arguments string
		loads     int
		problem   string
	}{
		"all":               {arguments: "", loads: len(loads.All)},
		"two":               {arguments: "--loads incr,keys --duration 2m --kill-leader", loads: 2},
		"two modes":         {arguments: "--shared-connection --loads incr", problem: "excludes"},
		"list":              {arguments: "--list"},
		"an unknown load":   {arguments: "--loads incr,none", problem: `no load "none"`},
		"an argument":       {arguments: "incr", problem: "--loads"},
		"too few names":     {arguments: "--names 1000", problem: "multiple of 50000"},
		"no time":           {arguments: "--duration 10ms", problem: "between 1s and 1h"},
		"more than an hour": {arguments: "--duration 2h", problem: "between 1s and 1h"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			var out strings.Builder
			o, err := parse(strings.Fields(test.arguments), &out)
			if test.problem != "" {
				if err == nil || !strings.Contains(err.Error(), test.problem) {
					t.Fatalf("error = %v, want %q", err, test.problem)
				}
				return
			}
			if err != nil || len(o.loads) != test.loads || o.seed == 0 {
				t.Errorf("%d loads with seed %d and %v, want %d", len(o.loads), o.seed, err, test.loads)
			}
			if listed := strings.Count(out.String(), "\n"); test.loads == 0 && listed != len(loads.All) {
				t.Errorf("%d loads are listed, want %d", listed, len(loads.All))
			}
		})
	}
}

// The table reports success only if every load passed.
func TestTableSummary(t *testing.T) {
	good := judge.Verdict{P99: time.Millisecond, UsualP99: time.Millisecond}
	broken, unjudged := good, good
	broken.Broken = []string{"a node exited"}
	unjudged.Unjudged = []string{"too slow"}
	tests := map[string]struct {
		verdict judge.Verdict
		good    bool
		says    string
	}{
		"passed":     {good, true, "1 loads passed"},
		"broken":     {broken, false, "a node exited"},
		"not judged": {unjudged, false, "too slow"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			var out strings.Builder
			table := newTable(&out)
			table.row(loads.All[0], outcome{Verdict: test.verdict, report: &traffic.Report{Operations: 1}})
			if got := table.end(); got != test.good || !strings.Contains(out.String(), test.says) {
				t.Errorf("end() = %t, want %t and %q:\n%s", got, test.good, test.says, out.String())
			}
		})
	}
}
