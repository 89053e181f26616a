package store

import (
	"fmt"
	"sync"

	"github.com/hashicorp/raft"
)

// What is kept of the log in memory: enough for followers that are a moment behind. Entries are up
// to 4 MiB large, so their bytes count too.
const (
	recentEntries = 1024
	recentBytes   = 16 << 20
)

// recentLog answers the newest entries from memory. The library's own cache counts entries alone,
// and grows to gigabytes with large ones.
type recentLog struct {
	raft.LogStore

	mu      sync.RWMutex
	first   uint64     // index of the first entry kept
	entries []raft.Log // without a gap; copies, since Raft's lie in what also holds all answers
	bytes   int        // of their data
}

// IsMonotonic implements raft.MonotonicLogStore as the store below does.
func (r *recentLog) IsMonotonic() bool { return isMonotonic(r.LogStore) }

// GetLog implements raft.LogStore.
func (r *recentLog) GetLog(index uint64, log *raft.Log) error {
	r.mu.RLock()
	if at := index - r.first; index >= r.first && at < uint64(len(r.entries)) {
		*log = r.entries[at]
		r.mu.RUnlock()
		return nil
	}
	r.mu.RUnlock()
	return r.LogStore.GetLog(index, log)
}

// StoreLog implements raft.LogStore.
func (r *recentLog) StoreLog(log *raft.Log) error { return r.StoreLogs([]*raft.Log{log}) }

// StoreLogs implements raft.LogStore.
func (r *recentLog) StoreLogs(logs []*raft.Log) error {
	if err := r.LogStore.StoreLogs(logs); err != nil {
		return fmt.Errorf("store entries of the log: %w", err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, log := range logs {
		r.keep(log)
	}
	return nil
}

// keep adds an entry, and lets go of what lay at its index and behind it, and of the oldest.
func (r *recentLog) keep(log *raft.Log) {
	if at := log.Index - r.first; log.Index < r.first || at > uint64(len(r.entries)) {
		r.forget(0)
	} else {
		r.forget(int(at))
	}
	if len(r.entries) == 0 {
		r.first = log.Index
	}
	r.entries = append(r.entries, *log)
	r.bytes += len(log.Data)
	for len(r.entries) > recentEntries || r.bytes > recentBytes {
		r.bytes -= len(r.entries[0].Data)
		r.entries[0] = raft.Log{}
		r.entries, r.first = r.entries[1:], r.first+1
	}
}

// forget drops the entries from a place on.
func (r *recentLog) forget(from int) {
	for i := range r.entries[from:] {
		r.bytes -= len(r.entries[from+i].Data)
	}
	clear(r.entries[from:])
	r.entries = r.entries[:from]
}

// DeleteRange implements raft.LogStore.
func (r *recentLog) DeleteRange(first, last uint64) error {
	r.mu.Lock()
	r.forget(0)
	r.mu.Unlock()
	return r.LogStore.DeleteRange(first, last)
}
