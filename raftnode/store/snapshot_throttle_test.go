package store

import (
	"bytes"
	"io"
	"testing"

	"github.com/hashicorp/raft"
)

// A snapshot that is synced in parts is complete, and can be closed and canceled like any other.
func TestLargeSnapshotIsSyncedInParts(t *testing.T) {
	stores, err := Open(Options{Dir: t.TempDir(), Kind: WAL, OnFatal: unexpected(t)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := stores.Close(); err != nil {
			t.Error(err)
		}
	})
	create := func(index uint64) raft.SnapshotSink {
		t.Helper()
		sink, err := stores.Snapshots.Create(1, index, 1, raft.Configuration{}, 1, nil)
		if err != nil {
			t.Fatal(err)
		}
		return sink
	}
	part := bytes.Repeat([]byte("0123456789abcdef"), 64<<10)
	write := func(sink raft.SnapshotSink, parts int) {
		t.Helper()
		for range parts {
			if n, err := sink.Write(part); n != len(part) || err != nil {
				t.Fatalf("%d of %d bytes were written: %v", n, len(part), err)
			}
		}
	}
	const parts = 3*snapshotSyncBytes/(1<<20) + 1
	kept := create(7)
	write(kept, parts)
	for range 2 {
		if err := kept.Close(); err != nil {
			t.Fatal(err)
		}
	}
	canceled := create(8)
	write(canceled, parts)
	if err := canceled.Cancel(); err != nil {
		t.Fatal(err)
	}

	list, err := stores.Snapshots.List()
	if err != nil || len(list) != 1 || list[0].Index != 7 {
		t.Fatalf("the snapshots are %v, %v", list, err)
	}
	_, state, err := stores.Snapshots.Open(list[0].ID)
	if err != nil {
		t.Fatal(err)
	}
	defer state.Close()
	read, err := io.ReadAll(state)
	if err != nil || !bytes.Equal(read, bytes.Repeat(part, parts)) {
		t.Errorf("the %d bytes that were read differ from those written: %v", len(read), err)
	}
}
