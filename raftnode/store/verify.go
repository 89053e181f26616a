package store

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/metadb"
)

// Verify reads every file of the stores in a directory that no process uses, and changes nothing.
// It makes the checks of Open and Stores.Check, and also reads the entries and snapshots that a
// start does not need. It returns one error for each piece of damage that it finds; damage to the
// log may hide more. A torn last write is no damage. err says why it could not check.
func Verify(dir string, known Mark) (damage []error, err error) {
	var failures []error
	note := func(err error) {
		if _, lost := errors.AsType[*ForgottenError](err); lost || IsDamage(err) {
			damage = append(damage, err)
		} else {
			failures = append(failures, err)
		}
	}
	recorded, err := readBound(dir)
	if err != nil {
		damage = append(damage, fmt.Errorf("%s is damaged (%w); the node starts without it, and "+
			"writes it again", filepath.Join(dir, boundFile), err))
	}
	snapshots, err := listSnapshots(dir)
	note(err)
	var newest uint64
	// Any further snapshot was being deleted.
	for _, snapshot := range snapshots[:min(len(snapshots), snapshotsKept)] {
		newest = max(newest, snapshot.last.index)
		if _, state, err := openSnapshot(snapshot.dir); err != nil {
			note(err)
		} else {
			note(state.Close())
		}
	}
	note(verifyLog(dir, known, recorded, newest))
	return damage, errors.Join(failures...)
}

// verifyLog checks the log, the term and the vote. The newest snapshot ends at the given index.
func verifyLog(dir string, known Mark, recorded bound, snapshot uint64) (err error) {
	if err := checkFiles(dir); err != nil {
		return err
	}
	r, err := openReader(dir, false)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	paths := []string{r.stable.path}
	if _, segments := r.log.LogStore.(*segmentStore); segments {
		paths = append(paths, filepath.Join(dir, walDir, metadb.FileName))
	}
	for _, path := range paths {
		if err := checkMetaPages(path); err != nil {
			return err
		}
	}
	stable, err := newCheckedStable(r.stable)
	if err != nil {
		return err
	}
	known = recorded.raise(known, stable.term())
	if err := checkMark(r.parts, stable, known); err != nil {
		return err
	}
	if err := checkReach(dir, r.log, snapshot, known.Commit); err != nil {
		return err
	}
	if err := checkEntries(r.log, snapshot); err != nil {
		return err
	}
	return checkCoveredEntries(r.log, snapshot)
}

// checkEntries reads the entries after a snapshot, all of which a node needs.
func checkEntries(log *sealedLog, snapshot uint64) error {
	last, err := log.LastIndex()
	if err != nil || last == 0 {
		return err
	}
	for index := min(snapshot+1, last); index <= last; index++ {
		err := log.GetLog(index, &raft.Log{})
		if errors.Is(err, raft.ErrLogNotFound) {
			return damagedEntry(log.LogStore, index, "it is missing")
		} else if err != nil {
			return err
		}
	}
	return nil
}

// checkCoveredEntries reads the entries that a snapshot covers, back to the first or to a gap.
func checkCoveredEntries(log *sealedLog, snapshot uint64) error {
	last, err := log.LastIndex()
	for index := min(snapshot, last); index > 0 && err == nil; index-- {
		err = log.GetLog(index, &raft.Log{})
	}
	if errors.Is(err, raft.ErrLogNotFound) {
		return nil
	}
	return err
}
