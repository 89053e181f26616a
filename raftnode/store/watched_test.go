package store

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/types"
)

// fullDisk fails to preallocate files while full is set, and leaves them empty as a real disk does.
type fullDisk struct {
	types.VFS
	full bool
}

func (d *fullDisk) Create(dir, name string, size uint64) (types.WritableFile, error) {
	if !d.full {
		return d.VFS.Create(dir, name, size)
	}
	return nil, errors.Join(os.WriteFile(filepath.Join(dir, name), nil, 0o600), syscall.ENOSPC)
}

// Deleting the end of the log, or all of it, needs a new segment.
func TestFailedTruncationIsFatalAndLosesNoAcknowledgedEntry(t *testing.T) {
	for name, first := range map[string]uint64{"suffix": 8, "whole log": 1} {
		t.Run(name, func(t *testing.T) {
			dir, disk := t.TempDir(), &fullDisk{VFS: fs.New()}
			segments, err := openSegments(dir, segmentOptions{disk: disk})
			if err != nil {
				t.Fatal(err)
			}
			fatal := make(chan error, 1)
			log := &watchedLog{LogStore: segments, watchdog: newWatchdog(func(e error) { fatal <- e })}
			if err := log.StoreLogs(entriesFrom(1, 10)); err != nil {
				t.Fatal(err)
			}
			disk.full = true
			if err := log.DeleteRange(first, 10); !errors.Is(err, syscall.ENOSPC) {
				t.Fatalf("DeleteRange = %v, want ENOSPC", err)
			}
			disk.full = false
			if log.StoreLog(&raft.Log{Index: 11, Term: 1}) == nil {
				t.Error("an entry was acknowledged in a segment that the metadata no longer lists")
			}
			select {
			case err := <-fatal:
				if !strings.Contains(err.Error(), "deleting log entries failed") {
					t.Errorf("OnFatal got %q", err)
				}
			case <-time.After(10 * time.Second):
				t.Error("OnFatal was not called")
			}
			if err := segments.Close(); err != nil {
				t.Fatal(err)
			}

			if segments, err = openSegments(dir, segmentOptions{}); err != nil {
				t.Fatal(err)
			}
			if last, err := segments.LastIndex(); err != nil || last != first-1 {
				t.Errorf("after a restart, LastIndex = %d, %v; want %d", last, err, first-1)
			}
			err = errors.Join(segments.StoreLog(&raft.Log{Index: first, Term: 2}), segments.Close())
			if err != nil {
				t.Errorf("after a restart: %v", err)
			}
		})
	}
}

func TestFailedSnapshotIsFatalOnlyBeyondTheLog(t *testing.T) {
	for index, wantFatal := range map[uint64]bool{10: false, 11: true} {
		synctest.Test(t, func(t *testing.T) {
			disk, fatal := NewMemory(), make(chan error, 1)
			stores, err := disk.Open(Options{OnFatal: func(err error) { fatal <- err }})
			if err != nil {
				t.Fatal(err)
			}
			if err := stores.Log.StoreLogs(entriesFrom(1, 10)); err != nil {
				t.Fatal(err)
			}
			disk.SetWriteError(syscall.ENOSPC)
			sink, err := stores.Snapshots.Create(1, index, 1, raft.Configuration{}, 1, nil)
			if err != nil {
				t.Fatal(err)
			}
			_, err = io.WriteString(sink, "state")
			if err = errors.Join(err, sink.Close()); !errors.Is(err, syscall.ENOSPC) {
				t.Errorf("snapshot at %d: error = %v, want ENOSPC", index, err)
			}
			synctest.Wait()
			if got := len(fatal) == 1; got != wantFatal {
				t.Errorf("snapshot at %d: OnFatal called = %v, want %v", index, got, wantFatal)
			}
		})
	}
}
