package store

import (
	"slices"
	"sync"

	"github.com/hashicorp/raft"
)

// The size of the log is known to within markBytes, and for the newest maxMarks times as much.
const (
	markBytes = 1 << 20
	maxMarks  = 2048
)

// weighedLog knows how many bytes it was given behind an index. Raft only counts entries, and those
// have from a few bytes to 256 KiB.
type weighedLog struct {
	raft.LogStore

	mu    sync.Mutex
	last  uint64 // the newest entry
	total int64  // bytes of all entries since the log was opened
	marks []mark // one for about each markBytes, in their order
}

// mark is how much the log had been given when it had an entry.
type mark struct {
	index uint64
	total int64
}

// IsMonotonic implements raft.MonotonicLogStore as the store below does.
func (w *weighedLog) IsMonotonic() bool { return isMonotonic(w.LogStore) }

// StoreLog implements raft.LogStore.
func (w *weighedLog) StoreLog(log *raft.Log) error { return w.StoreLogs([]*raft.Log{log}) }

// StoreLogs implements raft.LogStore.
func (w *weighedLog) StoreLogs(logs []*raft.Log) error {
	w.weigh(logs)
	return w.LogStore.StoreLogs(logs)
}

func (w *weighedLog) weigh(logs []*raft.Log) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, log := range logs {
		if len(w.marks) == 0 {
			w.marks = append(w.marks, mark{log.Index - 1, 0})
		}
		for len(w.marks) > 1 && w.marks[len(w.marks)-1].index >= log.Index {
			w.marks = w.marks[:len(w.marks)-1] // a new leader overwrites these entries
		}
		w.last, w.total = log.Index, w.total+int64(len(log.Data))
		if w.total-w.marks[len(w.marks)-1].total >= markBytes {
			w.marks = append(w.marks, mark{log.Index, w.total})
		}
		if len(w.marks) > maxMarks {
			w.marks = slices.Delete(w.marks, 0, maxMarks/2)
		}
	}
}

// behind is about how many bytes came behind an index. Those from before the log was opened do not
// count.
func (w *weighedLog) behind(index uint64) int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	at, _ := slices.BinarySearchFunc(w.marks, index+1, func(m mark, i uint64) int {
		return int(int64(m.index) - int64(i))
	})
	if at == 0 {
		return w.total
	}
	return w.total - w.marks[at-1].total
}

// newest is how many of the newest entries have at most so many bytes together. It is not ok when
// fewer bytes came since the log was opened.
func (w *weighedLog) newest(bytes int64) (entries uint64, ok bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	at := slices.IndexFunc(w.marks, func(m mark) bool { return w.total-m.total <= bytes })
	if at <= 0 {
		return 0, false
	}
	return w.last - w.marks[at].index, true
}
