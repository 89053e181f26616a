package store

import (
	"runtime"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"pgregory.net/rapid"
)

func TestLogCacheIsLimitedByBytes(t *testing.T) {
	log := &recentLog{LogStore: raft.NewInmemStore()}
	for index := range uint64(400) {
		if err := log.StoreLog(&raft.Log{Index: index + 1, Data: make([]byte, 250<<10)}); err != nil {
			t.Fatal(err)
		}
	}
	if log.bytes > recentBytes || len(log.entries)*250<<10 != log.bytes || len(log.entries) != 16 {
		t.Errorf("%d entries are cached and counted as %d bytes", len(log.entries), log.bytes)
	}
	if err := log.StoreLog(&raft.Log{Index: 401, Data: make([]byte, recentBytes+1)}); err != nil {
		t.Fatal(err)
	}
	if log.first != 401 || len(log.entries) != 1 {
		t.Errorf("after a large entry, %d are cached from index %d on", len(log.entries), log.first)
	}
}

// The leader's entries are embedded in futures, which also hold the replies to all their commands.
func TestLogCacheDoesNotRetainFutures(t *testing.T) {
	type future struct {
		entry raft.Log
		_     [1 << 10]byte // the replies
	}
	log := &recentLog{LogStore: &sealedLog{LogStore: raft.NewInmemStore()}}
	defer runtime.KeepAlive(log)
	freed := make(chan struct{})
	func() {
		f := &future{entry: raft.Log{Index: 1, Data: []byte("data")}}
		runtime.AddCleanup(f, func(freed chan struct{}) { close(freed) }, freed)
		if err := log.StoreLog(&f.entry); err != nil {
			t.Fatal(err)
		}
	}()
	for deadline := time.Now().Add(10 * time.Second); ; time.Sleep(time.Millisecond) {
		runtime.GC()
		select {
		case <-freed:
			return
		default:
		}
		if time.Now().After(deadline) {
			t.Fatal("the future is still in memory")
		}
	}
}

// After any sequence of writes, overwrites and deletions, the cache agrees with the wrapped store.
func TestLogCacheMatchesStore(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		inner := raft.NewInmemStore()
		log := &recentLog{LogStore: inner}
		last := uint64(0)
		for step := range rapid.IntRange(1, 40).Draw(t, "steps") {
			cut := rapid.Uint64Range(1, last+1).Draw(t, "from")
			if rapid.IntRange(0, 4).Draw(t, "delete") == 0 && cut <= last {
				if err := log.DeleteRange(cut, last); err != nil {
					t.Fatal(err)
				}
				last = cut - 1
			}
			var logs []*raft.Log
			for range rapid.IntRange(1, 500).Draw(t, "entries") {
				last++
				logs = append(logs, &raft.Log{Index: last, Term: uint64(step), Data: make([]byte, 8)})
			}
			if err := log.StoreLogs(logs); err != nil {
				t.Fatal(err)
			}
			for index := uint64(1); index <= last+1; index += 1 + last/50 {
				var got, want raft.Log
				if gotErr, wantErr := log.GetLog(index, &got), inner.GetLog(index, &want); gotErr != wantErr ||
					got.Term != want.Term ||
					got.Index != want.Index {
					t.Fatalf("entry %d of %d: got %+v, %v; want %+v, %v",
						index, last, got, gotErr, want, wantErr)
				}
			}
			if len(log.entries) > recentEntries {
				t.Fatalf("%d entries are cached", len(log.entries))
			}
		}
	})
}
