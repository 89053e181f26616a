package store

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"
)

// Salvage reads what is intact in the stores of a stopped node, however damaged the rest is. It
// changes nothing.
type Salvage struct {
	// Snapshots has the ID, index and term of each snapshot, newest first, damaged ones included.
	Snapshots []raft.SnapshotMeta

	dir     string
	entries func(index uint64) (*raft.Log, error)
	// highest is the highest index that the names of the files or their intact parts mention.
	highest uint64
	bound   bound
	closers []io.Closer
}

// OpenSalvage opens the stores in a directory. It fails if a process uses them, or if it may not
// read them.
func OpenSalvage(dir string) (*Salvage, error) {
	if info, err := os.Stat(dir); err != nil || !info.IsDir() {
		return nil, fmt.Errorf("there is no store directory %s", dir)
	}
	s := &Salvage{dir: dir}
	open := s.openBolt
	if _, err := os.Stat(filepath.Join(dir, boltFile)); errors.Is(err, fs.ErrNotExist) {
		open = s.openSegments
	}
	if err := open(); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	list, err := listSnapshots(dir)
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	for _, one := range list {
		s.Snapshots = append(s.Snapshots,
			raft.SnapshotMeta{ID: filepath.Base(one.dir), Index: one.last.index, Term: one.last.term})
		s.highest = max(s.highest, one.last.index)
	}
	s.bound, _ = readBound(dir) // a damaged record proves nothing
	return s, nil
}

// openBolt opens the log without checking its pages, since each entry has a checksum.
func (s *Salvage) openBolt() error {
	bolt, err := openUnchecked(filepath.Join(s.dir, boltFile), true)
	if IsDamage(err) {
		s.entries = func(uint64) (*raft.Log, error) { return nil, err }
		return nil
	} else if err != nil {
		return err
	}
	s.closers = append(s.closers, bolt)
	s.entries = (&Reader{log: &sealedLog{LogStore: bolt, fatal: func(error) {}}}).Entry
	if last, err := bolt.LastIndex(); err == nil {
		// A damaged key can be any number, so it counts only if it or its predecessor has an entry.
		for _, index := range []uint64{last - 1, last} {
			if _, err := s.entries(index); err == nil {
				s.highest = last
			}
		}
	}
	return nil
}

// Entry reads an entry. The error is raft.ErrLogNotFound or says what is damaged.
func (s *Salvage) Entry(index uint64) (*raft.Log, error) {
	entry, err := s.entries(index)
	return entry, withoutAdvice(err)
}

// Reached returns the highest index that the node provably had. term is the term of its last intact
// entry, and shows whether a later leader has removed the end of the log.
func (s *Salvage) Reached(term uint64) uint64 {
	reached := max(s.highest, s.bound.commit)
	if term <= s.bound.last.term {
		reached = max(reached, s.bound.last.index)
	}
	return reached
}

// Restore passes the state of a snapshot to restore, which must detect corruption itself: the state
// may be intact although the files that describe it are not. damage says why the snapshot is
// unusable, and err reports any other failure.
func (s *Salvage) Restore(id string, restore func(io.Reader) error) (damage, err error) {
	dir := filepath.Join(s.dir, snapshotDir, id)
	_, state, err := openSnapshot(dir)
	if err == nil {
		return nil, errors.Join(restore(state), state.Close())
	} else if !IsDamage(err) {
		return nil, err
	}
	damage = withoutAdvice(err)
	if state, err = os.Open(filepath.Join(dir, snapshotStateFile)); err != nil {
		return damage, nil
	}
	if restore(state) == nil {
		damage = nil
	}
	return damage, state.Close()
}

// Close closes the files.
func (s *Salvage) Close() error { return closeAll(s.closers) }

// withoutAdvice describes damage without the advice to recover.
func withoutAdvice(err error) error {
	if file, ok := errors.AsType[*DamagedFileError](err); ok {
		return fmt.Errorf("%s is damaged (%v)", file.Path, file.Cause)
	}
	if entry, ok := errors.AsType[*DamagedError](err); ok {
		return fmt.Errorf("log entry %d is damaged: %s", entry.Index, entry.Sign)
	}
	return err
}
