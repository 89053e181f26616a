//go:build integration

package run

import "testing"

func TestShortWaitsAreNoOverload(t *testing.T) {
	const waited = 800e6
	earlier := threadWait{nanoseconds: 5e9, count: 1e6}
	for waits, want := range map[int64]int64{2000: 0, 100: 0, 10: waited, 1: waited} {
		now := threadWait{earlier.nanoseconds + waited, earlier.count + waits}
		if got := now.starvedSince(earlier); got != want {
			t.Errorf("%d waits: starved for %d ns, want %d", waits, got, want)
		}
	}
}
