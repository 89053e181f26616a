package store

import (
	"slices"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// backgroundLog lets a leader write its entries while its followers do. Raft sends an entry only
// when StoreLogs has returned, so a commit would take two writes, one after the other.
//
// Raft then counts the leader as having an entry too early. That does no harm while no answer of a
// follower reaches Raft before await has returned, and the leader is no majority by itself.
//
// One write is under way at a time, and every other use of the stores waits for it.
type backgroundLog struct {
	raft.LogStore
	allowed atomic.Pointer[func() bool]
	last    atomic.Pointer[backgroundWrite]
}

// backgroundWrite is one StoreLogs that has returned before the disk had its entries.
type backgroundWrite struct {
	first uint64 // index; the disk has all entries before it
	done  chan struct{}
	err   error // set before done is closed
}

// await returns when the disk has the log up to an index. A failed write is the last one, so its
// error stays.
func (l *backgroundLog) await(index uint64) error {
	w := l.last.Load()
	if w == nil || index < w.first {
		return nil
	}
	<-w.done
	return w.err
}

// settle waits for the write under way.
func (l *backgroundLog) settle() error { return l.await(1<<64 - 1) }

// IsMonotonic implements raft.MonotonicLogStore as the store below does.
func (l *backgroundLog) IsMonotonic() bool { return isMonotonic(l.LogStore) }

// StoreLog implements raft.LogStore.
func (l *backgroundLog) StoreLog(log *raft.Log) error { return l.StoreLogs([]*raft.Log{log}) }

// StoreLogs implements raft.LogStore. Only commands are written in the background: another entry
// may change who the majority is.
func (l *backgroundLog) StoreLogs(logs []*raft.Log) error {
	if err := l.settle(); err != nil {
		return err
	}
	other := func(log *raft.Log) bool { return log.Type != raft.LogCommand }
	allowed := l.allowed.Load()
	if len(logs) == 0 || allowed == nil || slices.ContainsFunc(logs, other) || !(*allowed)() {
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

// GetLog implements raft.LogStore.
func (l *backgroundLog) GetLog(index uint64, log *raft.Log) error {
	if err := l.await(index); err != nil {
		return err
	}
	return l.LogStore.GetLog(index, log)
}

// FirstIndex implements raft.LogStore.
func (l *backgroundLog) FirstIndex() (uint64, error) {
	_ = l.settle() // after a failure, the disk tells what it has
	return l.LogStore.FirstIndex()
}

// LastIndex implements raft.LogStore.
func (l *backgroundLog) LastIndex() (uint64, error) {
	_ = l.settle() // likewise
	return l.LogStore.LastIndex()
}

// DeleteRange implements raft.LogStore.
func (l *backgroundLog) DeleteRange(first, last uint64) error {
	if err := l.settle(); err != nil {
		return err
	}
	return l.LogStore.DeleteRange(first, last)
}

// settledStable keeps a node in its term until the entries that it wrote as leader are on its disk.
type settledStable struct {
	raft.StableStore
	log *backgroundLog
}

// SetUint64 implements raft.StableStore.
func (s settledStable) SetUint64(key []byte, value uint64) error {
	_ = s.log.settle() // Raft would panic; the watchdog ends the node, and AwaitEntry refuses
	return s.StableStore.SetUint64(key, value)
}

func isMonotonic(log raft.LogStore) bool {
	store, ok := log.(raft.MonotonicLogStore)
	return ok && store.IsMonotonic()
}
