package raftnode

import (
	"slices"

	"github.com/coordd/coordd/fsm/command"
)

// From largeRequestsVersion on, an entry may hold one command that exceeds the usual limits of an
// entry. Every member has agreed to that version, so every member expects such entries.

// takesLargeRequests reports whether the applied state has largeRequestsVersion. Once it has, the
// answer does not wait for a running Apply.
func (p *proposer) takesLargeRequests() bool {
	if !p.largeRequests.Load() && p.machine.Version() >= largeRequestsVersion {
		p.largeRequests.Store(true)
	}
	return p.largeRequests.Load()
}

// hasRoomFor reports whether a command of so many encoded bytes can go into the log.
func (p *proposer) hasRoomFor(bytes int) bool {
	if (command.EntrySize{Commands: 1, Bytes: entryFrameBytes + bytes}).Fits() {
		return true
	}
	return bytes <= maxCommandBytes+opOverhead && p.takesLargeRequests()
}

// isLarge reports whether a command would fill an entry by itself.
func isLarge(bytes int, f *footprint) bool {
	return bytes > maxPlainBytes || f.weight > maxEntryWeight
}

func (s slot) isLarge() bool {
	return isLarge(len(s.parcel.encoded[s.index]), &s.parcel.prints[s.index])
}

// isReadable reports whether every node will accept an encoded entry.
func isReadable(data []byte, slots []slot) bool {
	if len(data) > command.MaxEntryBytes && slices.ContainsFunc(slots, slot.isLarge) {
		_, err := command.DecodeEntry(data)
		return err == nil
	}
	return command.CheckEntry(data) == nil
}
