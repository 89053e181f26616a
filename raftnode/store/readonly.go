package store

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/fs"
)

// snapshotDir is where the library keeps snapshots below the directory it is given.
const snapshotDir = "snapshots"

// Reader looks at the stores of a stopped node, or at a copy, and changes nothing.
type Reader struct {
	dir     string
	log     *sealedLog
	parts   []part
	stable  *boltStore
	closers []io.Closer
}

// Vote is what a node keeps about elections.
type Vote struct {
	CurrentTerm uint64
	// VotedTerm and VotedFor are the last vote given; VotedFor has the form id@host:port.
	VotedTerm uint64
	VotedFor  string
}

// OpenReadOnly opens the stores in a directory that no process uses.
func OpenReadOnly(dir string) (*Reader, error) { return openReader(dir, true) }

// openReader is OpenReadOnly. With salvage it accepts a log that has lost its newest segment.
func openReader(dir string, salvage bool) (*Reader, error) {
	if info, err := os.Stat(dir); err != nil || !info.IsDir() {
		return nil, fmt.Errorf("there is no store directory %s", dir)
	}
	r := &Reader{dir: dir, log: &sealedLog{fatal: func(error) {}}}
	var err error
	if _, missing := os.Stat(filepath.Join(dir, walDir)); missing == nil {
		err = r.openSegments(salvage)
	} else {
		err = r.openDatabase(boltFile)
		r.log.LogStore = r.stable
	}
	if err != nil {
		return nil, errors.Join(err, r.Close())
	}
	r.parts = partsOf(dir, r.log.LogStore, r.stable)
	return r, nil
}

// openDatabase opens the bolt file that holds term and vote.
func (r *Reader) openDatabase(name string) error {
	path := filepath.Join(r.dir, name)
	if _, err := os.Stat(path); err != nil {
		return fmt.Errorf("%s contains no Raft log: %w", r.dir, err)
	}
	stable, err := openBolt(path, true)
	if err != nil {
		return err
	}
	r.stable = stable
	r.closers = append(r.closers, stable)
	return nil
}

// openSegments opens the segment files with the checks and repairs of a start, but keeps the
// repairs in memory.
func (r *Reader) openSegments(salvage bool) error {
	if err := r.openDatabase(stableFile); err != nil {
		return err
	}
	dir := filepath.Join(r.dir, walDir)
	meta, err := readSegmentMeta(dir)
	if err != nil {
		return err
	}
	log, err := openSegmentsWith(dir, &overlayMeta{MetaStore: meta}, segmentOptions{
		logger: hclog.NewNullLogger(), disk: overlayDisk{fs.New(), map[string]*overlayFile{}},
		salvage: salvage, readOnly: true,
	})
	if err != nil {
		return fmt.Errorf("cannot open the log in %s: %w", dir, err)
	}
	r.log.LogStore = log
	r.closers = append(r.closers, log)
	return nil
}

// Bounds gives the first and last index of the log, 0 and 0 when it is empty.
func (r *Reader) Bounds() (first, last uint64, err error) {
	if first, err = r.log.FirstIndex(); err != nil {
		return 0, 0, err
	}
	last, err = r.log.LastIndex()
	return first, last, err
}

// Entry reads one entry. raft.ErrLogNotFound says that it is not there.
func (r *Reader) Entry(index uint64) (*raft.Log, error) {
	entry := &raft.Log{}
	if err := r.log.GetLog(index, entry); err != nil {
		return nil, err
	}
	return entry, nil
}

// Vote reads term and vote.
func (r *Reader) Vote() (Vote, error) {
	term, err := termIn(r.stable)
	if err != nil {
		return Vote{}, err
	}
	votedTerm, candidate, err := readVote(r.stable)
	if err != nil && err.Error() != notFoundSentence {
		return Vote{}, err
	}
	return Vote{CurrentTerm: term, VotedTerm: votedTerm, VotedFor: string(candidate)}, nil
}

// Snapshots lists the complete snapshots, newest first. It leaves out one with damaged metadata,
// and fails if the log and the others cannot replace it.
func (r *Reader) Snapshots() (metas []raft.SnapshotMeta, err error) {
	list, err := listSnapshots(r.dir)
	if err == nil {
		err = neededDamage(list, r.log)
	}
	if err != nil {
		return nil, err
	}
	for _, snapshot := range list {
		if snapshot.damage == nil {
			metas = append(metas, snapshot.meta)
		}
	}
	return metas, nil
}

// OpenSnapshot opens the state of one snapshot after checking its checksum.
func (r *Reader) OpenSnapshot(id string) (raft.SnapshotMeta, io.ReadCloser, error) {
	if id != filepath.Base(id) {
		return raft.SnapshotMeta{}, nil, fmt.Errorf("%q is not the id of a snapshot", id)
	}
	meta, state, err := openSnapshot(filepath.Join(r.dir, snapshotDir, id))
	if err != nil {
		return raft.SnapshotMeta{}, nil, err
	}
	return *meta, state, nil
}

// Close ends the reading.
func (r *Reader) Close() error { return closeAll(r.closers) }
