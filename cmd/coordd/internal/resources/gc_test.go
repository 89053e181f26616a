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
		if got := gcPercent(c.live); got != c.want {
			t.Errorf("%d MiB in use: %d percent, want %d", c.live/mib, got, c.want)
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
