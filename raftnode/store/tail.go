package store

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"github.com/hashicorp/raft-wal/segment"
)

// A segment file is a header followed by frames. Each write consists of its entries and a commit
// frame with their checksum. Every frame begins at a multiple of eight bytes.
//
//	frame   type 1, zeros 3, length 4 (of what follows; in a commit: the checksum), …
const (
	segmentHeader = 32
	frameHeader   = 8
)

// tail describes the content of the segment that entries are appended to.
type tail struct {
	// The last complete write lies between these offsets. Both are 0 if there is none.
	lastWrite, end int
	// entries counts the entries before end.
	entries uint64
	// indexStart is the offset of the index that seals the segment, or 0 if it is not sealed.
	indexStart uint64
}

// scanTail finds the end of the complete writes in a segment. The library treats anything that is
// not a frame as a write torn by a crash. But a write starts only after the previous one is
// durable, so a bad write that is followed by another means that acknowledged entries are corrupt.
func scanTail(content []byte) (tail, error) {
	var last, previous tail
	for at := segmentHeader; ; at = last.end {
		end := writeEnd(content, at)
		if end == 0 {
			break
		}
		previous, last = last, tail{lastWrite: last.end, end: end, entries: last.entries}
		for ; at < end-frameHeader; at = frameEnd(content, at) {
			if content[at] == segment.FrameIndex {
				last.indexStart = uint64(at + frameHeader)
			} else {
				last.entries++
			}
		}
	}
	if end := max(last.end, segmentHeader); laterWrite(content, end) > 0 {
		return tail{}, damagedAt(end)
	}
	followed := last.end < len(content) && content[last.end] == segment.FrameEntry
	if !last.intact(content) && !followed {
		last = previous
	}
	if !last.intact(content) {
		return tail{}, damagedAt(last.lastWrite)
	}
	return last, nil
}

func damagedAt(offset int) error {
	return fmt.Errorf(
		"the data at byte %d is corrupt, and more entries follow it", offset)
}

// intact reports whether the last write matches its checksum.
func (t tail) intact(content []byte) bool {
	return t.end == 0 || checksumMatches(content[t.lastWrite:t.end])
}

// checksumMatches checks a write against the commit frame at its end.
func checksumMatches(write []byte) bool {
	commit := len(write) - frameHeader
	return crc32.Checksum(write[:commit], castagnoli) == binary.LittleEndian.Uint32(write[commit+4:])
}

// frameEnd returns the end offset of the entry or index frame that starts at the given offset.
func frameEnd(content []byte, at int) int {
	length := int64(binary.LittleEndian.Uint32(content[at+4:]))
	end := int64(at) + frameHeader + (length+frameHeader-1)/frameHeader*frameHeader
	return int(min(end, int64(len(content))))
}

// writeEnd returns the end offset of the write that starts at from, or 0 if there is none.
func writeEnd(content []byte, from int) int {
	for at := from; at+frameHeader <= len(content); {
		switch content[at] {
		case segment.FrameCommit:
			return at + frameHeader
		case segment.FrameEntry, segment.FrameIndex:
			at = frameEnd(content, at)
		default:
			return 0
		}
	}
	return 0
}

// laterWrite returns the offset of an intact write that follows a commit frame at or after from, or
// 0 if there is none.
func laterWrite(content []byte, from int) int {
	for at := from; at+frameHeader <= len(content); at += frameHeader {
		if content[at] != segment.FrameCommit || content[at+1]|content[at+2]|content[at+3] != 0 {
			continue
		}
		begin := at + frameHeader
		end := writeEnd(content, begin)
		if end == 0 || end == begin+frameHeader {
			continue
		}
		if checksumMatches(content[begin:end]) {
			return begin
		}
	}
	return 0
}
