//go:build integration

package judge_test

import (
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/test/load/beside"
	"github.com/coordd/coordd/test/load/judge"
	"github.com/coordd/coordd/test/load/traffic"
)

var start = time.Date(2026, time.January, 2, 3, 4, 5, 0, time.UTC)

// client returns a sample with the given latency for every 10 ms.
func client(from time.Time, lasts, usual time.Duration) []beside.Sample {
	var samples []beside.Sample
	for at := from; at.Before(from.Add(lasts)); at = at.Add(10 * time.Millisecond) {
		samples = append(samples, beside.Sample{At: at, Took: usual})
	}
	return samples
}

// good returns measurements that pass.
func good() judge.Measured {
	return judge.Measured{
		Keepalives: [][]beside.Sample{client(start, 4*time.Second, 8*time.Millisecond)},

		Usual:  [][]beside.Sample{client(start.Add(-2*time.Second), 2*time.Second, 4*time.Millisecond)},
		During: [][]beside.Sample{client(start, 4*time.Second, 8*time.Millisecond)},
		Begun:  start, Ended: start.Add(4 * time.Second),
		Report:    &traffic.Report{Operations: 1000},
		MemoryMiB: []int{300, judge.MemoryMiB, 200},
	}
}

func TestJudge(t *testing.T) {
	kill := func(m *judge.Measured) { m.KilledAt, m.KilledNode = start.Add(time.Second), 1 }
	// silent drops the samples between two offsets from the start.
	silent := func(m *judge.Measured, from, to time.Duration) {
		var left []beside.Sample
		for _, s := range m.During[0] {
			if at := s.At.Sub(start); at < from || at >= to {
				left = append(left, s)
			}
		}
		m.During[0] = left
	}
	tests := map[string]struct {
		change           func(*judge.Measured)
		broken, unjudged string // empty if none is expected
	}{
		"good": {change: func(*judge.Measured) {}},
		"a wrong answer": {
			change: func(m *judge.Measured) { m.Report.Wrong, m.Report.Examples = 1, []string{"GET was 2"} },
			broken: "GET was 2",
		},
		"a missing answer": {change: func(m *judge.Measured) {
			m.Report.Missing = map[int]map[string]int{1: {"closed by the node": 3}}
		}, broken: "3 × closed by the node"},
		"a refusal": {
			change: func(m *judge.Measured) { m.Report.Refused = map[string]int{"LIMIT full": 2} },
			broken: "2 × LIMIT full",
		},
		"a high p99 is not a failure": {change: func(m *judge.Measured) {
			m.During = [][]beside.Sample{client(start, 4*time.Second, 400*time.Millisecond)}
		}},
		"a gap below a second": {
			change: func(m *judge.Measured) { silent(m, time.Second, 1980*time.Millisecond) },
		},
		"a gap between keepalives": {
			change: func(m *judge.Measured) { m.Keepalives[0] = m.Keepalives[0][:200] },
			broken: "keepalive client had no success for 2",
		},
		"a session that expires during a failover": {change: func(m *judge.Measured) {
			kill(m)
			m.Keepalives[0][120].Trouble, m.Keepalives[0][120].Wrong = "NOSESSION", true
		}, broken: "NOSESSION"},
		"no keepalive client": {
			change:   func(m *judge.Measured) { m.Keepalives = nil },
			unjudged: "no keepalive client",
		},
		"a gap": {
			change: func(m *judge.Measured) { silent(m, time.Second, 1990*time.Millisecond) },
			broken: "no success for 1",
		},
		"a gap until the end": {
			change: func(m *judge.Measured) { silent(m, 3*time.Second, time.Hour) },
			broken: "no success for 1",
		},
		"an error at a probe": {
			change: func(m *judge.Measured) { m.During[0][9].Trouble = "LIMIT full" },
			broken: "LIMIT full",
		},
		"a node that exited": {
			change: func(m *judge.Measured) { m.Ends = []string{"n1: panic"} },
			broken: "n1: panic",
		},
		"a node that dropped its clients": {
			change: func(m *judge.Measured) { m.Unready = []string{"n2"} },
			broken: "n2 was not ready",
		},
		"a new leader": {change: func(m *judge.Measured) {
			m.Leaders = []judge.Term{{Node: "n2", Number: 3, At: start.Add(time.Second)}}
		}, broken: "changed 1 times"},
		"an election without a leader": {
			change: func(m *judge.Measured) { m.TermsUnexplained = 1 },
			broken: "found no leader",
		},

		"a kill, and what it explains": {change: func(m *judge.Measured) {
			kill(m)
			silent(m, time.Second, 1700*time.Millisecond)
			m.Leaders = []judge.Term{{Node: "n2", Number: 3, At: start.Add(1300 * time.Millisecond)}}
			m.Report.Missing = map[int]map[string]int{1: {"reset by the node": 40}}
			m.Report.Refused = map[string]int{"UNKNOWN outcome": 1}
		}},
		"a failover that takes too long": {
			change: func(m *judge.Measured) { kill(m); silent(m, time.Second, 2100*time.Millisecond) },
			broken: "the failover blocked",
		},
		"a gap long after a kill": {
			change: func(m *judge.Measured) {
				kill(m)
				silent(m, 2500*time.Millisecond, 3600*time.Millisecond)
			},
			broken: "no success for 1",
		},
		"a second new leader after a kill": {change: func(m *judge.Measured) {
			kill(m)
			m.Leaders = []judge.Term{
				{Number: 3, At: start.Add(1300 * time.Millisecond)},
				{Number: 4, At: start.Add(1600 * time.Millisecond)},
			}
		}, broken: "changed 1 times"},
		"an answer missing at a node that was not killed": {change: func(m *judge.Measured) {
			kill(m)
			m.Report.Missing = map[int]map[string]int{2: {"reset by the node": 1}}
		}, broken: "1 × reset"},

		"too much memory": {
			change: func(m *judge.Measured) { m.MemoryMiB[2] = judge.MemoryMiB + 1 },
			broken: "MiB of memory",
		},
		"no memory": {
			change:   func(m *judge.Measured) { m.MemoryMiB[2] = 0 },
			unjudged: "memory of a node",
		},
		"no report": {
			change:   func(m *judge.Measured) { m.Report = nil },
			unjudged: "no report",
		},
		"no answers": {
			change:   func(m *judge.Measured) { m.Report.Operations = 0 },
			unjudged: "no replies",
		},
		"a load that cannot judge": {
			change:   func(m *judge.Measured) { m.Report.Unjudged = []string{"too slow"} },
			unjudged: "too slow",
		},
		"a client without an answer": {
			change: func(m *judge.Measured) { m.During[0] = nil },
			broken: "no success for 4s",
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			m := good()
			test.change(&m)
			v := judge.Judge(m)
			check := func(what, want string, got []string) {
				if text := strings.Join(got, "\n"); want == "" && text != "" || !strings.Contains(text, want) {
					t.Errorf("%s: %q, want %q", what, text, want)
				}
			}
			check("broken", test.broken, v.Broken)
			check("not judged", test.unjudged, v.Unjudged)
		})
	}
}

