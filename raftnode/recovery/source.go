package recovery

import (
	"errors"
	"fmt"
	"io"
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
	// Index and Term identify the node's last log entry. Among several survivors, the one with the
	// highest term, and then the highest index, is the most up to date.
	Index, Term uint64
}

// ReadNode reads the data directory of a stopped node, or a copy of it, without modifying it. It
// also applies entries that are not known to be committed, because a client may have seen their
// results.
func ReadNode(dir string) (survivor Survivor, err error) { return Replay{}.ReadNode(dir) }

// ReadNodeUntil is like ReadNode, but applies no entry after the given index. Use it to recover
// from an entry that cannot be applied. Index and Term still describe the end of the log. It fails
// if the log ends before that index, or if the entries up to it have been compacted.
func ReadNodeUntil(dir string, until uint64) (Survivor, error) {
	return Replay{}.ReadNodeUntil(dir, until)
}

// Replay holds the options for applying a stopped node's log.
type Replay struct {
	// IgnoreHashes skips the comparison with the state hashes that leaders wrote into the log. A log
	// whose leader had a wrong state cannot be applied otherwise.
	IgnoreHashes bool
}

// ReadNode is the function [ReadNode] with options.
func (r Replay) ReadNode(dir string) (Survivor, error) { return r.readNode(dir, wholeLog) }

// ReadNodeUntil is the function [ReadNodeUntil] with options.
func (r Replay) ReadNodeUntil(dir string, until uint64) (Survivor, error) {
	survivor, err := r.readNode(dir, until)
	if err == nil && until > survivor.Index {
		err = fmt.Errorf("%s ends with log entry %d, before entry %d", dir, survivor.Index, until)
	}
	return survivor, err
}

const wholeLog = math.MaxUint64

func (r Replay) readNode(dir string, until uint64) (survivor Survivor, err error) {
	stores, err := store.OpenReadOnly(filepath.Join(dir, datadir.RaftDirName))
	if err != nil {
		return survivor, fmt.Errorf("%w (if a node runs there, stop it first)", err)
	}
	defer func() { err = errors.Join(err, stores.Close()) }()
	snapshots, err := stores.Snapshots()
	if err != nil {
		return survivor, err
	}
	first, last, err := stores.Bounds()
	if err != nil {
		return survivor, err
	}
	if len(snapshots) > 0 {
		survivor.Index, survivor.Term = snapshots[0].Index, snapshots[0].Term
	}
	newest := survivor.Index
	if last > newest {
		entry, err := stores.Entry(last)
		if err != nil {
			return survivor, fmt.Errorf("log entry %d cannot be read: %w", last, err)
		}
		survivor.Index, survivor.Term = entry.Index, entry.Term
	}
	if survivor.Index == 0 {
		return survivor, fmt.Errorf("%s: this node has not been part of a cluster", dir)
	}
	until = min(until, survivor.Index)

	survivor.State = fsm.New()
	if r.IgnoreHashes {
		survivor.State.IgnoreHashes()
	}
	begin, err := restoreSnapshot(survivor.State, stores, snapshots, until)
	switch {
	case err != nil || begin == until:
		return survivor, err
	case until < newest && !leadsToSnapshot(stores, begin, snapshots[0]):
		return survivor, fmt.Errorf("%s: the entries up to %d have been compacted; the newest "+
			"snapshot ends with entry %d", dir, until, newest)
	case first > begin+1:
		return survivor, fmt.Errorf("%s: the log begins with entry %d, and the newest snapshot ends "+
			"with %d: entries are missing", dir, first, begin)
	}
	return survivor, replay(survivor.State, stores, begin+1, until)
}

// restoreSnapshot restores the newest snapshot at or before the index until, and returns its index,
// or 0 if there is none.
func restoreSnapshot(
	machine *fsm.Machine, stores *store.Reader, snapshots []raft.SnapshotMeta, until uint64,
) (end uint64, err error) {
	for _, meta := range snapshots {
		if meta.Index > until {
			continue
		}
		_, source, err := stores.OpenSnapshot(meta.ID)
		if err != nil {
			return 0, err
		}
		return meta.Index, errors.Join(machine.Restore(source), source.Close())
	}
	return 0, nil
}

// leadsToSnapshot reports whether the log has the entries after begin up to the snapshot. A crash
// can leave entries of a divergent history below a snapshot that came from the leader.
func leadsToSnapshot(stores *store.Reader, begin uint64, snapshot raft.SnapshotMeta) bool {
	if _, err := stores.Entry(begin + 1); err != nil {
		return false
	}
	entry, err := stores.Entry(snapshot.Index)
	return err == nil && entry.Term == snapshot.Term
}

func replay(machine *fsm.Machine, stores *store.Reader, first, last uint64) error {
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
