package store

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// backgroundLog lets a leader write its entries in parallel with its followers. Raft sends an entry
// only after StoreLogs returns, so a commit would otherwise take two sequential writes.
//
// Raft therefore counts the leader's copy of an entry before it is durable. That is safe as long as
// no follower's response reaches Raft before await has returned, and the leader alone is not a
// quorum.
//
// One write is in progress at a time, and the entries that arrive meanwhile share the next one.
// Every other use of the stores waits for both.
type backgroundLog struct {
	raft.LogStore
	allowed atomic.Pointer[func() bool]

	mu      sync.Mutex
	current *backgroundWrite // in progress or failed; nil if all entries are durable
	next    *backgroundWrite // collects entries until current is done; may be nil
}

// maxQueuedBytes is the size of the next write from which StoreLogs blocks.
const maxQueuedBytes = 1 << 20

// backgroundWrite has entries for which StoreLogs returned before they were durable.
type backgroundWrite struct {
	logs  []*raft.Log // not empty
	bytes int
	done  chan struct{}
	err   error // set under the mutex, before done is closed
}

// await blocks until the log is durable up to index. No write follows a failed one, so its error is
// permanent.
func (l *backgroundLog) await(index uint64) error {
	w := l.writeOf(index)
	if w == nil {
		return nil
	}
	<-w.done
	return w.err
}

// writeOf returns the last unfinished or failed write with entries up to index, or nil.
func (l *backgroundLog) writeOf(index uint64) *backgroundWrite {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, w := range [...]*backgroundWrite{l.next, l.current} {
		if w != nil && w.logs[0].Index <= index {
			return w
		}
	}
	return nil
}

// flush waits until all entries are durable.
func (l *backgroundLog) flush() error { return l.await(1<<64 - 1) }

// IsMonotonic implements raft.MonotonicLogStore by asking the wrapped store.
func (l *backgroundLog) IsMonotonic() bool { return isMonotonic(l.LogStore) }

// StoreLog implements raft.LogStore.
func (l *backgroundLog) StoreLog(log *raft.Log) error { return l.StoreLogs([]*raft.Log{log}) }

// StoreLogs implements raft.LogStore. Entries that may change the quorum are never written in the
// background.
func (l *backgroundLog) StoreLogs(logs []*raft.Log) error {
	allowed := l.allowed.Load()
	if len(logs) == 0 || allowed == nil || slices.ContainsFunc(logs, changesQuorum) || !(*allowed)() {
		if err := l.flush(); err != nil {
			return err
		}
		return l.LogStore.StoreLogs(logs)
	}
	if blocker := l.enqueue(logs); blocker != nil {
		<-blocker.done
		return blocker.err
	}
	return nil
}

// enqueue adds entries to the next write. It returns the current write if that has failed, or if
// the caller must wait for it because the next one is full.
func (l *backgroundLog) enqueue(logs []*raft.Log) (blocker *backgroundWrite) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.current != nil && l.current.err != nil {
		return l.current
	}
	if l.next == nil {
		l.next = &backgroundWrite{done: make(chan struct{})}
	}
	l.next.logs = append(l.next.logs, logs...)
	for _, log := range logs {
		l.next.bytes += len(log.Data)
	}
	if l.current == nil {
		l.current, l.next = l.next, nil
		go l.write(l.current)
	} else if l.next.bytes >= maxQueuedBytes {
		return l.current
	}
	return nil
}

// write performs w and the writes that follow it.
func (l *backgroundLog) write(w *backgroundWrite) {
	for w != nil {
		w = l.finish(l.LogStore.StoreLogs(w.logs))
	}
}

// finish ends the current write, and returns the one to perform next. A failure also ends that one,
// because the log must have no gap.
func (l *backgroundLog) finish(err error) *backgroundWrite {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.current.err = err
	close(l.current.done)
	if err == nil {
		l.current, l.next = l.next, nil
		return l.current
	}
	if l.next != nil {
		l.next.err = err
		close(l.next.done)
	}
	return nil
}

func changesQuorum(log *raft.Log) bool {
	return log.Type != raft.LogCommand && log.Type != raft.LogNoop && log.Type != raft.LogBarrier
}

// GetLog implements raft.LogStore.
func (l *backgroundLog) GetLog(index uint64, log *raft.Log) error {
	if err := l.await(index); err != nil {
		return err
	}
	return l.LogStore.GetLog(index, log)
}

// FirstIndex implements raft.LogStore.
func (l *backgroundLog) FirstIndex() (uint64, error) {
	_ = l.flush() // after a failure, report what is on disk
	return l.LogStore.FirstIndex()
}

// LastIndex implements raft.LogStore.
func (l *backgroundLog) LastIndex() (uint64, error) {
	_ = l.flush() // likewise
	return l.LogStore.LastIndex()
}

// DeleteRange implements raft.LogStore.
func (l *backgroundLog) DeleteRange(first, last uint64) error {
	if err := l.flush(); err != nil {
		return err
	}
	return l.LogStore.DeleteRange(first, last)
}

// flushingStable keeps a node in its term until the entries that it wrote as leader are durable.
type flushingStable struct {
	raft.StableStore
	log *backgroundLog
}

// SetUint64 implements raft.StableStore.
func (s flushingStable) SetUint64(key []byte, value uint64) error {
	_ = s.log.flush() // an error would make Raft panic; the watchdog and AwaitEntry report it
	return s.StableStore.SetUint64(key, value)
}

func isMonotonic(log raft.LogStore) bool {
	store, ok := log.(raft.MonotonicLogStore)
	return ok && store.IsMonotonic()
}
