package main

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"

	nodemetrics "github.com/coordd/coordd/raftnode/metrics"
)

// By Go's rule a heap is collected when it has doubled. A node that holds few locks would collect
// ten times a second, and one with a million would need twice their memory. Here a heap grows by
// heapRoom bytes, or by a third when that is more.
//
// A long command takes several times longer during a collection, and every client waits for it. So
// while such commands come, a heap grows by bulkRoom.
const (
	heapRoom       = 64 << 20
	bulkRoom       = 384 << 20
	bulkCommands   = 8 // between two collections
	fewestPercent  = 33
	mostPercent    = 1600
	percentageStep = 2 // a smaller change is not worth stopping the process for
)

// collectedNode has the counters of a node of this process; nil before there is one. All nodes run
// the same commands.
var collectedNode atomic.Pointer[nodemetrics.Metrics]

// collectLess makes the garbage collector follow that rule for the life of the process, unless GOGC says something else. GOMEMLIMIT counts as ever.
func collectLess() {
	if os.Getenv("GOGC") != "" {
		return
	}
	percent, long := collectorPercent(0, 0), uint64(0)
	debug.SetGCPercent(percent)
	afterEachCollection(func() {
		live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
		metrics.Read(live)
		before := long
		if node := collectedNode.Load(); node != nil {
			long = node.LongCommands.Load()
		}
		wanted := collectorPercent(live[0].Value.Uint64(), long-min(before, long))
		if wanted < percent-percentageStep || wanted > percent+percentageStep {
			percent = wanted
			debug.SetGCPercent(percent)
		}
	})
}

// collectorPercent is how much a heap of which so many bytes are in use may grow before it is collected, in percent.
// long is how many long commands have run since the last collection.
func collectorPercent(live, long uint64) int {
	if live == 0 {
		return mostPercent
	}
	room := uint64(heapRoom)
	if long >= bulkCommands {
		room = bulkRoom
	}
	return min(max(int(room*100/live), fewestPercent), mostPercent)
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
