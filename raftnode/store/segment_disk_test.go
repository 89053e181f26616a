package store

import (
	"bytes"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/types"
)

// slowToDelete is a disk whose Delete blocks until unblock is closed.
type slowToDelete struct {
	types.VFS
	once    sync.Once
	started chan struct{}
	unblock chan struct{}
}

func (d *slowToDelete) Delete(dir, name string) error {
	d.once.Do(func() { close(d.started) })
	<-d.unblock
	return d.VFS.Delete(dir, name)
}

// A compaction may delete gigabytes. Appends do not wait for that, and files that were not deleted
// before Close are deleted when the log is reopened.
func TestAppendDoesNotWaitForSegmentDeletion(t *testing.T) {
	const last = 40
	dir := t.TempDir()
	slow := &slowToDelete{VFS: fs.New(), started: make(chan struct{}), unblock: make(chan struct{})}
	log, err := openSegments(dir, segmentOptions{disk: slow})
	if err != nil {
		t.Fatal(err)
	}
	store := func(from, to uint64) {
		t.Helper()
		large := bytes.Repeat([]byte("x"), 1<<20)
		for index := from; index <= to; index++ {
			if err := log.StoreLog(&raft.Log{Index: index, Term: 1, Data: large}); err != nil {
				t.Fatal(err)
			}
		}
	}
	store(1, last)
	before := len(segmentFiles(t, dir))
	stored := make(chan struct{})
	go func() {
		defer close(stored)
		if err := log.DeleteRange(1, last-1); err != nil {
			t.Error(err)
		}
		store(last+1, last+1)
	}()
	select {
	case <-stored:
	case <-time.After(10 * time.Second):
		t.Error("an append waited for old files to be deleted")
	}
	<-slow.started
	close(slow.unblock)
	<-stored
	if err := log.Close(); err != nil {
		t.Fatal(err)
	}

	if log, err = openSegments(dir, segmentOptions{}); err != nil {
		t.Fatal(err)
	}
	for len(segmentFiles(t, dir)) > 2 {
		time.Sleep(time.Millisecond)
	}
	if err := log.Close(); err != nil || before < 4 {
		t.Errorf("closed with %v; there were %d files", err, before)
	}
}

func segmentFiles(t *testing.T, dir string) []string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, "*.wal"))
	if err != nil {
		t.Fatal(err)
	}
	return files
}
