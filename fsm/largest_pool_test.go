package fsm

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/ring"
)

// The target of a pool remembers former workers. With the maximum number of partitions and
// thousands of former workers with long ids, it is the largest possible row, and must fit into a
// snapshot.
func TestRestoreLargestPool(t *testing.T) {
	t.Parallel()
	l := newTestLog(t)
	l.must(command.PoolCreate{Pool: "p", Partitions: command.MaxPoolPartitions,
		Settings: command.PoolSettings{Debounce: 1000, Drain: 30_000}})
	record, _ := l.m.state.targets.Get("p")
	table := record.table
	steady := []ring.Member{{ID: "steady", Weight: 64_513}}
	next := func(members []ring.Member) {
		var err error
		if table, err = table.Next(members); err != nil {
			t.Fatal(err)
		}
	}
	next(steady)
	for round := range 24 {
		members := steady
		for i := range 1023 {
			id := fmt.Sprintf("%s-%02d-%04d", strings.Repeat("n", 110), round, i)
			members = append(members, ring.Member{ID: id, Weight: 1})
		}
		next(members)
		next(steady)
	}
	l.m.state.targets.Put("p", targetRecord{table})
	l.must(command.Tick{})
	if row, _ := table.AppendBinary(nil); len(row) < 2<<20 {
		t.Fatalf("the row has only %d bytes", len(row))
	}
	if err := newMachine().Restore(bytes.NewReader(snapshotOf(l.m))); err != nil {
		t.Fatal(err)
	}
}
