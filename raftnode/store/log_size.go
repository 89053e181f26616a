package store

import (
	"slices"
	"sync"

	"github.com/hashicorp/raft"
)

// Sizes are accurate to sampleBytes, and are tracked for at most the newest maxSamples samples.
const (
	sampleBytes = 1 << 20
	maxSamples  = 2048
)

// sizedLog tracks how many bytes were appended after each index. Raft only counts entries, whose
// size ranges from a few bytes to 256 KiB.
type sizedLog struct {
	raft.LogStore

	mu      sync.Mutex
	last    uint64   // index of the newest entry
	total   int64    // bytes of all entries since the log was opened
	samples []sample // one per sampleBytes or so, in log order
}

// sample is the total size of the log at an index.
type sample struct {
	index uint64
	total int64
}

// IsMonotonic implements raft.MonotonicLogStore by asking the wrapped store.
func (w *sizedLog) IsMonotonic() bool { return isMonotonic(w.LogStore) }

// StoreLog implements raft.LogStore.
func (w *sizedLog) StoreLog(log *raft.Log) error { return w.StoreLogs([]*raft.Log{log}) }

// StoreLogs implements raft.LogStore.
func (w *sizedLog) StoreLogs(logs []*raft.Log) error {
	w.record(logs)
	return w.LogStore.StoreLogs(logs)
}

func (w *sizedLog) record(logs []*raft.Log) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, log := range logs {
		if len(w.samples) == 0 {
			w.samples = append(w.samples, sample{log.Index - 1, 0})
		}
		for len(w.samples) > 1 && w.samples[len(w.samples)-1].index >= log.Index {
			w.samples = w.samples[:len(w.samples)-1] // a new leader overwrites these entries
		}
		w.last, w.total = log.Index, w.total+int64(len(log.Data))
		if w.total-w.samples[len(w.samples)-1].total >= sampleBytes {
			w.samples = append(w.samples, sample{log.Index, w.total})
		}
		if len(w.samples) > maxSamples {
			w.samples = slices.Delete(w.samples, 0, maxSamples/2)
		}
	}
}

// bytesAfter estimates the size of the entries after index. It does not count entries from before
// the log was opened.
func (w *sizedLog) bytesAfter(index uint64) int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	at, _ := slices.BinarySearchFunc(w.samples, index+1, func(m sample, i uint64) int {
		return int(int64(m.index) - int64(i))
	})
	if at == 0 {
		return w.total
	}
	return w.total - w.samples[at-1].total
}

// entriesWithin returns how many of the newest entries fit into the given number of bytes. ok is
// false if fewer bytes were appended since the log was opened.
func (w *sizedLog) entriesWithin(bytes int64) (entries uint64, ok bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	at := slices.IndexFunc(w.samples, func(m sample) bool { return w.total-m.total <= bytes })
	if at <= 0 {
		return 0, false
	}
	return w.last - w.samples[at].index, true
}
