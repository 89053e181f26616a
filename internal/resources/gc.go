package resources

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

// By default Go collects when the heap has doubled. A node with few locks would collect ten times a
// second, and one with a million would need twice their memory. Instead, the heap may grow by a
// fixed headroom or by an eighth, whichever is more. A large state is cheap to collect, because its
// pages have no pointers.
const (
	minHeadroom  = 8 << 20
	maxHeadroom  = 64 << 20
	minGCPercent = 12
	minGCStep    = 2 // a smaller change is not worth stopping the process for
)

// LimitGC sets the garbage collector's limit unless GOMEMLIMIT has, so that garbage cannot outgrow
// the available memory.
func LimitGC() {
	memory := Available()
	if memory.Bytes > 0 && memory.CollectorLimit() < debug.SetMemoryLimit(-1) &&
		memory.Source != "GOMEMLIMIT" {
		debug.SetMemoryLimit(memory.CollectorLimit())
	}
}

// TuneGC adapts the GC percentage to the heap size for the life of the process, unless GOGC is set.
// GOMEMLIMIT still applies. stateLimits are the limits of the state in bytes, where 0 means none.
func TuneGC(stateLimits ...int64) {
	if os.Getenv("GOGC") != "" {
		return
	}
	headroom := headroomFor(stateLimits)
	percent := gcPercent(0, headroom)
	debug.SetGCPercent(percent)
	afterEachGC(func() {
		live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
		metrics.Read(live)
		wanted := gcPercent(live[0].Value.Uint64(), headroom)
		if wanted < percent-minGCStep || wanted > percent+minGCStep {
			percent = wanted
			debug.SetGCPercent(percent)
		}
	})
}

// headroomFor keeps garbage below half of the smallest limit. A small limit means that memory is
// scarce.
func headroomFor(stateLimits []int64) uint64 {
	headroom := uint64(maxHeadroom)
	for _, limit := range stateLimits {
		if limit > 0 {
			headroom = min(headroom, uint64(limit/2))
		}
	}
	return max(headroom, minHeadroom)
}

// gcPercent returns the GC percentage for a heap with the given live bytes.
func gcPercent(live, headroom uint64) int {
	live = max(live, 4<<20) // Go scales this smallest heap by the percentage
	return max(int(headroom*100/live), minGCPercent)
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
