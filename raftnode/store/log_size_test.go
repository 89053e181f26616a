package store

import (
	"testing"

	"github.com/hashicorp/raft"
)

func TestSizedLog(t *testing.T) {
	w := &sizedLog{LogStore: raft.NewInmemStore()}
	if _, ok := w.entriesWithin(1); ok || w.bytesAfter(0) != 0 {
		t.Error("an empty log has a size")
	}
	store := func(from, to uint64, size int) {
		for index := from; index <= to; index++ {
			if err := w.StoreLog(&raft.Log{Index: index, Data: make([]byte, size)}); err != nil {
				t.Fatal(err)
			}
		}
	}
	store(101, 1100, 100)
	store(1101, 1200, 256<<10)
	if _, ok := w.entriesWithin(100 << 20); ok {
		t.Error("entriesWithin succeeded for more bytes than were stored")
	}
	for _, entries := range []uint64{20, 40, 80} {
		bytes := int64(entries) * 256 << 10
		if got, ok := w.entriesWithin(bytes); !ok || got > entries || got+4 < entries {
			t.Errorf("%d entries fit into %d bytes, want about %d", got, bytes, entries)
		}
		if got := w.bytesAfter(1200 - entries); got < bytes || got > bytes+sampleBytes {
			t.Errorf("%d bytes follow entry %d, want about %d", got, 1200-entries, bytes)
		}
	}
	store(1150, 1200, 256<<10) // by a new leader
	if got, ok := w.entriesWithin(sampleBytes); !ok || got > 4 {
		t.Errorf("after an overwrite, the newest MiB has %d entries", got)
	}
}