func TestP99(t *testing.T) {
	var took []time.Duration
	for i := 200; i > 0; i-- {
		took = append(took, time.Duration(i))
	}
	if got := judge.P99(took); got != 198 {
		t.Errorf("p99 of 1 to 200 is %d, want 198", got)
	}
	if got := judge.P99(nil); got != 0 {
		t.Errorf("p99 of nothing is %d", got)
	}
}

// A stall of the control server shortens a gap only on a shared machine, and only by their overlap.
func TestGapDuringMachineStall(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		shared     bool
		from, took time.Duration // of the stall; the gap lasts from 1 s to 2.5 s
		passes     bool
	}{
		"shared machine":       {true, 1200 * ms, 600 * ms, true},
		"dedicated machine":    {false, 1200 * ms, 600 * ms, false},
		"short stall":          {true, 1200 * ms, 400 * ms, false},
		"stall mostly earlier": {true, 0, 1400 * ms, false},
		"stall mostly later":   {true, 2100 * ms, 1400 * ms, false},
	} {
		m := good()
		m.Shared = c.shared
		m.During[0] = append(client(start, time.Second, 8*ms),
			client(start.Add(2500*ms), 1500*ms, 8*ms)...)
		m.Control = []beside.Sample{{At: start.Add(c.from), Took: c.took}}
		if v := judge.Judge(m); len(v.Broken) == 0 != c.passes {
			t.Errorf("%s: violations are %q, want pass = %t", name, v.Broken, c.passes)
		}
	}
}

// A leader steps down when its disk hangs. That is excused only on a shared machine, and only if
// the control server stalled at the same time.
func TestLeaderChangeDuringDiskStall(t *testing.T) {
	changed := start.Add(3 * time.Second)
	for name, c := range map[string]struct {
		shared       bool
		before, took time.Duration
		excused      bool
	}{
		"on a shared machine":    {true, 400 * time.Millisecond, 286 * time.Millisecond, true},
		"on a dedicated machine": {false, 400 * time.Millisecond, 286 * time.Millisecond, false},
		"a short stall":          {true, 400 * time.Millisecond, judge.DiskStall - 1, false},
		"a stall long before":    {true, 2 * time.Second, 286 * time.Millisecond, false},
		"a stall afterwards":     {true, -time.Millisecond, 286 * time.Millisecond, false},
	} {
		m := good()
		m.Shared, m.TermsUnexplained = c.shared, 1
		m.Leaders = []judge.Term{{Node: "n2", Number: 4, At: changed}}
		m.Control = []beside.Sample{{At: changed.Add(-c.before), Took: c.took}}
		if v := judge.Judge(m); len(v.Broken) == 0 != c.excused || v.Stalled > 0 != c.excused {
			t.Errorf("%s: %d changes excused, violations %q", name, v.Stalled, v.Broken)
		}
	}
}
