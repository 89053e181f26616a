package metrics

import (
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

func TestSlowCommitsAndWritesAreCounted(t *testing.T) {
	m := New()
	for _, ms := range []time.Duration{1, 100, 101, 250, 251} {
		m.EntryCommitted(ms * time.Millisecond)
		m.LogWritten(ms * time.Millisecond)
	}
	registry := prometheus.NewRegistry()
	registry.MustRegister(m)
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]float64{}
	for _, family := range families {
		got[family.GetName()] = family.GetMetric()[0].GetCounter().GetValue()
	}
	commits, writes := got["coordd_slow_commits_total"], got["coordd_slow_log_writes_total"]
	if commits != 1 || writes != 3 {
		t.Errorf("%v slow commits and %v slow writes, want 1 and 3", commits, writes)
	}
}
