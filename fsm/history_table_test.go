package fsm

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
	"github.com/coordd/coordd/internal/testkit/testsize"
)

// checkHistory checks that the rows and the index by name agree.
func (c *consistency) checkHistory(s *state) {
	t, byName, aged := s.history, map[nameKey]ageList{}, 0
	t.rows.All(func(key historyKey, _ pastRecord) bool {
		ages := byName[key.name]
		ages.push(key.age)
		byName[key.name] = ages
		if name, found := s.historyAges.Get(key.age); found && name == key.name {
			aged++
		}
		return true
	})
	c.expect(aged == s.historyAges.Len() &&
		(s.atLeast(versions.CompactLocks) || aged == t.rows.Len()),
		"%d of %d past holders have one of %d ages", aged, t.rows.Len(), s.historyAges.Len())
	c.expect(len(byName) == t.byName.Len(), "%d names are listed, not %d", t.byName.Len(), len(byName))
	for name, want := range byName {
		got, _ := t.byName.Get(name)
		c.expect(got.count == want.count && bytes.Equal(got.varints, want.varints),
			"%q has other past holders by name", name.key)
	}
}

func addPast(s *state, name string) (evicted uint64) {
	return s.history.add(historyKey{keyOf(command.Name{Key: name}), s.nextRevision()}, &pastRecord{})
}

// Eviction order must survive a rollback, and a restore from a snapshot that was written while the
// history changed.
func TestFullHistoryEvictsOldestRow(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	m, restored := newMachine(), newMachine()
	s := m.state
	for i := range command.MaxHistory {
		addPast(s, fmt.Sprint(i%40_000))
	}
	snapshot, sum := m.Snapshot(), s.journal.Sum()
	s.begin()
	for range 3 * command.MaxHistoryPerLock {
		addPast(s, "0")
	}
	s.rollBack()
	if s.journal.Sum() != sum {
		t.Error("the rollback changed the hash")
	}
	addMore := func(s *state) {
		for i := range uint64(50_000) {
			if age := addPast(s, fmt.Sprint(i)); age != i+1 {
				t.Fatalf("evicted the row of age %d, want %d", age, i+1)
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
	addMore(restored.state)
	if restored.state.journal.Sum() != s.journal.Sum() {
		t.Error("the restored machine has a different hash")
	}
}
