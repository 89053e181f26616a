package store

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
)

// salvagedSegments reads segment files without the library, which refuses a damaged log.
type salvagedSegments struct {
	dir string
	// segments are ordered newest first. A segment supersedes all entries of older segments from its
	// base index on: that is how the library truncates the end of a log.
	segments []types.SegmentInfo
	// The intact entries of one segment are in memory.
	loadedID uint64
	loaded   map[uint64]*raft.Log
}

func (s *Salvage) openSegments() error {
	log := &salvagedSegments{dir: filepath.Join(s.dir, walDir)}
	var state types.PersistentState
	meta, err := readSegmentMeta(log.dir) // its lock excludes a running node
	if err == nil {
		s.closers = append(s.closers, meta)
		err = soundly(log.dir, func() (err error) {
			state, err = meta.Load(log.dir)
			return err
		})
	}
	if IsDamage(err) || errors.Is(err, fs.ErrNotExist) {
		state = types.PersistentState{}
	} else if err != nil {
		return err
	}
	if err := log.list(state); err != nil {
		return err
	}
	s.entries = log.entry
	s.highest, err = log.highest()
	return err
}

// list finds the segments. The stored list may be empty or out of date.
func (l *salvagedSegments) list(state types.PersistentState) error {
	files, err := os.ReadDir(l.dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	l.segments = state.Segments
	for _, file := range files {
		var info types.SegmentInfo
		_, err := fmt.Sscanf(file.Name(), "%d-%x.wal", &info.BaseIndex, &info.ID)
		// An unlisted file with a lower ID was about to be deleted.
		if err == nil && file.Name() == segment.FileName(info) && info.ID >= state.NextSegmentID {
			l.segments = append(l.segments, info)
		}
	}
	slices.SortFunc(l.segments, func(a, b types.SegmentInfo) int { return cmp.Compare(b.ID, a.ID) })
	return nil
}

// highest returns the last index that the newest segment has or follows.
func (l *salvagedSegments) highest() (uint64, error) {
	if len(l.segments) == 0 {
		return 0, nil
	}
	newest := l.segments[0]
	err := l.load(newest)
	return slices.Max(slices.AppendSeq([]uint64{max(newest.BaseIndex, 1) - 1},
		maps.Keys(l.loaded))), err
}

func (l *salvagedSegments) entry(index uint64) (*raft.Log, error) {
	i := slices.IndexFunc(l.segments, func(s types.SegmentInfo) bool { return s.BaseIndex <= index })
	if i < 0 || index < l.segments[i].MinIndex {
		return nil, raft.ErrLogNotFound
	}
	if err := l.load(l.segments[i]); err != nil {
		return nil, err
	}
	if entry := l.loaded[index]; entry != nil {
		return entry, nil
	}
	return nil, &DamagedFileError{filepath.Join(l.dir, segment.FileName(l.segments[i])),
		fmt.Sprintf("entry %d is missing or corrupt", index)}
}

func (l *salvagedSegments) load(info types.SegmentInfo) error {
	if l.loaded != nil && l.loadedID == info.ID {
		return nil
	}
	path := filepath.Join(l.dir, segment.FileName(info))
	content, err := os.ReadFile(path) // after a read error, content is the part before it
	if err = damagedUnlessDenied(path, err); err != nil && !IsDamage(err) {
		return err
	}
	l.loadedID, l.loaded = info.ID, intactEntries(content, info.BaseIndex)
	return nil
}

// intactEntries returns the entries of a segment that match their checksums. It searches for the
// next frame after any damage, because a snapshot may cover the damaged entries.
func intactEntries(content []byte, base uint64) map[uint64]*raft.Log {
	entries := map[uint64]*raft.Log{}
	next, end := base, segmentHeader // the index and the offset after the last intact entry
	for at := end; at+frameHeader <= len(content); {
		entry := entryAt(content, at)
		// The skipped bytes limit how many entries can be lost.
		if entry == nil || entry.Index < next || entry.Index-next > uint64(at-end)/frameHeader {
			at += frameHeader
			continue
		}
		entries[entry.Index] = entry
		next, end = entry.Index+1, frameEnd(content, at)
		at = end
	}
	return entries
}

// entryAt returns the intact entry whose frame starts at the given offset, or nil.
func entryAt(content []byte, at int) *raft.Log {
	if binary.LittleEndian.Uint32(content[at:]) != uint32(segment.FrameEntry) {
		return nil
	}
	payload := content[at+frameHeader:]
	payload = payload[:min(int64(binary.LittleEndian.Uint32(content[at+4:])), int64(len(payload)))]
	entry := &raft.Log{}
	err := soundly("", func() error { // the library's decoder trusts the lengths in an entry
		return new(wal.BinaryCodec).Decode(payload, entry)
	})
	if err != nil || string(entry.Extensions) != string(sealOf(entry)) {
		return nil
	}
	entry.Extensions = nil
	return entry
}
