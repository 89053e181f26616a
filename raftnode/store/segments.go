package store

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/metadb"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
)

// segmentBytes is the size of a segment file. It is preallocated, so a full disk cannot fail a
// write in the middle of a segment, except on a copy-on-write file system. Small segments let a
// node start with little free space and little to reread, and starting a new one costs only as much
// as a few appends.
const segmentBytes = 8 << 20

// segmentStore is a log of segment files.
type segmentStore struct {
	*wal.WAL
	disk *segmentDisk
	meta *watchedMeta
	dir  string
}

// checkedFiler names the segment that the library finds missing or corrupt when it opens the log.
type checkedFiler struct {
	*segment.Filer
	dir string
}

// Open implements types.SegmentFiler.
func (f checkedFiler) Open(info types.SegmentInfo) (types.SegmentReader, error) {
	reader, err := f.Filer.Open(info)
	return reader, damagedUnlessDenied(filepath.Join(f.dir, segment.FileName(info)), err)
}

// RecoverTail implements types.SegmentFiler.
func (f checkedFiler) RecoverTail(info types.SegmentInfo) (types.SegmentWriter, error) {
	writer, err := f.Filer.RecoverTail(info)
	if errors.Is(err, os.ErrNotExist) {
		return nil, err // repairTail has found that it had no entries, so the library may create it
	}
	return writer, damagedUnlessDenied(filepath.Join(f.dir, segment.FileName(info)), err)
}

// watchedMeta reports the steps of a segment rotation to the watchdog. The first write to a new
// segment waits for three steps of two syncs each: CommitState, the file with its directory, and
// SetStable.
type watchedMeta struct {
	types.MetaStore
	watchdog atomic.Pointer[watchdog]
}

func (m *watchedMeta) progress() {
	if w := m.watchdog.Load(); w != nil {
		w.progress()
	}
}

// CommitState implements types.MetaStore.
func (m *watchedMeta) CommitState(state types.PersistentState) error {
	defer m.progress()
	return m.MetaStore.CommitState(state)
}

// SetStable implements types.MetaStore.
func (m *watchedMeta) SetStable(key, value []byte) error {
	m.progress()
	return m.MetaStore.SetStable(key, value)
}

// segmentOptions configure openSegments. The zero value selects the defaults.
type segmentOptions struct {
	logger hclog.Logger
	// salvage accepts a log that has lost its newest segment, so that the rest can be read.
	salvage bool
	// readOnly says that disk keeps its changes in memory.
	readOnly bool
	// Tests replace the file system and the size of a segment in bytes.
	disk types.VFS
	size int
}

// openSegments opens the segment files. The library keeps their metadata in its own bolt file.
func openSegments(dir string, options segmentOptions) (*segmentStore, error) {
	if options.logger == nil {
		options.logger = hclog.NewNullLogger()
	}
	if options.disk == nil {
		options.disk = segmentFS()
	}
	metaPath := filepath.Join(dir, metadb.FileName)
	err := checkBolt(metaPath)
	if err == nil {
		err = checkMetaPages(metaPath)
	}
	if err != nil {
		return nil, err
	}
	stored, err := openSegmentMeta(dir)
	if err != nil {
		return nil, err
	}
	return openSegmentsWith(dir, stored, options)
}

// openSegmentsWith opens the segment files that stored lists. On error it closes stored.
func openSegmentsWith(
	dir string, stored types.MetaStore, options segmentOptions,
) (*segmentStore, error) {
	meta := &watchedMeta{MetaStore: stored}
	disk := newSegmentDisk(notingDisk{options.disk, meta}, options.logger)
	var log *wal.WAL
	err := soundly(dir, func() (err error) {
		if err := repairTail(dir, meta, options); err != nil {
			return err
		}
		log, err = wal.Open(dir, wal.WithLogger(options.logger),
			wal.WithSegmentSize(cmp.Or(options.size, segmentBytes)),
			wal.WithSegmentFiler(checkedFiler{segment.NewFiler(dir, disk), dir}),
			wal.WithMetaStore(meta))
		return err
	})
	if err != nil {
		disk.close()
		return nil, errors.Join(err, meta.Close()) // the library leaves meta open and locked
	}
	return &segmentStore{log, disk, meta, dir}, nil
}

// Close closes the log. Files that are still queued for deletion are deleted when it is reopened.
func (s *segmentStore) Close() error {
	err := s.WAL.Close()
	s.disk.close()
	return err
}

// StoreLog implements raft.LogStore.
func (s *segmentStore) StoreLog(log *raft.Log) error { return s.StoreLogs([]*raft.Log{log}) }

// StoreLogs implements raft.LogStore. The library creates the next segment asynchronously. If that
// fails, the next call reports only that the last segment is sealed, so this adds the real cause.
func (s *segmentStore) StoreLogs(logs []*raft.Log) error {
	err := s.WAL.StoreLogs(logs)
	if failure := s.disk.failure.Load(); failure != nil && errors.Is(err, wal.ErrSealed) {
		return fmt.Errorf("cannot start a new segment of the log: %w", *failure)
	}
	return err
}

// GetLog reads an entry. It returns raft.ErrLogNotFound if the entry does not exist, and a
// *DamagedError if it is corrupt.
func (s *segmentStore) GetLog(index uint64, log *raft.Log) (err error) {
	defer func() { // the library's decoder trusts the lengths in an entry
		if cause := recover(); cause != nil {
			err = damagedEntry(s, index, fmt.Sprint(cause))
		}
	}()
	// The library still returns deleted entries for as long as their segment is the newest.
	if first, err := s.FirstIndex(); err == nil && index < first {
		return raft.ErrLogNotFound
	}
	err = s.WAL.GetLog(index, log)
	// A truncation can close a segment under a reader. The next attempt sees the log without it.
	for errors.Is(err, os.ErrClosed) {
		err = s.WAL.GetLog(index, log)
	}
	if err == nil || errors.Is(err, raft.ErrLogNotFound) || errors.Is(err, wal.ErrClosed) {
		return err
	}
	return damagedEntry(s, index, err.Error())
}

// GetUint64 reads a number from the log's metadata. It returns 0 for a key that does not exist.
func (s *segmentStore) GetUint64(key []byte) (uint64, error) {
	value, err := s.WAL.GetUint64(key)
	return value, damagedUnlessDenied(filepath.Join(s.dir, metadb.FileName), err)
}

// fileOf returns the segment that has an entry, or that should have it.
func (s *segmentStore) fileOf(index uint64) string {
	path := s.dir
	state, _ := s.meta.Load(s.dir) // without the list, the directory is the best answer
	for i, info := range state.Segments {
		if i == 0 || info.BaseIndex <= index {
			path = filepath.Join(s.dir, segment.FileName(info))
		}
	}
	return path
}
