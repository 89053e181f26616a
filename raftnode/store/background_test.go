package store

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

const slowWrite = 100 * time.Millisecond

// writingInBackground returns stores in which entry 1 is durable and entry 2 is being written.
func writingInBackground(t *testing.T, failure error) *Stores {
	disk := NewMemory()
	stores, err := disk.Open(Options{OnFatal: func(error) {}})
	must(t, err)
	must(t, stores.Log.StoreLogs(entriesFrom(1, 1)))
	stores.WriteInBackground(func() bool { return true })
	disk.SetSyncDelay(slowWrite)
	disk.SetWriteError(failure)
	start := time.Now()
	must(t, stores.Log.StoreLogs(entriesFrom(2, 2)))
	must(t, stores.Log.GetLog(2, &raft.Log{}))
	must(t, stores.AwaitEntry(1))
	if took := time.Since(start); took > 0 {
		t.Fatalf("the entry can be sent after %s", took)
	}
	synctest.Wait()
	disk.SetWriteError(nil)
	return stores
}

func TestOperationsWaitForBackgroundWrite(t *testing.T) {
	configuration := &raft.Log{Index: 3, Term: 1, Type: raft.LogConfiguration}
	large := &raft.Log{Index: 3, Term: 1, Data: make([]byte, maxQueuedBytes)}
	for _, c := range []struct {
		what   string
		do     func(*Stores) error
		writes time.Duration
	}{
		{"AwaitEntry", func(s *Stores) error { return s.AwaitEntry(2) }, 1},
		{"a command", func(s *Stores) error { return s.Log.StoreLogs(entriesFrom(3, 3)) }, 0},
		{"a full queue", func(s *Stores) error { return s.Log.StoreLog(large) }, 1},
		{"a configuration", func(s *Stores) error { return s.Log.StoreLog(configuration) }, 2},
		{"a term", func(s *Stores) error { return s.Stable.SetUint64([]byte(currentTermKey), 2) }, 2},
		{"DeleteRange", func(s *Stores) error { return s.Log.DeleteRange(2, 2) }, 2},
		{"LastIndex", func(s *Stores) error { _, err := s.Log.LastIndex(); return err }, 1},
		{"Close", (*Stores).Close, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			stores, start := writingInBackground(t, nil), time.Now()
			must(t, c.do(stores))
			if took := time.Since(start); took != c.writes*slowWrite {
				t.Errorf("%s took %s, want %s", c.what, took, c.writes*slowWrite)
			}
			must(t, stores.Close())
		})
	}
}

func TestFailedBackgroundWriteIsPermanent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		full := errors.New("the disk is full")
		stores := writingInBackground(t, full)
		for _, err := range []error{
			stores.Log.StoreLogs(entriesFrom(3, 3)), stores.AwaitEntry(2), stores.AwaitEntry(3),
		} {
			if !errors.Is(err, full) {
				t.Errorf("got %v, want the write error", err)
			}
		}
		must(t, stores.AwaitEntry(1))
	})
}

func TestQueuedEntriesShareOneBackgroundWrite(t *testing.T) {
	for awaited, writes := range map[uint64]time.Duration{1: 0, 2: 1, 3: 2, 9: 2} {
		synctest.Test(t, func(t *testing.T) {
			stores, start := writingInBackground(t, nil), time.Now()
			defer time.Sleep(2 * slowWrite) // after a failure, the writes must end before the bubble
			for index := uint64(3); index <= 9; index++ {
				must(t, stores.Log.StoreLogs(entriesFrom(index, index)))
			}
			must(t, stores.AwaitEntry(awaited))
			if took := time.Since(start); took != writes*slowWrite {
				t.Errorf("entry %d was durable after %s, want %s", awaited, took, writes*slowWrite)
			}
			if last, err := stores.Log.LastIndex(); last != 9 || err != nil {
				t.Errorf("the log ends at %d: %v", last, err)
			}
		})
	}
}

// scriptedLog blocks each write until the test sends its result.
type scriptedLog struct {
	raft.LogStore
	results chan error
}

func (l scriptedLog) StoreLogs([]*raft.Log) error { return <-l.results }

// A second write would block, which fails the test.
func TestEntriesQueuedBehindFailedWriteAreNotWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk, full := scriptedLog{results: make(chan error)}, errors.New("the disk is full")
		log, always := &backgroundLog{LogStore: disk}, func() bool { return true }
		log.allowed.Store(&always)
		must(t, log.StoreLogs(entriesFrom(2, 2)))
		must(t, log.StoreLogs(entriesFrom(3, 3)))
		disk.results <- full
		for _, err := range []error{log.await(3), log.await(2), log.StoreLogs(entriesFrom(4, 4))} {
			if !errors.Is(err, full) {
				t.Errorf("got %v, want the write error", err)
			}
		}
	})
}
