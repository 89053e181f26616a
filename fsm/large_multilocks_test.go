package fsm

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/coordd/coordd/fsm/command"
)

func manyNames(count int) (names []string) {
	for i := range count {
		names = append(names, fmt.Sprint("order:", i))
	}
	return names
}

// One entry releases a lock of very many names, and the next entry grants them to the first waiter.
func TestLargeMultiLockIsGrantedInNextEntry(t *testing.T) {
	l := raised(t)
	by := l.credentials(80_000_000)
	names := manyNames(command.MaxNamesPerLock)
	l.must(hold(by, names...), waiting(by, 9000, names...), waiting(by, 9000, names[7]))
	asked := l.index
	outcome := func(offset uint32) string {
		id := command.WaiterID{Index: asked, Offset: offset}
		return holdClass(l.m.readOne(command.HoldOutcome{Name: names[7], Waiter: id}))
	}
	release := func(offset uint32) {
		t.Helper()
		hold := command.HoldRef{Waiter: command.WaiterID{Index: asked, Offset: offset}}
		l.must(command.HoldRelease{Name: names[0], Hold: hold, By: by})
		if next := outcome(offset + 1); next != "queued" || !l.m.HasWork() {
			t.Errorf("%s after the end of %d names, work %t", next, len(names), l.m.HasWork())
		}
		l.do(command.Tick{})
		if next := outcome(offset + 1); next != "granted x1" {
			t.Errorf("%s in the next entry", next)
		}
		if err := checkInvariants(l.m); err != nil {
			t.Fatal(err)
		}
	}
	release(0)
	release(1)
	if l.m.HasWork() {
		t.Error("the machine still has work")
	}
}

// A waiter for a thousand names is not checked once per released name, which would take half a
// second.
func TestLargeMultiLockWaiterIsCheckedOnce(t *testing.T) {
	l := raised(t)
	by, names := l.credentials(80_000_000), manyNames(command.MaxNamesPerLock)
	l.must(hold(by, names[1:]...), hold(by, names[0]), waiting(by, 9000, names...))
	first := command.HoldRef{Waiter: command.WaiterID{Index: l.index}}
	l.must(command.HoldRelease{Name: names[1], Hold: first, By: by})
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	l.do(command.Tick{})
	runtime.ReadMemStats(&after)
	// Each check allocates a list of a thousand names.
	taken := (after.TotalAlloc - before.TotalAlloc) >> 20
	if _, _, _, waiters := l.m.Counts(); waiters != len(names) || taken > 10 {
		t.Errorf("%d waiters are left, and %d MiB were allocated", waiters, taken)
	}
}

// Expire counts names, not locks, against its limit.
func TestExpireLimitCountsMultiLockNames(t *testing.T) {
	l := raised(t)
	const locks, each = 20, 300
	l.fill(locks, func(i int) command.Op {
		op := command.HoldAcquire{TTLMilliseconds: 60_000}
		for j := range each {
			op.Names = append(op.Names, fmt.Sprint(i, ":", j))
		}
		return op
	})
	l.now += 60_000
	for range locks {
		applied := l.seal(command.Command{Op: command.Expire{}})
		if ends := endsOf(applied.Events); ends > each {
			t.Fatalf("an entry ended holds of %d names", ends)
		}
	}
	if _, held, _, _ := l.m.Counts(); held != 0 {
		t.Errorf("%d names are held", held)
	}
}
