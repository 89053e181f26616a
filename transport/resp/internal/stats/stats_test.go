package stats

import (
	"maps"
	"testing"
	"time"
)

func TestSlowLogIsBoundedAndRateLimited(t *testing.T) {
	var log SlowLog
	for second := range int64(2) {
		for range 2 * SlowLogLength {
			if log.Admit(time.Unix(second, 0)) {
				log.Add(SlowEntry{})
			}
		}
	}
	all := log.Latest(-1)
	if len(all) != SlowLogLength || all[0].ID != 2*SlowLogLength-1 || len(log.Latest(3)) != 3 {
		t.Errorf("got %d entries, the newest with ID %d", len(all), all[0].ID)
	}
}

func TestTruncate(t *testing.T) {
	argv := make([][]byte, MaxArguments+1)
	argv[0] = make([]byte, MaxArgumentBytes+5)
	got := Truncate(argv)
	if len(got) != MaxArguments || got[0][MaxArgumentBytes:] != "... (5 more bytes)" ||
		got[MaxArguments-1] != "... (2 more arguments)" {
		t.Errorf("Truncate = %q", got)
	}
}

func TestLatencyHistoryKeepsMaximumOfRecentSeconds(t *testing.T) {
	var history LatencyHistory
	for second := range int64(maxLatencySamples + 1) {
		history.Add(time.Unix(second, 0), time.Hour-time.Duration(second))
		history.Add(time.Unix(second, 1), time.Second)
	}
	samples, highest := history.Samples()
	if len(samples) != maxLatencySamples || samples[0].Second != 1 || highest != time.Hour-1 {
		t.Errorf("got %d samples from %+v on, highest %s", len(samples), samples[0], highest)
	}
}

func TestHistogramIsCumulative(t *testing.T) {
	var c Command
	for _, latency := range []time.Duration{0, 3 * time.Microsecond, 3 * time.Microsecond, time.Hour} {
		c.Observe(latency)
	}
	want := map[int64]int64{1: 1, 4: 3, 1 << 31: 4}
	if got := maps.Collect(c.Histogram); !maps.Equal(got, want) {
		t.Errorf("Histogram = %v, want %v", got, want)
	}
	if allocations := testing.AllocsPerRun(10, func() { c.Observe(1) }); allocations > 0 {
		t.Errorf("Observe allocates %v times", allocations)
	}
}

func TestRateIgnoresSamplesWithinASecond(t *testing.T) {
	var rate Rate
	for _, step := range []struct{ ms, total, want int64 }{
		{0, 50, 0}, {500, 70, 0}, {2000, 250, 100}, {2500, 999, 100},
	} {
		if got := rate.PerSecond(step.total, time.UnixMilli(step.ms)); got != step.want {
			t.Errorf("at %d ms: got %d, want %d", step.ms, got, step.want)
		}
	}
}

func TestReadMemory(t *testing.T) {
	if m := ReadMemory(); m.Objects == 0 || m.Objects > m.Heap || m.Heap > m.Total {
		t.Errorf("ReadMemory = %+v, want 0 < Objects <= Heap <= Total", m)
	}
}
