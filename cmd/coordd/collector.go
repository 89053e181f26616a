package main

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

// By Go's rule a heap is collected when it has doubled. A node that holds few locks would collect
// ten times a second, and one with a million would need twice their memory. Here a heap grows by
// heapRoom bytes, or by a third when that is more.
const (
	heapRoom       = 64 << 20
	fewestPercent  = 33
	mostPercent    = 1600
	percentageStep = 2 // a smaller change is not worth stopping the process for
)

// collectLess makes the garbage collector follow that rule for the life of the process, unless GOGC says something else. GOMEMLIMIT counts as ever.
func collectLess() {
	if os.Getenv("GOGC") != "" {
		return
	}
	percent := collectorPercent(0)
	debug.SetGCPercent(percent)
	afterEachCollection(func() {
		live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
		metrics.Read(live)
		wanted := collectorPercent(live[0].Value.Uint64())
		if wanted < percent-percentageStep || wanted > percent+percentageStep {
			percent = wanted
			debug.SetGCPercent(percent)
		}
	})
}

// collectorPercent is how much a heap of which so many bytes are in use may grow before it is collected, in percent.
func collectorPercent(live uint64) int {
	if live == 0 {
		return mostPercent
	}
	return min(max(int(heapRoom*100/live), fewestPercent), mostPercent)
}

// afterEachCollection calls a function on the goroutine of finalizers, one call at a time.
func afterEachCollection(do func()) {
	type sentinel struct{ _ [16]byte }
	var again func(*sentinel)
	again = func(s *sentinel) {
		do()
		runtime.SetFinalizer(s, again)
	}
	runtime.SetFinalizer(&sentinel{}, again)
}
