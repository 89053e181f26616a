package store

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/coordd/coordd/internal/checkedjson"
	"github.com/hashicorp/raft-wal/metadb"
	"github.com/hashicorp/raft-wal/types"
	"go.etcd.io/bbolt"
)

// segmentMeta is raft-wal's metadata in the library's file format, with a checksum on the list of
// segments. The library deletes every segment that the list does not name.
type segmentMeta struct {
	list, values *stableStore // two buckets of one file
}

// openSegmentMeta opens the metadata of the log in dir, and creates it if it does not exist.
func openSegmentMeta(dir string) (*segmentMeta, error) {
	path := filepath.Join(dir, metadb.FileName)
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		var created metadb.BoltMetaDB
		_, err := created.Load(dir)
		if err := errors.Join(err, created.Close()); err != nil {
			return nil, err
		}
	}
	options := boltOptions(false)
	options.InitialMmapSize = 0 // the file stays small
	db, err := openDatabase(path, options)
	if err != nil {
		return nil, err
	}
	m := segmentMetaIn(db)
	if err := m.addChecksum(dir); err != nil {
		return nil, errors.Join(err, m.Close())
	}
	return m, nil
}

// readSegmentMeta opens the metadata of the log in dir for reading. It fails if a node uses it.
func readSegmentMeta(dir string) (*segmentMeta, error) {
	path := filepath.Join(dir, metadb.FileName)
	checked, err := openBolt(path, true)
	if err != nil {
		return nil, err
	}
	db, err := openDatabase(path, boltOptions(true))
	if err := errors.Join(err, checked.Close()); err != nil {
		return nil, err
	}
	return segmentMetaIn(db), nil
}

func segmentMetaIn(db *bbolt.DB) *segmentMeta {
	return &segmentMeta{&stableStore{db, metadb.MetaBucket}, &stableStore{db, metadb.StableBucket}}
}

// addChecksum rewrites a list that an older release has stored.
func (m *segmentMeta) addChecksum(dir string) error {
	state, err := m.Load(dir)
	if err != nil || len(state.Segments) == 0 {
		return err
	}
	stored, errStored := m.list.Get([]byte(metadb.MetaKey))
	checked, errChecked := checkedjson.Marshal(state)
	if err := errors.Join(errStored, errChecked); err != nil || bytes.Equal(stored, checked) {
		return err
	}
	return m.CommitState(state)
}

// Load implements types.MetaStore.
func (m *segmentMeta) Load(dir string) (state types.PersistentState, err error) {
	text, err := m.list.Get([]byte(metadb.MetaKey))
	switch {
	case errors.Is(err, errNotFound):
		// The list is stored before the first segment is created.
		entries, err := os.ReadDir(dir)
		if slices.ContainsFunc(entries, isSegment) {
			err = &DamagedFileError{m.list.db.Path(), "the list of segments is missing"}
		}
		return state, err
	case err != nil:
		return state, err
	}
	if err := checkedjson.Unmarshal(text, &state); err != nil {
		return state, &DamagedFileError{m.list.db.Path(), err}
	}
	return state, nil
}

func isSegment(entry os.DirEntry) bool { return filepath.Ext(entry.Name()) == ".wal" }

// CommitState implements types.MetaStore.
func (m *segmentMeta) CommitState(state types.PersistentState) error {
	text, err := checkedjson.Marshal(state)
	if err != nil {
		return err
	}
	return setInMeta(m.list, []byte(metadb.MetaKey), text)
}

// setInMeta names the file if the write meets damage that no read has shown.
func setInMeta(bucket *stableStore, key, value []byte) error {
	return soundly(bucket.db.Path(), func() error { return bucket.Set(key, value) })
}

// GetStable implements types.MetaStore. It returns nil for a key that does not exist.
func (m *segmentMeta) GetStable(key []byte) ([]byte, error) {
	value, err := m.values.Get(key)
	if errors.Is(err, errNotFound) {
		return nil, nil
	}
	return value, err
}

// SetStable implements types.MetaStore.
func (m *segmentMeta) SetStable(key, value []byte) error { return setInMeta(m.values, key, value) }

// Close implements types.MetaStore.
func (m *segmentMeta) Close() error { return m.list.Close() }
