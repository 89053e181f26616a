package store

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"github.com/coordd/coordd/internal/durable"
)

// boundFile holds the stores' bound.
//
//	term 8, commit index 8, last entry's index 8 and term 8, checksum 4
const (
	boundFile  = "bound"
	boundBytes = 36
)

// bound says how far the stores must reach. A log cannot tell a lost end from a write that never
// happened, so that knowledge must lie outside it.
//
// A bound stays true whichever build runs on the directory afterwards. So a record that is
// outdated, missing or damaged only means that less is checked.
type bound struct {
	// term has been stored, and so has the committed entry at the index commit.
	term, commit uint64
	// last is the newest entry that has been stored. The cluster may have committed it without this
	// node's knowledge. Only a leader of a later term can remove it.
	last place
}

// raise returns the mark that stores in the given term must reach.
func (b bound) raise(known Mark, term uint64) Mark {
	known.Term, known.Commit = max(known.Term, b.term), max(known.Commit, b.commit)
	if term == b.last.term {
		known.Commit = max(known.Commit, b.last.index)
	}
	return known
}

// boundRecord is the content of boundFile. All zeros mean that nothing was recorded.
type boundRecord [boundBytes]byte

func (b bound) encode() boundRecord {
	var record []byte
	for _, number := range []uint64{b.term, b.commit, b.last.index, b.last.term} {
		record = binary.BigEndian.AppendUint64(record, number)
	}
	return boundRecord(binary.BigEndian.AppendUint32(record, crc32.Checksum(record, castagnoli)))
}

func (r boundRecord) decode() (bound, error) {
	number := func(i int) uint64 { return binary.BigEndian.Uint64(r[8*i:]) }
	b := bound{number(0), number(1), place{number(2), number(3)}}
	if r != (boundRecord{}) && r != b.encode() {
		return bound{}, errors.New("its checksum does not match")
	}
	return b, nil
}

// readBound returns the zero bound if the stores in dir have no usable record.
func readBound(dir string) (bound, error) {
	file, err := os.Open(filepath.Join(dir, boundFile))
	if errors.Is(err, fs.ErrNotExist) {
		return bound{}, nil
	} else if err != nil {
		return bound{}, err
	}
	defer file.Close()
	var record boundRecord
	if _, err := file.ReadAt(record[:], 0); err != nil && err != io.EOF {
		return bound{}, err
	}
	return record.decode()
}

// boundWriter returns a function that writes the record in place, which takes one device write. A
// rename would commit the file system's journal, and log writes would wait for that.
func boundWriter(dir string) func(boundRecord) error {
	named := false
	return func(record boundRecord) error {
		file, err := os.OpenFile(filepath.Join(dir, boundFile), os.O_WRONLY|os.O_CREATE, 0o600)
		if err != nil {
			return err
		}
		if _, err = file.WriteAt(record[:], 0); err == nil {
			err = syncFileData(file)
		}
		if err = errors.Join(err, file.Close()); err == nil && !named {
			err = durable.SyncDirectory(dir)
			named = err == nil
		}
		return err
	}
}

// boundKeeper has the recorded bound of open stores.
type boundKeeper struct {
	mu       sync.Mutex
	recorded bound
	write    func(boundRecord) error
}

func (k *boundKeeper) get() bound {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.recorded
}

// record writes a bound, unless the recorded one already says as much.
func (k *boundKeeper) record(next bound) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	old := k.recorded
	next.term, next.commit = max(next.term, old.term), max(next.commit, old.commit)
	if next.last == (place{}) { // nothing was stored since the start
		next.last = old.last
	}
	if next == old {
		return nil
	}
	if err := k.write(next.encode()); err != nil {
		return fmt.Errorf("cannot record the length of the log: %w", err)
	}
	k.recorded = next
	return nil
}

// RaiseBound durably records the end of the log, a term that the node has stored, and an index that
// it knows to be committed. From then on Check rejects stores that have lost them. It writes only
// after a change, and holds no lock that a write to the log needs.
func (s *Stores) RaiseBound(term, commit uint64) error {
	if err := s.background.await(commit); err != nil {
		return err
	}
	next := bound{term: term, commit: commit}
	if last := s.sealed.stored.Load(); last != nil {
		next.last = *last
	}
	return errors.Join(s.bound.record(next), s.checked.settle())
}

// RecordedCommit returns the highest commit index that RaiseBound has recorded, also before the
// stores were opened. It is 0 if there is no usable record.
func (s *Stores) RecordedCommit() uint64 { return s.bound.get().commit }
