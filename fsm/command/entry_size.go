package command

import (
	"encoding/binary"
	"fmt"
)

// EntrySize is the size of a log entry. The proposer, CheckEntry and DecodeEntry all use its
// methods, so a leader never proposes an entry that a reader would reject.
type EntrySize struct {
	Commands int // including those that the leader adds
	Bytes    int // encoded size, including the header
}

// MaxEntryHeadBytes bounds what AppendEntryHead appends: magic, version, term, instant and number
// of commands.
const MaxEntryHeadBytes = 3 + 3*binary.MaxVarintLen64

// Plus returns the size after adding commands that take bytes in total.
func (s EntrySize) Plus(commands, bytes int) EntrySize {
	return EntrySize{s.Commands + commands, s.Bytes + bytes}
}

// Fits reports whether an entry of this size may be proposed: it has at most MaxCommandsPerEntry
// commands and MaxEntryBytes bytes.
func (s EntrySize) Fits() bool { return s.readable() && s.Bytes <= MaxEntryBytes }

// readable reports whether DecodeEntry accepts an entry of this size. It ignores Bytes, because an
// entry that is in the log must remain readable.
func (s EntrySize) readable() bool { return s.Commands <= MaxCommandsPerEntry }

// CheckEntry returns an error if an encoded entry must not be proposed: it is too large, or
// DecodeEntry would reject it. Payloads are not checked, since a malformed one affects only its own
// command.
func CheckEntry(data []byte) error {
	_, count, rest, err := entryHead(data)
	if err != nil {
		return err
	}
	if !(EntrySize{Commands: count, Bytes: len(data)}).Fits() {
		return fmt.Errorf("an entry of %d bytes is too large; the limit is %d", len(data), MaxEntryBytes)
	}
	for range count {
		if _, rest, err = readFrame(rest); err != nil {
			return err
		}
	}
	if len(rest) > 0 {
		return ErrMalformed
	}
	return nil
}
