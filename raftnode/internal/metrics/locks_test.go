package metrics

import (
	"fmt"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil/promlint"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
)

// gathered returns the series of one metric as Prometheus would scrape them.
func gathered(t *testing.T, m *Metrics, metric string) string {
	t.Helper()
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(m)
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	problems, err := promlint.NewWithMetricFamilies(families).Lint()
	if err != nil {
		t.Fatal(err)
	}
	for _, problem := range problems {
		if strings.HasPrefix(problem.Metric, "coordd_lock_") {
			t.Errorf("%s: %s", problem.Metric, problem.Text)
		}
	}
	var lines []string
	for _, family := range families {
		if family.GetName() != metric {
			continue
		}
		for _, series := range family.GetMetric() {
			var labels []string
			for _, pair := range series.GetLabel() {
				labels = append(labels, pair.GetValue())
			}
			value := fmt.Sprint(series.GetCounter().GetValue() + series.GetGauge().GetValue())
			if h := series.GetHistogram(); h != nil {
				value = fmt.Sprintf("%d in %gs", h.GetSampleCount(), h.GetSampleSum())
			}
			lines = append(lines, strings.Join(labels, ",")+" "+value)
		}
	}
	return strings.Join(lines, "\n")
}

func event(kind fsm.EventType, name string, token uint64, reason string) fsm.Event {
	return fsm.Event{Type: kind, Name: command.Name{Key: name}, Token: command.Token(token),
		Waiter: command.WaiterID{Index: token}, Reason: reason}
}

// Wait times, hold times and losses are reported for each class of locks.
func TestLocksAreCountedByClass(t *testing.T) {
	m := New()
	m.Locks.Queues = func(yield func(command.Name)) {
		for _, name := range []string{"order:7", "order:7", "order:8", "alone"} {
			yield(command.Name{Key: name})
		}
	}
	m.Locks.Add(1000, []fsm.Event{event(fsm.EventBegan, "order:7", 10, "")})
	m.Locks.Add(1500, []fsm.Event{event(fsm.EventQueued, "order:7", 11, "")})
	m.Locks.Add(3000, []fsm.Event{
		event(fsm.EventEnded, "order:7", 10, fsm.ReasonExpired),
		event(fsm.EventBegan, "order:7", 12, ""),
		event(fsm.EventWaiterGranted, "order:7", 11, ""),
		event(fsm.EventBegan, "alone", 12, ""),
		event(fsm.EventWaiterGone, "eu/order:9", 5, fsm.ReasonTimeout),
	})
	for metric, want := range map[string]string{
		"coordd_lock_grants_total":         "eu/order 0\norder 2\nother 1",
		"coordd_lock_ends_total":           "order,expired 1",
		"coordd_lock_hold_seconds":         "eu/order 0 in 0s\norder 1 in 2s\nother 0 in 0s",
		"coordd_lock_wait_seconds":         "eu/order 0 in 0s\norder 1 in 1.5s\nother 0 in 0s",
		"coordd_lock_waits_given_up_total": "eu/order,timeout 1",
		"coordd_lock_waiters":              "eu/order 0\norder 3\nother 1",
	} {
		if got := gathered(t, m, metric); got != want {
			t.Errorf("%s: got\n%s\nwant\n%s", metric, got, want)
		}
	}
}

func TestIDsDoNotUseUpClasses(t *testing.T) {
	m := New()
	for i := range 3 * maxClasses {
		name := fmt.Sprintf("order:%08x-7b1c-4e0a-9d3f-5a6b7c8d9e0f:pay", i)
		m.Locks.Add(1, []fsm.Event{event(fsm.EventBegan, name, uint64(i), "")})
	}
	m.Locks.AddOverrun("invoice:7")
	for metric, want := range map[string]string{
		"coordd_lock_grants_total":   "invoice 0\norder:* 600\nother 0",
		"coordd_lock_overruns_total": "invoice 1\norder:* 0\nother 0",
	} {
		if got := gathered(t, m, metric); got != want {
			t.Errorf("%s: got\n%s\nwant\n%s", metric, got, want)
		}
	}
}

// Generated names and invalid UTF-8 cannot create an unbounded number of series.
func TestNumberOfClassesIsBounded(t *testing.T) {
	m := New()
	for i := range 3 * maxClasses {
		m.Locks.Add(1, []fsm.Event{event(fsm.EventBegan, fmt.Sprintf("job%d:x", i), uint64(i), "")})
	}
	m.Locks.Add(1, []fsm.Event{
		event(fsm.EventBegan, "\xff:1", 1, ""),
		event(fsm.EventBegan, strings.Repeat("x", 400)+":1", 1, ""),
		event(fsm.EventBegan, "other:1", 1, ""),
		event(fsm.EventBegan, ":1", 1, ""),
	})
	lines := strings.Split(gathered(t, m, "coordd_lock_grants_total"), "\n")
	if want := fmt.Sprintf("other %d", 2*maxClasses+4); len(lines) != maxClasses+1 ||
		lines[maxClasses] != want {
		t.Errorf("got %d classes, the last is %q, want %q", len(lines), lines[len(lines)-1], want)
	}
}

// A history needs little memory for millions of grants, and its error is a small fraction of the
// age.
func TestHistoryApproximatesStartTimes(t *testing.T) {
	const entries, every = 1_000_000, 3 // ms
	var h history
	for i := range uint64(entries) {
		h.record(100+i, command.Instant(i*every))
	}
	if len(h.samples) > maxSamples {
		t.Errorf("the history has %d samples", len(h.samples))
	}
	for number := uint64(100); number < 100+entries; number += 997 {
		exact := command.Instant((number - 100) * every)
		age := entries*every - exact
		at, known := h.when(number)
		if off := exact - at; !known || off < 0 || off > age/errorDivisor+every {
			t.Fatalf("number %d is %d ms old, but is reported as %d ms older", number, age, off)
		}
	}
	if at, known := h.when(99); known {
		t.Errorf("a number before the first sample has start time %d", at)
	}
}
