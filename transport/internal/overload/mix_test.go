package overload

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/transport"
)

func TestBacklogIsNotSignaledToSmallAcquiresBesideLargeOnes(t *testing.T) {
	among := func(one, count, others int) []int {
		return append(slices.Repeat([]int{others}, count), one)
	}
	for name, test := range map[string]struct {
		sizes    []int
		short    bool
		acquires int64
		want     bool
	}{
		"plain locks":        {sizes: []int{1}, want: true},
		"similar sizes":      {sizes: []int{99, 50}, want: true},
		"twice the size":     {sizes: []int{100, 50}},
		"batch and handlers": {sizes: []int{1000, 1}},
		"mostly large names": {sizes: among(10, 9, 1)},
		"mostly small names": {sizes: among(10, 11, 1), want: true},
		"some small ones":    {sizes: among(1, rareShare-1, 10)},
		"rare small ones":    {sizes: among(1, rareShare+1, 10), want: true},
		"short of CPU":       {sizes: []int{100, 1}, short: true, want: true},
		"long queue":         {sizes: []int{100, 1}, acquires: maxDrainingQueue},
		"longer queue":       {sizes: []int{100, 1}, acquires: maxDrainingQueue + 1, want: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			load := transport.Load{ShortOfCPU: test.short, Backlogged: true, Applied: 1}
			d, client := Detector{Load: func() transport.Load { return load }}, &Client{}
			for _, names := range slices.Repeat(test.sizes, 1000) {
				client.ObserveAcquire(names, time.Now())
			}
			d.Begin(client, plain(max(minQueue, test.acquires)))
			if got := d.ShouldSignal(client); got != test.want {
				t.Errorf("%s: got %t, want %t", name, got, test.want)
			}
		})
	}
}

func TestBacklogOfMultiLocksIsNotSignaledToClientWithSmallAcquires(t *testing.T) {
	for _, multiLocks := range []int64{1, 4, 40} {
		threshold := 98 * multiLocks // plain locks that make the average two names
		for acquires, want := range map[int64]bool{threshold - 1: false, threshold: true} {
			synctest.Test(t, func(t *testing.T) {
				load := transport.Load{Backlogged: true, Applied: 1}
				d, client := Detector{Load: func() transport.Load { return load }}, &Client{}
				batch := Batch{Acquires: multiLocks, Names: 100 * multiLocks, Work: 100 * multiLocks}
				d.Begin(client, batch) // finished acquires must not count
				d.End(client, batch)
				d.Begin(&Client{}, batch)
				if got := d.Begin(client, plain(acquires)) && d.ShouldSignal(client); got != want {
					t.Errorf("%d acquires beside %d multi-locks: got %t, want %t",
						acquires, multiLocks, got, want)
				}
			})
		}
	}
}

func TestMixedConnectionIsSignaledFromItsCollapseToTheEndOfThePeak(t *testing.T) {
	var m mix
	now := time.Unix(1000, 0)
	for i, step := range []struct {
		span         time.Duration
		cancelsOfTen int
		want         bool
	}{
		{time.Minute, 4, false},
		{collapseTime / 2, 10, false},
		{collapseTime, 0, false},
		{2 * collapseTime, 7, true},
		{peakMemory - time.Second, 0, true},
		{peakMemory - time.Second, 0, true},
		{peakMemory, 0, false},
	} {
		for n := range int(step.span / (10 * time.Millisecond)) {
			now = now.Add(10 * time.Millisecond)
			m.observeAcquire(1+n%2*99, now)
			if n%10 < step.cancelsOfTen {
				m.observeCancel(now)
			}
		}
		if got := m.allowSignal(now); got != step.want {
			t.Errorf("step %d: got %t, want %t", i, got, step.want)
		}
	}
}
