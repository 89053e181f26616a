package fsm

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/cespare/xxhash/v2"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/table"
	"github.com/coordd/coordd/internal/testkit/testsize"
)

// snapshotAtVersion returns a small snapshot of a pool that claims to have a machine version.
func snapshotAtVersion(t *testing.T, version uint32) *Snapshot {
	state := startingWorld(t, NewestVersion).log.m.state
	// The deletion marks are all alike, and would be most of the bytes that a test damages in turn.
	for bucket := range uint32(deletionBuckets) {
		if bucket > 1 {
			state.deletions.Remove(bucket)
		}
	}
	state.versions.Put(version, 7)
	state.journal.Settle()
	m := newMachine()
	m.state = state
	return m.Snapshot()
}

func encodeSnapshot(t *testing.T, s *Snapshot) []byte {
	var out bytes.Buffer
	if _, err := s.WriteTo(&out); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

// editSnapshot changes the content of a snapshot and corrects its checksum.
func editSnapshot(data []byte, edit func(content []byte) []byte) []byte {
	content := edit(bytes.Clone(data[:len(data)-checksumBytes]))
	return binary.LittleEndian.AppendUint64(content, xxhash.Sum64(content))
}

func tableOfRows(id byte, rows ...[]byte) table.Snapshot {
	return table.Snapshot{ID: id, Rows: len(rows), Each: slices.Values(rows)}
}

// futureChanges returns changes to a snapshot that a later machine version might make.
func futureChanges(t *testing.T) map[string]func(*Snapshot) []byte {
	changes := map[string]func(*Snapshot){
		"longer header": func(s *Snapshot) { s.header = append(s.header, 1) },
		"table removed": func(s *Snapshot) { s.tables = slices.Delete(s.tables, 11, 12) },
	}
	for i, frozen := range snapshotAtVersion(t, NewestVersion).tables {
		if frozen.ID != newState().versions.ID() {
			changes[fmt.Sprint("other rows in table ", frozen.ID)] = func(s *Snapshot) {
				s.tables[i] = tableOfRows(frozen.ID, []byte{0xff}, []byte{0xff})
			}
		}
	}
	encoders := map[string]func(*Snapshot) []byte{
		"data after the tables": func(s *Snapshot) []byte {
			return editSnapshot(encodeSnapshot(t, s), func(c []byte) []byte { return append(c, 1) })
		},
	}
	for what, change := range changes {
		encoders[what] = func(s *Snapshot) []byte {
			change(s)
			return encodeSnapshot(t, s)
		}
	}
	return encoders
}

func isNewer(err error) bool {
	_, newer := errors.AsType[*command.UnknownFormatError](err)
	return newer
}

func restoreError(data []byte) error { return newMachine().Restore(bytes.NewReader(data)) }

func TestIntactSnapshotOfNewerVersionIsNotDamage(t *testing.T) {
	for what, change := range futureChanges(t) {
		if err := restoreError(change(snapshotAtVersion(t, NewestVersion+1))); !isNewer(err) {
			t.Errorf("%s, in a newer version: %v", what, err)
		}
		if err := restoreError(change(snapshotAtVersion(t, NewestVersion))); err == nil || isNewer(err) {
			t.Errorf("%s, in this version: %v", what, err)
		}
	}
}

func TestSnapshotOfNewerVersionMayHaveLongerRows(t *testing.T) {
	const marker = "\x04long"
	s := snapshotAtVersion(t, NewestVersion+1)
	s.tables[0] = tableOfRows(1, []byte(marker[1:]))
	long := append(binary.AppendUvarint(nil, maxRowBytes+1), make([]byte, maxRowBytes+1)...)
	data := editSnapshot(encodeSnapshot(t, s), func(content []byte) []byte {
		return bytes.Replace(content, []byte(marker), long, 1)
	})
	if err := restoreError(data); !isNewer(err) {
		t.Error(err)
	}
}

func TestDamagedSnapshotIsNeverCalledNewer(t *testing.T) {
	testsize.Slow(t)
	current := encodeSnapshot(t, snapshotAtVersion(t, NewestVersion))
	extended := snapshotAtVersion(t, NewestVersion)
	extended.tables = append(extended.tables, tableOfRows(200, []byte("row")))
	for what, data := range map[string][]byte{
		"current":       current,
		"newer version": encodeSnapshot(t, snapshotAtVersion(t, NewestVersion+1)),
		"newer table":   encodeSnapshot(t, extended),
		"newer format": editSnapshot(current, func(content []byte) []byte {
			return append(content[:len(snapshotMagic)], "\x02anything"...)
		}),
	} {
		err := newMachine().Restore(iotest.OneByteReader(bytes.NewReader(data)))
		if isCurrent := what == "current"; (err == nil) != isCurrent || isNewer(err) == isCurrent {
			t.Errorf("%s, intact: %v", what, err)
		}
		for i := len(snapshotMagic); i < len(data); i++ {
			flipped := bytes.Clone(data)
			flipped[i] ^= 0x42
			for _, damaged := range [][]byte{flipped, data[:i], append(bytes.Clone(data), data[i])} {
				if err := restoreError(damaged); !strings.Contains(fmt.Sprint(err), "damaged") {
					t.Fatalf("%s, damaged at byte %d: %v", what, i, err)
				}
			}
		}
	}
}
