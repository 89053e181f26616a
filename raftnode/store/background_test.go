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
	for _, c := range []struct {
		what   string
		do     func(*Stores) error
		writes time.Duration
	}{
		{"AwaitEntry", func(s *Stores) error { return s.AwaitEntry(2) }, 1},
		{"a command", func(s *Stores) error { return s.Log.StoreLogs(entriesFrom(3, 3)) }, 1},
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
