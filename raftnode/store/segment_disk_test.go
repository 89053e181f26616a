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

// slowToDelete is a disk that deletes nothing before it may.
type slowToDelete struct {
	types.VFS
	asked sync.Once
	begun chan struct{}
	may   chan struct{}
}

func (d *slowToDelete) Delete(dir, name string) error {
	d.asked.Do(func() { close(d.begun) })
	<-d.may
	return d.VFS.Delete(dir, name)
}

// A compaction deletes what may be gigabytes. Entries that come meanwhile do not wait for that, and
// what was not deleted in time goes when the log is opened again.
func TestEntriesDoNotWaitForFilesToBeDeleted(t *testing.T) {
	const last = 40
	folder := t.TempDir()
	slow := &slowToDelete{VFS: fs.New(), begun: make(chan struct{}), may: make(chan struct{})}
	log, err := openSegments(folder, segmentOptions{disk: slow})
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
	before := len(segmentFiles(t, folder))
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
		t.Error("an entry waits for old files to be deleted")
	}
	<-slow.begun
	close(slow.may)
	<-stored
	if err := log.Close(); err != nil {
		t.Fatal(err)
	}

	if log, err = openSegments(folder, segmentOptions{}); err != nil {
		t.Fatal(err)
	}
	for len(segmentFiles(t, folder)) > 2 {
		time.Sleep(time.Millisecond)
	}
	if err := log.Close(); err != nil || before < 4 {
		t.Errorf("closed with %v; there were %d files", err, before)
	}
}

func segmentFiles(t *testing.T, folder string) []string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(folder, "*.wal"))
	if err != nil {
		t.Fatal(err)
	}
	return files
}
