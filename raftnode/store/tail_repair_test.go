package store

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/types"
)

const smallSegment = 4096

// hookedDisk is the real file system, with hooks on the segment files that are open for writing.
type hookedDisk struct {
	types.VFS
	beforeRead func()
	afterWrite func(data []byte)
	afterSync  func()
}

func newHookedDisk() *hookedDisk {
	return &hookedDisk{segmentFS(), func() {}, func([]byte) {}, func() {}}
}

func (d *hookedDisk) Create(dir, name string, size uint64) (types.WritableFile, error) {
	file, err := d.VFS.Create(dir, name, size)
	return hookedFile{file, d}, err
}

func (d *hookedDisk) OpenWriter(dir, name string) (types.WritableFile, error) {
	file, err := d.VFS.OpenWriter(dir, name)
	return hookedFile{file, d}, err
}

type hookedFile struct {
	types.WritableFile
	disk *hookedDisk
}

func (f hookedFile) ReadAt(data []byte, offset int64) (int, error) {
	f.disk.beforeRead()
	return f.WritableFile.ReadAt(data, offset)
}

func (f hookedFile) WriteAt(data []byte, offset int64) (int, error) {
	defer f.disk.afterWrite(data)
	return f.WritableFile.WriteAt(data, offset)
}

func (f hookedFile) Sync() error {
	defer f.disk.afterSync()
	return f.WritableFile.Sync()
}

func openSmall(t *testing.T, dir string, disk types.VFS) *segmentStore {
	t.Helper()
	log, err := openSegments(dir, segmentOptions{disk: disk, size: smallSegment})
	must(t, err)
	t.Cleanup(func() { _ = log.WAL.Close() })
	return log
}

// wantEntries checks that the log ends at last, is readable and accepts another entry.
func wantEntries(t *testing.T, log *segmentStore, last uint64) {
	t.Helper()
	if got, err := log.LastIndex(); got != last || err != nil {
		t.Fatalf("LastIndex() = %d, %v; want %d", got, err, last)
	}
	must(t, log.StoreLogs(entriesFrom(last+1, last+1)))
	for index := uint64(1); index <= last+1; index++ {
		var entry raft.Log
		if err := log.GetLog(index, &entry); err != nil || entry.Index != index {
			t.Fatalf("GetLog(%d) = entry %d, %v", index, entry.Index, err)
		}
	}
}

// The library alone creates the directories, so they look as builds without the repair left them.
func TestOpenFinishesInterruptedRotation(t *testing.T) {
	fill := func(log *wal.WAL) error {
		return log.StoreLog(&raft.Log{Index: 4, Term: 1, Data: bytes.Repeat([]byte("x"), smallSegment)})
	}
	for name, test := range map[string]struct {
		seal func(*wal.WAL) error
		torn bool
		last uint64
	}{
		"full segment": {seal: fill, last: 4},
		"torn seal":    {seal: fill, torn: true, last: 3},
		"truncation":   {seal: func(log *wal.WAL) error { return log.DeleteRange(3, 3) }, last: 3},
	} {
		t.Run(name, func(t *testing.T) {
			dir, image := t.TempDir(), t.TempDir()
			log, err := wal.Open(dir, wal.WithSegmentSize(smallSegment))
			must(t, err)
			must(t, log.StoreLogs(entriesFrom(1, 3)))
			must(t, os.CopyFS(image, os.DirFS(dir)))
			must(t, errors.Join(test.seal(log), log.Close()))
			sealed, err := os.ReadFile(segmentFiles(t, dir)[0])
			must(t, err)
			if test.torn {
				clear(sealed[1024:1536])
			}
			must(t, os.WriteFile(segmentFiles(t, image)[0], sealed, 0o600))

			log, err = wal.Open(image)
			must(t, err)
			if err := log.StoreLogs(entriesFrom(test.last+1, test.last+1)); !errors.Is(err, wal.ErrSealed) {
				t.Fatalf("raft-wal alone returns %v; the repair may have become unnecessary", err)
			}
			must(t, log.Close())
			wantEntries(t, openSmall(t, image, nil), test.last)
		})
	}
}

func TestCloseRightAfterFullSegment(t *testing.T) {
	dir := t.TempDir()
	for index := uint64(1); index <= 5; index++ {
		log := openSmall(t, dir, nil)
		must(t, log.StoreLog(&raft.Log{Index: index, Term: 1, Data: make([]byte, smallSegment)}))
		must(t, log.Close())
	}
	wantEntries(t, openSmall(t, dir, nil), 5)
}

// After a failed fsync the page cache holds data that a later fsync does not write.
func TestOpenRewritesAndSyncsLastWrite(t *testing.T) {
	dir, disk := t.TempDir(), newHookedDisk()
	var calls []string
	disk.afterWrite = func(data []byte) { calls = append(calls, string(data)) }
	disk.afterSync = func() { calls = append(calls, "sync") }
	log := openSmall(t, dir, disk)
	must(t, log.StoreLogs(entriesFrom(1, 3)))
	calls = nil
	must(t, log.StoreLogs(entriesFrom(4, 5)))
	must(t, log.Close())
	want := calls
	calls = nil
	openSmall(t, dir, disk)
	if len(want) != 2 || !slices.Equal(calls, want) {
		t.Errorf("open did %q, want %q", calls, want)
	}
}

func TestLostNewestSegmentIsRefused(t *testing.T) {
	for name, lose := range map[string]func(string) error{
		"deleted":   os.Remove,
		"truncated": func(path string) error { return os.Truncate(path, 0) },
	} {
		t.Run(name, func(t *testing.T) {
			options := Options{Dir: t.TempDir(), OnFatal: unexpected(t), segmentBytes: smallSegment}
			stores, err := Open(options)
			must(t, err)
			must(t, stores.Log.StoreLog(&raft.Log{Index: 1, Term: 1, Data: make([]byte, smallSegment)}))
			must(t, errors.Join(stores.Log.StoreLogs(entriesFrom(2, 3)), stores.Close()))
			newest := slices.Max(segmentFiles(t, filepath.Join(options.Dir, walDir)))
			must(t, lose(newest))
			for range 2 {
				_, err = Open(options)
				if lost, ok := errors.AsType[*ForgottenError](err); !ok || lost.Part != newest {
					t.Fatalf("Open() = %v, want a ForgottenError for %s", err, newest)
				}
			}
			reader, err := OpenReadOnly(options.Dir)
			must(t, err)
			if _, last, err := reader.Bounds(); last != 1 || err != nil {
				t.Errorf("the remaining log ends at %d, %v; want 1", last, err)
			}
			must(t, reader.Close())
		})
	}
}

func TestReadDuringCompactionIsNotDamage(t *testing.T) {
	disk := newHookedDisk()
	log := openSmall(t, t.TempDir(), disk)
	must(t, log.StoreLogs(entriesFrom(1, 3)))
	disk.beforeRead = func() {
		disk.beforeRead = func() {}
		// The reader holds the state before the first change, which protects no file from the second.
		must(t, log.DeleteRange(1, 1))
		must(t, log.DeleteRange(2, 3))
	}
	if err := log.GetLog(2, &raft.Log{}); !errors.Is(err, raft.ErrLogNotFound) {
		t.Errorf("GetLog() = %v, want %v", err, raft.ErrLogNotFound)
	}
	must(t, log.Close())
}
