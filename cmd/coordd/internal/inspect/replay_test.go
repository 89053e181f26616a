package inspect

import (
	"strings"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode/store"
)

// failingLog has three entries, of which the second cannot be applied.
func failingLog(t *testing.T) *Directory {
	n := newNode(t, store.WAL)
	first := n.seal(1, 1, setJob("a"))
	_, hash := n.machine.Hash()
	n.seal(2, 1, command.Tick{HashIndex: first, Hash: hash + 1})
	n.seal(3, 1, setJob("b"))
	return n.stop()
}

func TestReplayGoesOnWithoutApplyingAfterFailure(t *testing.T) {
	var records []Record
	var text strings.Builder
	err := failingLog(t).Replay(func(record Record) error {
		records = append(records, record)
		return WriteRecord(&text, record)
	})
	if err == nil || !strings.Contains(err.Error(), "entry 2 cannot be replayed") {
		t.Errorf("Replay() = %v", err)
	}
	if len(records) != 3 || !records[0].Replayed || records[1].Replayed || records[2].Replayed {
		t.Fatalf("records:\n%s", &text)
	}
	for _, want := range []string{"(cannot be applied: ", "(not replayed)", `value="b"`} {
		if strings.Count(text.String(), want) != 1 {
			t.Errorf("want %q once in:\n%s", want, &text)
		}
	}
}

func TestNoApplyOnlyDecodes(t *testing.T) {
	directory := failingLog(t)
	directory.NoApply = true
	records, lines := replay(t, directory)
	if len(records) != 3 {
		t.Fatalf("%d records, want 3", len(records))
	}
	for i, record := range records {
		if record.Replayed || len(record.Commands) != 1 || strings.Contains(lines[i], "reply") {
			t.Errorf("entry %d: %s", record.Index, lines[i])
		}
	}
}
