package command

import (
	"slices"
	"testing"
)

// The leader uses CheckEntry and the machine DecodeEntry, so they must agree exactly at the limit.
func TestCheckEntryAgreesWithDecodeEntry(t *testing.T) {
	for _, commands := range []int{
		0, 1, MaxCommandsPerEntry - 1, MaxCommandsPerEntry, MaxCommandsPerEntry + 1,
	} {
		data := AppendEntry(
			nil,
			Entry{
				Term:     1<<64 - 1,
				Now:      1 << 62,
				Commands: slices.Repeat([]Command{{Op: Expire{}}}, commands),
			},
		)
		_, err := DecodeEntry(data)
		if checked := CheckEntry(data); (checked == nil) != (err == nil) ||
			(err == nil) != (commands <= MaxCommandsPerEntry) {
			t.Errorf("%d commands: CheckEntry returned %v, DecodeEntry %v", commands, checked, err)
		}
	}
	data := AppendEntry(nil, Entry{Commands: []Command{{Op: Expire{}}, {Op: Get{Name{Key: "k"}}}}})
	for cut := range data {
		if CheckEntry(data[:cut]) == nil {
			t.Errorf("the first %d of %d bytes pass", cut, len(data))
		}
	}
	if CheckEntry(append(data, 0)) == nil {
		t.Error("an entry with a byte too many passes")
	}
}

func TestCheckEntryAtSizeLimit(t *testing.T) {
	empty := len(
		AppendEntry(
			nil,
			Entry{Commands: []Command{{Op: Set{Name: Name{Key: "k"}, Value: make([]byte, 1<<17)}}}},
		),
	) - 1<<17
	for _, extra := range []int{-1, 0, 1} {
		data := AppendEntry(
			nil,
			Entry{
				Commands: []Command{
					{Op: Set{Name: Name{Key: "k"}, Value: make([]byte, MaxEntryBytes-empty+extra)}},
				},
			},
		)
		if len(data) != MaxEntryBytes+extra {
			t.Fatalf("the entry has %d bytes, not %d more than the limit", len(data), extra)
		}
		if err := CheckEntry(data); (err == nil) != (extra <= 0) {
			t.Errorf("%d bytes more than the limit: %v", extra, err)
		}
		if _, err := DecodeEntry(data); err != nil {
			t.Errorf("an entry of %d bytes in a log does not decode: %v", len(data), err)
		}
	}
}

func TestMaxEntryHeadBytes(t *testing.T) {
	if n := len(AppendEntryHead(nil, 1<<64-1, -1<<63, MaxCommandsPerEntry)); n > MaxEntryHeadBytes {
		t.Errorf("a head has %d bytes", n)
	}
}
