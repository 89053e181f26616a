package store

import (
	"slices"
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
// At most one write is in progress, and every other use of the stores waits for it.
type backgroundLog struct {
	raft.LogStore
	allowed atomic.Pointer[func() bool]
	last    atomic.Pointer[backgroundWrite]
}

// backgroundWrite is a StoreLogs call that returned before its entries were durable.
type backgroundWrite struct {
	first uint64 // index of the first entry; all earlier entries are durable
	done  chan struct{}
	err   error // set before done is closed
}

// await blocks until the log is durable up to index. No write follows a failed one, so its error is
// permanent.
func (l *backgroundLog) await(index uint64) error {
	w := l.last.Load()
	if w == nil || index < w.first {
		return nil
	}
	<-w.done
	return w.err
}

// flush waits for the write in progress.
func (l *backgroundLog) flush() error { return l.await(1<<64 - 1) }

// IsMonotonic implements raft.MonotonicLogStore by asking the wrapped store.
func (l *backgroundLog) IsMonotonic() bool { return isMonotonic(l.LogStore) }

// StoreLog implements raft.LogStore.
func (l *backgroundLog) StoreLog(log *raft.Log) error { return l.StoreLogs([]*raft.Log{log}) }

// StoreLogs implements raft.LogStore. Entries that may change the quorum are never written in the
// background.
func (l *backgroundLog) StoreLogs(logs []*raft.Log) error {
	if err := l.flush(); err != nil {
		return err
	}
	allowed := l.allowed.Load()
	if len(logs) == 0 || allowed == nil || slices.ContainsFunc(logs, changesQuorum) || !(*allowed)() {
		return l.LogStore.StoreLogs(logs)
	}
	w := &backgroundWrite{first: logs[0].Index, done: make(chan struct{})}
	l.last.Store(w)
	go func() {
		defer close(w.done)
		w.err = l.LogStore.StoreLogs(logs)
	}()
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
