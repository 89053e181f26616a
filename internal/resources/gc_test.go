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
	}{{0, 1600}, {1 * mib, 1600}, {16 * mib, 400}, {128 * mib, 50}, {4 << 30, minGCPercent}} {
		if got := gcPercent(c.live, maxHeadroom); got != c.want {
			t.Errorf("%d MiB in use: %d percent, want %d", c.live/mib, got, c.want)
		}
	}
}

func TestHeadroomFollowsSmallestStateLimit(t *testing.T) {
	const mib = 1 << 20
	for want, limits := range map[uint64][]int64{
		64 * mib: {0, 700 * mib}, 12 * mib: {700 * mib, 24 * mib, 0}, 8 * mib: {1000},
	} {
		if got := headroomFor(limits); got != want {
			t.Errorf("limits %v: a headroom of %d, want %d", limits, got, want)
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
