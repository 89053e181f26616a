package store

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/coordd/coordd/internal/durable"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
)

// writtenKey holds, in the log's metadata, the file name of the newest segment that has entries.
// Without it, a lost segment would look like one whose creation was interrupted by a crash.
const writtenKey = "NewestWrittenSegment"

// repairTail brings the newest segment into a state from which raft-wal can continue after any
// crash. It runs before the library opens the log, and may itself be interrupted at any step.
func repairTail(dir string, meta types.MetaStore, options segmentOptions) error {
	state, err := meta.Load(dir)
	if err != nil || len(state.Segments) == 0 {
		return err
	}
	info := state.Segments[len(state.Segments)-1]
	if !info.SealTime.IsZero() {
		return nil
	}
	name := segment.FileName(info)
	path := filepath.Join(dir, name)
	content, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("cannot read the end of the log: %w", err)
	}
	content = trimUnused(content)
	found, err := scanTail(content)
	if err != nil {
		return &DamagedFileError{path, err}
	}
	written, err := meta.GetStable([]byte(writtenKey))
	if err != nil {
		return err
	}
	noted := string(written) == name
	if noted && found.entries == 0 && !options.salvage {
		return &ForgottenError{path, "is missing or empty, though this node has stored entries in it"}
	}
	if len(content) > found.end {
		options.logger.Warn("erasing an incomplete write at the end of the log; this is normal "+
			"after a crash, and otherwise a sign of a failing disk",
			"file", path, "offset", found.end, "bytes", len(content)-found.end)
	}
	if len(content) > 0 {
		if err := rewriteTail(options.disk, path, content, found); err != nil {
			return fmt.Errorf("cannot make the end of the log durable: %w", err)
		}
	}
	if !options.readOnly {
		if err := durable.SyncDirectory(dir); err != nil {
			return err
		}
	}
	if found.entries > 0 && !noted {
		if err := noteWritten(meta, name); err != nil {
			return err
		}
	}
	if found.indexStart > 0 {
		options.logger.Info("completing an interrupted rotation of the log", "segment", name)
		return finishRotation(meta, state, found)
	}
	return nil
}

// trimUnused cuts off the zeros at the end of a segment, at the boundary of a frame.
func trimUnused(content []byte) []byte {
	used := content
	for zeros := make([]byte, 4096); bytes.HasSuffix(used, zeros); {
		used = used[:len(used)-len(zeros)]
	}
	end := len(bytes.TrimRight(used, "\x00"))
	return content[:min((end+frameHeader-1)/frameHeader*frameHeader, len(content))]
}

// rewriteTail writes the last complete write again, zeroes what follows it, and syncs the file.
//
// The last write may be in the page cache only, and Raft acknowledges entries that it already has
// without writing them. A sync alone is not enough: after a failed fsync Linux marks the pages as
// clean. The remains of a torn write must go because the library would take an index frame among
// them for a seal, and because a shorter write would leave some of them behind its own end.
func rewriteTail(disk types.VFS, path string, content []byte, found tail) error {
	clear(content[found.end:])
	file, err := disk.OpenWriter(filepath.Split(path))
	if err != nil {
		return err
	}
	if _, err = file.WriteAt(content[found.lastWrite:], int64(found.lastWrite)); err == nil {
		err = file.Sync()
	}
	return errors.Join(err, file.Close())
}

// finishRotation records that the newest segment is sealed, and adds the next one, whose file the
// library creates. raft-wal seals the file first and updates its metadata afterwards; if it stops
// between the two, it refuses every later append.
//
// A truncation of the log's end also begins with a seal. It had not returned, so all entries stay.
func finishRotation(meta types.MetaStore, state types.PersistentState, found tail) error {
	sealed := &state.Segments[len(state.Segments)-1]
	sealed.SealTime = time.Now()
	sealed.MaxIndex = sealed.BaseIndex + found.entries - 1
	sealed.IndexStart = found.indexStart
	state.Segments = append(state.Segments, types.SegmentInfo{
		ID:         state.NextSegmentID,
		BaseIndex:  sealed.MaxIndex + 1,
		MinIndex:   sealed.MaxIndex + 1,
		Codec:      sealed.Codec,
		CreateTime: sealed.SealTime,
		SizeLimit:  sealed.SizeLimit,
	})
	state.NextSegmentID++
	if err := meta.CommitState(state); err != nil {
		return fmt.Errorf("cannot complete the rotation of the log: %w", err)
	}
	return nil
}

func noteWritten(meta types.MetaStore, name string) error {
	if err := meta.SetStable([]byte(writtenKey), []byte(name)); err != nil {
		return fmt.Errorf("cannot record that segment %s has entries: %w", name, err)
	}
	return nil
}

// notingDisk records each segment under writtenKey before its first write is acknowledged.
type notingDisk struct {
	types.VFS
	meta types.MetaStore
}

// Create implements types.VFS.
func (d notingDisk) Create(dir, name string, size uint64) (types.WritableFile, error) {
	file, err := d.VFS.Create(dir, name, size)
	if err != nil {
		return nil, err
	}
	return &notingFile{WritableFile: file, meta: d.meta, name: name}, nil
}

// OpenWriter implements types.VFS.
func (d notingDisk) OpenWriter(dir, name string) (types.WritableFile, error) {
	written, err := d.meta.GetStable([]byte(writtenKey))
	if err != nil {
		return nil, err
	}
	file, err := d.VFS.OpenWriter(dir, name)
	if err != nil {
		return nil, err
	}
	return &notingFile{file, d.meta, name, string(written) == name}, nil
}

type notingFile struct {
	types.WritableFile
	meta  types.MetaStore
	name  string
	noted bool
}

// Sync implements types.WritableFile. The library calls it once for each write.
func (f *notingFile) Sync() error {
	err := f.WritableFile.Sync()
	if err == nil && !f.noted {
		err = noteWritten(f.meta, f.name)
		f.noted = err == nil
	}
	return err
}
