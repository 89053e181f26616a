package resources

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

// By default Go collects when the heap has doubled. A node with few locks would collect ten times a
// second, and one with a million would need twice their memory. Instead, the heap may grow by
// heapHeadroom bytes or by a third, whichever is more.
const (
	heapHeadroom = 64 << 20
	minGCPercent = 33
	maxGCPercent = 1600
	minGCStep    = 2 // a smaller change is not worth stopping the process for
)

// TuneGC adapts the GC percentage to the heap size for the life of the process, unless GOGC is set.
// GOMEMLIMIT still applies.
func TuneGC() {
	if os.Getenv("GOGC") != "" {
		return
	}
	percent := gcPercent(0)
	debug.SetGCPercent(percent)
	afterEachGC(func() {
		live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
		metrics.Read(live)
		wanted := gcPercent(live[0].Value.Uint64())
		if wanted < percent-minGCStep || wanted > percent+minGCStep {
			percent = wanted
			debug.SetGCPercent(percent)
		}
	})
}

// gcPercent returns the GC percentage for a heap with the given live bytes.
func gcPercent(live uint64) int {
	if live == 0 {
		return maxGCPercent
	}
	return min(max(int(heapHeadroom*100/live), minGCPercent), maxGCPercent)
}

// afterEachGC calls do on the finalizer goroutine after every collection.
func afterEachGC(do func()) {
	type sentinel struct{ _ [16]byte }
	var again func(*sentinel)
	again = func(s *sentinel) {
		do()
		runtime.SetFinalizer(s, again)
	}
	runtime.SetFinalizer(&sentinel{}, again)
}
