package resources

import (
	"runtime"
	"sync/atomic"
	"testing"
	"time"
)

func TestGCPercentFallsAsHeapGrows(t *testing.T) {
	const mib = 1 << 20
	for _, c := range []struct {
		live uint64
		want int
	}{{0, maxGCPercent}, {1 * mib, maxGCPercent}, {16 * mib, 400}, {128 * mib, 50}, {4 << 30, 33}} {
		if got := gcPercent(c.live, 0); got != c.want {
			t.Errorf("%d MiB in use: %d percent, want %d", c.live/mib, got, c.want)
		}
	}
}

func TestGCPercentRisesWithLongCommands(t *testing.T) {
	for _, c := range []struct {
		live, long uint64
		want       int
	}{{128 << 20, 1, 50}, {128 << 20, bulkCommands, 300}, {4 << 30, bulkCommands, 33}} {
		if got := gcPercent(c.live, c.long); got != c.want {
			t.Errorf("%+v: %d percent", c, got)
		}
	}
}

func TestAfterEachGCRepeats(t *testing.T) {
	var calls atomic.Int32
	afterEachGC(func() { calls.Add(1) })
	for deadline := time.Now().Add(20 * time.Second); calls.Load() < 3; time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("%d calls", calls.Load())
		}
		runtime.GC()
	}
}
