package client

import (
	"cmp"
	"errors"
	"slices"
	"sync"
	"time"
)

// maxRecoveryTime is the longest that a call must run before its partition counts as recovered.
const maxRecoveryTime = 2 * time.Minute

// ErrReturnedEarly is the error in a [PartitionFailure] whose function returned nil before its
// context ended. [Pool.Run] does not call it again with that token.
var ErrReturnedEarly = errors.New("the function returned nil before its context ended")

// PartitionFailure describes a partition for which the function of [Pool.Run] is failing.
type PartitionFailure struct {
	Partition int
	Count     int       // the number of failures in a row
	Since     time.Time // when the first of them happened
	Err       error     // the latest error, or ErrReturnedEarly
}

// WorkerHealth records the failures of one [Pool.Run], for a program's health check. Pass it in
// [WorkerConfig.Health]. The zero value is ready to use, and it is safe for concurrent use.
type WorkerHealth struct {
	mu       sync.Mutex
	failures map[int]PartitionFailure
}

// Failing returns the partitions whose function has failed and not recovered, in ascending order.
// A partition has recovered when a call has run twice as long as the one that failed, but at least
// 10 s and at most 2 minutes. It also leaves the list when it leaves the worker.
func (h *WorkerHealth) Failing() []PartitionFailure {
	h.mu.Lock()
	defer h.mu.Unlock()
	var list []PartitionFailure
	for _, failure := range h.failures {
		list = append(list, failure)
	}
	slices.SortFunc(list, func(a, b PartitionFailure) int {
		return cmp.Compare(a.Partition, b.Partition)
	})
	return list
}

// keepFailing returns the number of partitions whose function has failed three times in a row.
func (h *WorkerHealth) keepFailing() (count int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, failure := range h.failures {
		if failure.Count >= 3 {
			count++
		}
	}
	return count
}

func (h *WorkerHealth) add(partition int, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.failures == nil {
		h.failures = map[int]PartitionFailure{}
	}
	failure, found := h.failures[partition]
	if !found {
		failure = PartitionFailure{Partition: partition, Since: time.Now()}
	}
	failure.Count++
	failure.Err = err
	h.failures[partition] = failure
}

func (h *WorkerHealth) remove(partition int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.failures, partition)
}

// expectRecovery removes a partition unless stop is called in time. The time depends on how long
// the failed call took, or a function that always fails after a long timeout would look healthy.
func (h *WorkerHealth) expectRecovery(partition int, failedAfter time.Duration) (stop func()) {
	removed := make(chan struct{})
	timer := time.AfterFunc(min(max(2*failedAfter, maxWorkPause), maxRecoveryTime), func() {
		h.remove(partition)
		close(removed)
	})
	return func() {
		if !timer.Stop() {
			<-removed
		}
	}
}
