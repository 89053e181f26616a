package recovery

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"path/filepath"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/raftnode/datadir"
	"github.com/coordd/coordd/raftnode/store"
	"github.com/hashicorp/raft"
)

// ReadBackup reads a whole backup. It fails if the input is corrupt, truncated or not a backup.
func ReadBackup(source io.Reader) (*fsm.Machine, error) {
	machine := fsm.New()
	if err := machine.Restore(source); err != nil {
		return nil, err
	}
	return machine, nil
}

// Survivor is the state found in the data directory of a stopped node.
type Survivor struct {
	State *fsm.Machine
	// Index and Term identify the node's last usable log entry. Among several survivors, the one with
	// the highest term, and then the highest index, is the most up to date.
	Index, Term uint64
	// Reached is the highest index that the node provably had. It exceeds Index if entries are lost.
	Reached uint64
	// Raised is the highest token to which the intact entries that ReadNodeUntil leaves out have
	// raised the tokens, or 0.
	Raised uint64
	// Damage describes the damage that cost a snapshot or entries, one piece per line. It may be nil.
	Damage error
}

// Replay holds the options for applying a stopped node's log.
type Replay struct {
	// IgnoreHashes skips the comparison with the state hashes that leaders wrote into the log. A log
	// whose leader had a wrong state cannot be applied otherwise.
	IgnoreHashes bool
}

// ReadNode reads the data directory of a stopped node, or a copy of it, without modifying it. It
// also applies entries that are not known to be committed, because a client may have seen their
// results. If files are damaged, it takes the newest usable snapshot and the intact entries that
// directly follow it.
func (r Replay) ReadNode(dir string) (Survivor, error) { return r.readNode(dir, wholeLog) }

// ReadNodeUntil is like ReadNode, but applies no entry after the given index. Use it to recover
// from an entry that cannot be applied. Index and Term still describe the end of the log. It fails
// if the log ends before that index, or if the entries up to it have been compacted.
func (r Replay) ReadNodeUntil(dir string, until uint64) (Survivor, error) {
	survivor, err := r.readNode(dir, until)
	if err == nil && until > survivor.Index {
		err = fmt.Errorf("%s ends with log entry %d, before entry %d", dir, survivor.Index, until)
	}
	return survivor, err
}

const wholeLog = math.MaxUint64

func (r Replay) readNode(dir string, until uint64) (survivor Survivor, err error) {
	stores, err := store.OpenSalvage(filepath.Join(dir, datadir.RaftDirName))
	if err != nil {
		return survivor, fmt.Errorf("%w (if a node runs there, stop it first)", err)
	}
	defer func() { err = errors.Join(err, stores.Close()) }()
	newest, err := r.restoreSnapshot(&survivor, stores, wholeLog)
	if err == nil {
		err = survivor.findEnd(stores, newest)
	}
	if err != nil {
		return survivor, err
	}
	if identity, err := datadir.ReadIdentity(dir); err == nil && identity.Raft != nil {
		survivor.Reached = max(survivor.Reached, identity.Raft.Commit)
	}
	lostWholeLog := survivor.Index == newest.Index && survivor.Index < survivor.Reached
	switch {
	case survivor.Reached == 0 && survivor.Damage == nil:
		return survivor, fmt.Errorf("%s: this node has not been part of a cluster", dir)
	case survivor.Index == 0, lostWholeLog && IsInitialState(survivor.State):
		return survivor, errors.Join(fmt.Errorf("%s has no usable snapshot, and its first log entries "+
			"are missing; use another node, or coordd restore with a backup", dir), survivor.Damage)
	}
	begin := newest
	if until < newest.Index {
		if begin, err = r.restoreSnapshot(&survivor, stores, until); err != nil {
			return survivor, err
		}
		if begin.Index < until && !leadsToSnapshot(stores, begin.Index, newest) {
			return survivor, fmt.Errorf("%s: the entries up to %d have been compacted; the newest "+
				"snapshot ends with entry %d", dir, until, newest.Index)
		}
	}
	if until < survivor.Index {
		survivor.Raised = findHighestRaise(stores, until+1, survivor.Index)
	}
	return survivor, replay(survivor.State, stores, begin.Index+1, min(until, survivor.Index))
}

// restoreSnapshot sets the state to the newest usable snapshot at or before the index until, and
// returns that snapshot. If there is none, the state is empty and the snapshot's index is 0.
func (r Replay) restoreSnapshot(
	survivor *Survivor, stores *store.Salvage, until uint64,
) (raft.SnapshotMeta, error) {
	reset := func() *fsm.Machine {
		survivor.State = fsm.New()
		if r.IgnoreHashes {
			survivor.State.IgnoreHashes()
		}
		return survivor.State
	}
	for _, meta := range stores.Snapshots {
		if meta.Index > until {
			continue
		}
		damage, err := stores.Restore(meta.ID, reset().Restore)
		if damage == nil || err != nil {
			return meta, err
		}
		survivor.Damage = errors.Join(survivor.Damage, damage)
	}
	reset()
	return raft.SnapshotMeta{}, nil
}

// findEnd finds the last entry that follows a snapshot without a gap.
func (s *Survivor) findEnd(stores *store.Salvage, snapshot raft.SnapshotMeta) error {
	s.Index, s.Term = snapshot.Index, snapshot.Term
	cause := checkHistory(stores, snapshot.Index)
	for cause == nil {
		entry, err := stores.Entry(s.Index + 1)
		if _, denied := errors.AsType[*fs.PathError](err); denied {
			return err
		}
		switch {
		case err != nil:
			cause = err
		case entry.Term < s.Term:
			cause = fmt.Errorf("log entry %d was superseded in term %d", entry.Index, s.Term)
		default:
			s.Index, s.Term = entry.Index, entry.Term
		}
	}
	s.Reached = max(s.Index, stores.Reached(s.Term))
	if errors.Is(cause, raft.ErrLogNotFound) {
		cause = fmt.Errorf("log entry %d is missing", s.Index+1)
	}
	if s.Reached > s.Index {
		s.Damage = errors.Join(s.Damage, cause)
	}
	return nil
}

// checkHistory fails if the log contradicts a snapshot that ends at or after the given index. A
// crash can leave entries of a divergent history beside a snapshot that came from the leader.
func checkHistory(stores *store.Salvage, from uint64) error {
	for _, snapshot := range stores.Snapshots {
		if snapshot.Index < from {
			continue
		}
		if entry, err := stores.Entry(snapshot.Index); err == nil && entry.Term != snapshot.Term {
			return fmt.Errorf("the log was superseded by snapshot %s", snapshot.ID)
		}
	}
	return nil
}

// leadsToSnapshot reports whether the log has the entries after begin up to the snapshot.
func leadsToSnapshot(stores *store.Salvage, begin uint64, snapshot raft.SnapshotMeta) bool {
	if _, err := stores.Entry(begin + 1); err != nil {
		return false
	}
	entry, err := stores.Entry(snapshot.Index)
	return err == nil && entry.Term == snapshot.Term
}

func replay(machine *fsm.Machine, stores *store.Salvage, first, last uint64) error {
	for index := first; index <= last; index++ {
		entry, err := stores.Entry(index)
		if err != nil {
			return fmt.Errorf("log entry %d cannot be read: %w", index, err)
		}
		if entry.Type != raft.LogCommand {
			continue
		}
		err = Apply(machine, entry).Fatal
		if _, differs := errors.AsType[*fsm.HashError](err); differs {
			return err // it names a procedure that drops nothing
		} else if err != nil {
			return fmt.Errorf("%w; --until %d recovers the state before that entry", err, index-1)
		}
	}
	return nil
}
