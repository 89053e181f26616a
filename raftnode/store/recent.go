package store

import (
	"fmt"
	"sync"

	"github.com/hashicorp/raft"
)

// Limits of the in-memory cache, which is sized for followers that lag slightly. Lock traffic
// reaches the number of entries first. The newest entry is cached whatever its size, because every
// follower needs it next.
const (
	recentEntries = 1024
	recentBytes   = 4 << 20
)

// recentLog caches the newest entries in memory. The library's own cache limits only the number of
// entries, and grows to gigabytes if they are large.
type recentLog struct {
	raft.LogStore

	mu      sync.RWMutex
	first   uint64     // index of entries[0]
	entries []raft.Log // contiguous; copied, because Raft's are embedded in futures with all replies
	bytes   int        // total size of their data
}

// IsMonotonic implements raft.MonotonicLogStore by asking the wrapped store.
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
		r.add(log)
	}
	return nil
}

// add caches an entry. It drops the entries at and after its index, and evicts the oldest ones.
func (r *recentLog) add(log *raft.Log) {
	if at := log.Index - r.first; log.Index < r.first || at > uint64(len(r.entries)) {
		r.truncate(0)
	} else {
		r.truncate(int(at))
	}
	if len(r.entries) == 0 {
		r.first = log.Index
	}
	r.entries = append(r.entries, *log)
	r.bytes += len(log.Data)
	for len(r.entries) > recentEntries || r.bytes > recentBytes && len(r.entries) > 1 {
		r.bytes -= len(r.entries[0].Data)
		r.entries[0] = raft.Log{}
		r.entries, r.first = r.entries[1:], r.first+1
	}
}

// truncate drops the cached entries from position from onwards.
func (r *recentLog) truncate(from int) {
	for i := range r.entries[from:] {
		r.bytes -= len(r.entries[from+i].Data)
	}
	clear(r.entries[from:])
	r.entries = r.entries[:from]
}

// DeleteRange implements raft.LogStore.
func (r *recentLog) DeleteRange(first, last uint64) error {
	r.mu.Lock()
	r.truncate(0)
	r.mu.Unlock()
	return r.LogStore.DeleteRange(first, last)
}
