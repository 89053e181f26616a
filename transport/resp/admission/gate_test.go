package admission

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// crowd has so many connections arrive in order, and keep their places for some time. It returns
// how long each has waited, and the most that were inside at once.
func crowd(g *Gate, size int, keeps time.Duration) (waits []time.Duration, most int) {
	var (
		all    sync.WaitGroup
		mu     sync.Mutex
		inside int
	)
	count := func(change int) {
		mu.Lock()
		defer mu.Unlock()
		inside += change
		most = max(most, inside)
	}
	waits, begun := make([]time.Duration, size), time.Now()
	for i := range size {
		all.Go(func() {
			place := g.Enter()
			waits[i] = time.Since(begun)
			count(1)
			time.Sleep(keeps)
			g.Observe(keeps)
			count(-1)
			place.Leave()
		})
		synctest.Wait()
	}
	all.Wait()
	return waits, most
}

// newFastGate is the gate of a node whose commands usually take a millisecond.
func newFastGate() *Gate {
	g := NewGate(1)
	g.Observe(time.Millisecond)
	return g
}

func TestACrowdPassesAFewAtATimeWhileCommandsAreSlow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newFastGate()
		waits, most := crowd(g, 40, 2*slowAtLeast)
		if most != placesPerProcessor || !slices.IsSorted(waits) {
			t.Errorf("%d were inside at once, after waits of %v", most, waits)
		}
		if got := g.Waited(); got != 40-placesPerProcessor {
			t.Errorf("%d are counted as having waited", got)
		}
	})
}

// Nodes that are far apart are not slow: all their commands take long.
func TestTheGateWidensWhileCommandsAreAsFastAsEver(t *testing.T) {
	for _, commit := range []time.Duration{time.Millisecond, 20 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			g := NewGate(1)
			if waits, _ := crowd(g, 1000, commit); slices.Max(waits) > 16*commit {
				t.Errorf("with commits of %s a connection has waited %s", commit, slices.Max(waits))
			}
			for range 1000 {
				g.Observe(10 * commit)
			}
			if g.places != g.least {
				t.Errorf("slow commands leave %.0f places", g.places)
			}
		})
	}
}

func TestNobodyWaitsLongWhenNoPlaceIsGivenBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		waits, _ := crowd(NewGate(2), 10_000, time.Hour)
		if longest := slices.Max(waits); longest > 1300*time.Millisecond || longest < patience {
			t.Errorf("the longest wait is %s", longest)
		}
	})
}

func TestWhoComesAfterACrowdDoesNotWaitForAllOfIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newFastGate()
		var all sync.WaitGroup
		defer all.Wait()
		for range 1000 {
			all.Go(func() { g.Enter() })
		}
		time.Sleep(2 * inOrder)
		synctest.Wait()
		begun := time.Now()
		if place := g.Enter(); !place.Delayed() || time.Since(begun) > placeTime {
			t.Errorf("it has waited %s", time.Since(begun))
		}
	})
}

func TestAnswersArePacedOnlyAfterASlowCommand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newFastGate()
		paced := func(writers int, bytes int64) time.Duration {
			var all sync.WaitGroup
			begun := time.Now()
			for range writers {
				all.Go(func() { g.Pace(bytes) })
			}
			all.Wait()
			return time.Since(begun).Round(time.Millisecond)
		}
		if took := paced(1, bytesPerProcessor); took != 0 {
			t.Errorf("beside fast commands the pause is %s", took)
		}
		g.Observe(2 * slowAtLeast)
		if took := paced(10, bytesPerProcessor/100); took != 100*time.Millisecond {
			t.Errorf("ten writers share a tenth of a second's bytes in %s", took)
		}
		if took := paced(10, bytesPerProcessor); took != mostPause {
			t.Errorf("the longest pause is %s", took)
		}
		if took := paced(1, bytesPerProcessor); took != 0 {
			t.Errorf("long after the slow command the pause is %s", took)
		}
	})
}
