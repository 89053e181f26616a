package fsm

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// checkHistory checks that the list by age and the index by name agree.
func (c *consistency) checkHistory(s *state) {
	t, byName, rows, aged := s.history, map[nameKey][]*historyRow{}, 0, 0
	for r := t.root.newer; r != &t.root; r = r.newer {
		c.expect(r.older.newer == r && r.older.key.age < r.key.age, "%v is out of order", r.key)
		byName[r.key.name] = append(byName[r.key.name], r)
		rows++
		if name, found := s.historyAges.get(r.key.age); found && name == r.key.name {
			aged++
		}
	}
	c.expect(rows == t.rows && aged == s.historyAges.len() &&
		(s.atLeast(versions.CompactLocks) || aged == rows),
		"%d past holders, counted as %d; %d have one of %d ages", rows, t.rows, aged, s.historyAges.len())
	c.expect(len(byName) == t.byName.Len(), "%d names are listed, not %d", t.byName.Len(), len(byName))
	for name, list := range byName {
		c.expect(slices.Equal(list, t.of(name)), "%q has other past holders by name", name.key)
	}
}

func addPast(s *state, name string) (dropped *historyRow) {
	key := historyKey{keyOf(command.Name{Key: name}), s.nextRevision()}
	return s.history.add(&historyRow{key: key, packedPast: s.history.pack(&pastRecord{})})
}

// Eviction order must survive a rollback, and a restore from a snapshot that was written while the
// history changed.
func TestFullHistoryEvictsOldestRow(t *testing.T) {
	t.Parallel()
	m, restored := New(), New()
	s := m.state
	for i := range command.MaxHistory {
		addPast(s, fmt.Sprint(i%40_000))
	}
	snapshot, sum := m.Snapshot(), s.sum
	s.begin()
	for range 3 * command.MaxHistoryPerLock {
		addPast(s, "0")
	}
	if s.rollBack(); s.sum != sum {
		t.Error("the rollback changed the hash")
	}
	addMore := func(s *state) {
		for i := range uint64(50_000) {
			if dropped := addPast(s, fmt.Sprint(i)); dropped.key.age != i+1 {
				t.Fatalf("evicted the row of age %d, want %d", dropped.key.age, i+1)
			}
		}
	}
	addMore(s)
	var file bytes.Buffer
	if _, err := snapshot.WriteTo(&file); err != nil {
		t.Fatal(err)
	}
	if err := restored.Restore(&file); err != nil {
		t.Fatal(err)
	}
	if addMore(restored.state); restored.state.sum != s.sum {
		t.Error("the restored machine has a different hash")
	}
}
