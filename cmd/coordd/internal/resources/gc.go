package resources

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"

	nodemetrics "github.com/coordd/coordd/raftnode/metrics"
)

// By default Go collects when the heap has doubled. A node with few locks would collect ten times a
// second, and one with a million would need twice their memory. Instead, the heap may grow by
// heapHeadroom bytes or by a third, whichever is more.
//
// A long command takes several times longer during a collection, and delays every client. While
// such commands arrive, the heap may grow by bulkHeadroom.
const (
	heapHeadroom = 64 << 20
	bulkHeadroom = 384 << 20
	bulkCommands = 8 // between two collections
	minGCPercent = 33
	maxGCPercent = 1600
	minGCStep    = 2 // a smaller change is not worth stopping the process for
)

// NodeMetrics is where TuneGC reads the number of long commands; it may be nil. Any node of the
// process will do, because all apply the same commands.
var NodeMetrics atomic.Pointer[nodemetrics.Metrics]

// TuneGC adapts the GC percentage to the heap size for the life of the process, unless GOGC is set.
// GOMEMLIMIT still applies.
func TuneGC() {
	if os.Getenv("GOGC") != "" {
		return
	}
	percent, long := gcPercent(0, 0), uint64(0)
	debug.SetGCPercent(percent)
	afterEachGC(func() {
		live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
		metrics.Read(live)
		before := long
		if node := NodeMetrics.Load(); node != nil {
			long = node.LongCommands.Load()
		}
		wanted := gcPercent(live[0].Value.Uint64(), long-min(before, long))
		if wanted < percent-minGCStep || wanted > percent+minGCStep {
			percent = wanted
			debug.SetGCPercent(percent)
		}
	})
}

// gcPercent returns the GC percentage for a heap with the given live bytes. long is the number of
// long commands since the last collection.
func gcPercent(live, long uint64) int {
	if live == 0 {
		return maxGCPercent
	}
	headroom := uint64(heapHeadroom)
	if long >= bulkCommands {
		headroom = bulkHeadroom
	}
	return min(max(int(headroom*100/live), minGCPercent), maxGCPercent)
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
