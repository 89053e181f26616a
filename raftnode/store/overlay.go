package store

import (
	"bytes"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft-wal/types"
)

// overlayDisk is a file system that keeps all changes in memory. raft-wal cannot open a log without
// writing, but it writes only to the newest segment. overlayDisk is not safe for concurrent use.
type overlayDisk struct {
	types.VFS
	changed map[string]*overlayFile // by name
}

// Create implements types.VFS.
func (d overlayDisk) Create(_, name string, _ uint64) (types.WritableFile, error) {
	d.changed[name] = &overlayFile{}
	return d.changed[name], nil
}

// Delete implements types.VFS. The library deletes only files that it does not read.
func (overlayDisk) Delete(_, _ string) error { return nil }

// OpenWriter implements types.VFS.
func (d overlayDisk) OpenWriter(dir, name string) (types.WritableFile, error) {
	if d.changed[name] == nil {
		content, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			return nil, err
		}
		d.changed[name] = &overlayFile{content}
	}
	return d.changed[name], nil
}

type overlayFile struct{ content []byte }

// ReadAt implements io.ReaderAt.
func (f *overlayFile) ReadAt(p []byte, offset int64) (int, error) {
	return bytes.NewReader(f.content).ReadAt(p, offset)
}

// WriteAt implements io.WriterAt.
func (f *overlayFile) WriteAt(p []byte, offset int64) (int, error) {
	missing := max(0, int(offset)+len(p)-len(f.content))
	f.content = append(f.content, make([]byte, missing)...)
	return copy(f.content[offset:], p), nil
}

// Sync implements types.WritableFile.
func (*overlayFile) Sync() error { return nil }

// Close implements io.Closer.
func (*overlayFile) Close() error { return nil }

// overlayMeta is the log's metadata, with all changes in memory.
type overlayMeta struct {
	types.MetaStore
	state *types.PersistentState
}

// Load implements types.MetaStore.
func (m *overlayMeta) Load(dir string) (types.PersistentState, error) {
	if m.state != nil {
		return *m.state, nil
	}
	return m.MetaStore.Load(dir)
}

// CommitState implements types.MetaStore.
func (m *overlayMeta) CommitState(state types.PersistentState) error {
	m.state = &state
	return nil
}

// SetStable implements types.MetaStore. The values matter only to a later start.
func (*overlayMeta) SetStable(_, _ []byte) error { return nil }
