package fsm

import (
	"fmt"
	"slices"
	"testing"

	"github.com/coordd/coordd/fsm/command"
)

func TestHealthyWorkerLeavesBesideHungOnes(t *testing.T) {
	for _, test := range []struct {
		hung    int
		moves   uint32
		drainMs int64
	}{
		{hung: 1, moves: 4, drainMs: command.MaxDrain}, // No drain becomes overdue.
		{hung: 1, moves: 2, drainMs: command.MaxDrain},
		{hung: 1, moves: 1, drainMs: 500},
		{hung: 2, moves: 4, drainMs: 500},
	} {
		for _, warmup := range []int64{0, 100} {
			t.Run(fmt.Sprintf("%+v warmup %d", test, warmup), func(t *testing.T) {
				w := newWorld(t, t, 72, command.PoolSettings{Drain: test.drainMs, Moves: test.moves})
				w.staff(3, command.PoolJoin{})
				w.setPolicy(command.PoolPolicy{Warmup: warmup})
				work := func(rounds int) {
					for range rounds {
						w.renew()
						w.pass(100)
						for _, worker := range w.workers()[test.hung:] {
							w.acknowledge(worker, false)
						}
					}
				}
				w.start("w3", command.PoolJoin{})
				work(3)
				w.seal(command.PoolLeave{Member: w.member("w2")})
				work(80)
				if w.owners()["w2"] != 0 {
					t.Errorf("the healthy worker has not left: %v", w.owners())
				}
				w.settle() // The hung workers recover.
			})
		}
	}
}

// The worker releases each partition at once, unless its function hangs.
func TestHungFunctionKeepsOnlyItsPartition(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		owned, hung int
		moves       uint32
	}{
		{12, 4, 0}, {12, 11, 0}, {2, 1, 0}, {120, 23, 0}, {120, 24, 0}, {120, 40, 0}, {12, 4, 1},
	} {
		for _, warmup := range []int64{0, 100} {
			t.Run(fmt.Sprintf("%+v warmup %d", test, warmup), func(t *testing.T) {
				settings := command.PoolSettings{Drain: 500, Moves: test.moves}
				w := newWorld(t, t, 3*test.owned, settings)
				w.staff(3, command.PoolJoin{})
				w.setPolicy(command.PoolPolicy{Warmup: warmup})
				hung := map[int]bool{}
				for i, part := range w.parts() {
					if part.owner == "w0" && len(hung) < test.hung {
						hung[i] = true
					}
				}
				w.seal(command.PoolLeave{Member: w.member("w0")})
				for range 5*test.hung + 3*test.owned {
					w.renew()
					w.pass(100)
					release := command.PoolAcknowledge{Member: w.member("w0")}
					for i, part := range w.parts() {
						if part.owner == "w0" && part.draining != 0 && !hung[i] {
							w.released[i] = true
							release.Releases = append(release.Releases,
								command.Release{Partition: uint32(i), Token: part.token})
						}
					}
					w.seal(release)
				}
				if got := w.owners()["w0"]; got != test.hung {
					t.Errorf("the worker keeps %d partitions", got)
				}
			})
		}
	}
}

// The hung worker keeps beginning drains, and none of them may hold the pool's only slot.
func TestHungWorkerTakesNoFurtherSlots(t *testing.T) {
	t.Parallel()
	w := newWorld(t, t, 72, command.PoolSettings{Drain: 10_000, Moves: 1})
	w.staff(3, command.PoolJoin{})
	w.seal(command.PoolLeave{Member: w.member("w0")})
	for range 50 {
		w.renew()
		w.pass(500)
	}
	w.seal(command.PoolLeave{Member: w.member("w1")})
	for range 24 {
		w.acknowledge("w1", false)
	}
	if stats := w.stats(); w.owners()["w1"] != 0 || stats.Draining != 3 || stats.Overdue != 2 {
		t.Errorf("the owners are %v, with %+v", w.owners(), stats)
	}
}

// The preparations for the partitions of the hung worker are slow, and those for the other fast.
func TestPreparationsForHungWorkerTakeNoSlots(t *testing.T) {
	t.Parallel()
	for _, moves := range []uint32{1, 4} {
		w := newWorld(t, t, 120, command.PoolSettings{Drain: 500, Moves: moves})
		w.staff(4, command.PoolJoin{})
		w.setPolicy(command.PoolPolicy{Warmup: command.MaxWarmup})
		prepare := func(owner string) {
			for _, next := range []string{"w1", "w2", "w3"} {
				ready := w.readiness(next)
				ready.Partitions = slices.DeleteFunc(ready.Partitions,
					func(r command.Release) bool { return w.parts()[r.Partition].owner != owner })
				w.seal(ready)
			}
		}
		w.seal(command.PoolLeave{Member: w.member("w0")})
		for range 4 {
			prepare("w0")
			w.renew()
			w.pass(600)
		}
		w.seal(command.PoolLeave{Member: w.member("w1")})
		for range 30 {
			prepare("w1")
			w.acknowledge("w1", false)
		}
		if stats := w.stats(); w.owners()["w1"] != 0 || stats.Preparing > 1 {
			t.Errorf("%d moves: the owners are %v, with %+v", moves, w.owners(), stats)
		}
	}
}

func TestHungNextOwnerLeavesSlotsForOtherPreparations(t *testing.T) {
	w := newPolicyWorld(t, t, 72, 4, command.PoolPolicy{})
	w.staff(2, command.PoolJoin{})
	w.setPolicy(command.PoolPolicy{Warmup: command.MaxWarmup})
	w.start("hung", command.PoolJoin{})
	w.start("w2", command.PoolJoin{})
	for range 40 {
		w.seal(w.readiness("w2"))
		w.acknowledge("w0", false)
		w.acknowledge("w1", false)
	}
	if got := w.owners()["w2"]; got != 18 {
		t.Errorf("the healthy worker owns %d partitions, want 18", got)
	}
}
