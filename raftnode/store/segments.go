package store

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/metadb"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
)

// segmentBytes is the size of a segment file. Its room is taken when it begins, so that the disk
// cannot get full before its end. With small ones a node needs little room to start, and reads
// little again when it does; beginning another costs no more than a few writes of entries.
const segmentBytes = 8 << 20

// segmentStore is a log of segment files.
type segmentStore struct {
	*wal.WAL
	disk *segmentDisk
}

// segmentOptions says how to open segment files. The zero value has the defaults.
type segmentOptions struct {
	logger hclog.Logger
	// salvage accepts a log that has lost its newest segment, so that the rest can be read.
	salvage bool
	// Tests replace the file system and the size of a segment in bytes.
	disk types.VFS
	size int
}

// openSegments opens segment files. The library describes them in a bolt file of its own.
func openSegments(folder string, options segmentOptions) (*segmentStore, error) {
	if options.logger == nil {
		options.logger = hclog.NewNullLogger()
	}
	if options.disk == nil {
		options.disk = fs.New()
	}
	if err := checkBolt(filepath.Join(folder, metadb.FileName)); err != nil {
		return nil, err
	}
	meta := &metadb.BoltMetaDB{}
	disk := newSegmentDisk(notingDisk{options.disk, meta}, options.logger)
	var log *wal.WAL
	err := soundly(folder, func() (err error) {
		if err := repairTail(folder, meta, options); err != nil {
			return err
		}
		log, err = wal.Open(folder, wal.WithLogger(options.logger),
			wal.WithSegmentSize(cmp.Or(options.size, segmentBytes)),
			wal.WithSegmentFiler(segment.NewFiler(folder, disk)), wal.WithMetaStore(meta))
		return err
	})
	if errors.Is(err, wal.ErrCorrupt) {
		err = &DamagedFileError{folder, err}
	}
	if err != nil {
		disk.close()
		return nil, errors.Join(err, meta.Close()) // which the library leaves open, and locked
	}
	return &segmentStore{log, disk}, nil
}

// Close ends the log. Files that are still to be deleted are deleted when it is opened again.
func (s *segmentStore) Close() error {
	err := s.WAL.Close()
	s.disk.close()
	return err
}

// StoreLog implements raft.LogStore.
func (s *segmentStore) StoreLog(log *raft.Log) error { return s.StoreLogs([]*raft.Log{log}) }

// StoreLogs implements raft.LogStore. The library begins the next segment after it has answered,
// and answers the next call only that the last segment is full.
func (s *segmentStore) StoreLogs(logs []*raft.Log) error {
	err := s.WAL.StoreLogs(logs)
	if failure := s.disk.failure.Load(); failure != nil && errors.Is(err, wal.ErrSealed) {
		return fmt.Errorf("cannot begin another segment of the log: %w", *failure)
	}
	return err
}

// GetLog reads an entry. raft.ErrLogNotFound says that it is not there, and a *DamagedError that
// what is there is none.
func (s *segmentStore) GetLog(index uint64, log *raft.Log) error {
	err := s.WAL.GetLog(index, log)
	// A truncation can close a segment under a reader. The next attempt sees the log without it.
	for errors.Is(err, os.ErrClosed) {
		err = s.WAL.GetLog(index, log)
	}
	if err == nil || errors.Is(err, raft.ErrLogNotFound) || errors.Is(err, wal.ErrClosed) {
		return err
	}
	return &DamagedError{index, err.Error()}
}
