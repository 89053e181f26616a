package fsm

import (
	"fmt"
	"slices"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/testkit/testsize"
)

// With -v, the tests in this file print their figures beside those of machine version 15.

func TestCrashLoopInPoolsOfOtherSizes(t *testing.T) {
	t.Parallel()
	for _, healthy := range []int{1, 40} {
		f := newFleet(t, NewestVersion, healthy, unit{})
		f.add(unit{lifetime: 3 * second, newIDs: true})
		f.run(3 * minute)
		if got := f.percent(minute, 3*minute); got > 0 {
			t.Errorf("beside %d workers, %.1f percent were unserved", healthy, got)
		}
	}
}

func TestDeployRightAfterCrash(t *testing.T) {
	t.Parallel()
	type cost struct{ moves, fullest int }
	for _, loops := range []bool{false, true} {
		for _, stopsFirst := range []bool{false, true} {
			name := fmt.Sprintf("loops: %t, stops first: %t", loops, stopsFirst)
			old, got := besideVersion15(t, name, func(version uint32) cost {
				f := newFleet(t, version, 6, unit{})
				bad := f.add(unit{lifetime: 50 * second})
				f.run(51 * second)
				bad.leaves = !loops
				f.run(14 * second)
				f.moves, f.fullest = 0, 0
				for _, u := range f.units[:6] {
					u.leaves = stopsFirst
					f.run(second)
					f.add(unit{})
					f.run(4 * second)
					u.leaves = true
					f.run(2 * second)
				}
				return cost{f.moves, f.fullest}
			})
			if got.fullest > max(old.fullest, 256/6+1) || got.moves > old.moves+256/6 {
				t.Errorf("%s: got %+v; version 15 has %+v", name, got, old)
			}
		}
	}
}

// The workers die if they have more than 60 partitions, so four are too few and eight are enough.
func TestOverloadedPoolTakesNewWorkers(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, newIDs := range []bool{false, true} {
		for _, after := range []int64{5, 20, 33, 47, 90} {
			name := fmt.Sprintf("new IDs: %t, help after %d s", newIDs, after)
			type result struct{ admission, unserved float64 }
			old, got := besideVersion15(t, name, func(version uint32) result {
				f := emptyFleet(t, version, 256)
				for range 4 {
					f.add(unit{newIDs: newIDs})
					f.run(3 * second)
				}
				f.capacity, f.unserved = 60, nil
				f.run(after * second)
				help := []*unit{f.add(unit{}), f.add(unit{}), f.add(unit{}), f.add(unit{})}
				took := f.until(3*minute, f.allOwn(help...))
				f.run(3 * minute)
				return result{float64(took) / second, f.percent(0, 3*minute)}
			})
			if got.admission > old.admission+fleetTTL/second || got.unserved > old.unserved+5 {
				t.Errorf("%s: got %+v; version 15 has %+v", name, got, old)
			}
		}
	}
}

func TestCorrectedReleaseGetsPartitions(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, workers := range []int{1, 4} {
		for _, seconds := range []int64{1, 8, 60} {
			name := fmt.Sprintf("%d workers that die after %d s", workers, seconds)
			type result struct{ unserved, recovery float64 }
			old, got := besideVersion15(t, name, func(version uint32) result {
				f := newFleet(t, version, workers, unit{})
				replace := func(template unit) (added []*unit) {
					for _, u := range f.units[len(f.units)-workers:] {
						added = append(added, f.add(template))
						f.run(3 * second)
						u.leaves = true
					}
					return added
				}
				replace(unit{lifetime: seconds * second, newIDs: true})
				f.run(5 * minute)
				owns := f.allOwn(replace(unit{})...)
				took := f.until(5*minute, func() bool {
					return owns() && f.unserved[len(f.unserved)-1] == 0
				})
				if len(f.delayed) > 0 {
					t.Errorf("%s: innocent partitions were delayed: %v", name, f.delayed)
				}
				return result{f.percent(0, 5*minute), float64(took) / second}
			})
			if got.recovery > max(old.recovery, fleetTTL/second)+2 {
				t.Errorf("%s: got %+v; version 15 has %+v", name, got, old)
			}
		}
	}
}

func TestLongRunningWorkerBeginsCrashLoop(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, workers := range []int{2, 5} {
		for _, seconds := range moreIfFull([]int64{3, 20}, 1, 8, 60) {
			for _, newIDs := range []bool{false, true} {
				f := newFleet(t, NewestVersion, workers, unit{newIDs: newIDs})
				f.units[0].lifetime = seconds * second
				// A worker with a new ID joins before its predecessor's death is noticed, so the count
				// passes to the next but one. The first to wait joins after three more lifetimes.
				settled := max(3*minute, 3*seconds*second+2*fleetTTL)
				took := f.until(settled, func() bool { return f.info("waiting_workers") > 0 })
				f.run(settled + minute - took)
				name := fmt.Sprintf("%d workers, %d s, new IDs: %t", workers, seconds, newIDs)
				t.Logf("%s: the wait began after %d ms; %.1f percent were unserved in the third minute",
					name, took, f.percent(2*minute, 3*minute))
				if took >= settled {
					t.Errorf("%s: no worker waits after %d ms", name, settled)
				}
				if got := f.percent(settled, settled+minute); got > 0 || len(f.delayed) > 0 {
					t.Errorf("%s: %.1f percent were unserved, and %v delayed", name, got, f.delayed)
				}
			}
		}
	}
}

func TestSuspectIsDelayedOnlyInPoolOf100(t *testing.T) {
	t.Parallel()
	for partitions, want := range map[uint32]int{99: 0, 100: 1} {
		f := emptyFleet(t, NewestVersion, partitions)
		for range 4 {
			f.add(unit{})
		}
		f.run(minute)
		f.poison = 7
		f.run(5 * minute)
		if len(f.delayed) != want || f.info("suspects") == 0 {
			t.Errorf("%d partitions: %d suspects, delayed: %v", partitions, f.info("suspects"), f.delayed)
		}
		f.poison = -1
		f.run(6 * minute)
		if f.info("unserved") != 0 || f.w.log.m.state.blame.Len() != 0 {
			t.Errorf("%d partitions: the repaired one is still unserved or blamed", partitions)
		}
	}
}

func TestPartitionThatEndsCommandsIsSuspect(t *testing.T) {
	t.Parallel()
	f := newFleet(t, NewestVersion, 4, unit{closes: true})
	f.poison, f.poisonTakes = 7, 750
	took := f.until(5*minute, func() bool { return f.delayed[7] })
	t.Logf("it was delayed after %d ms", took)
	if took > 2*minute || len(f.delayed) != 1 || f.info("suspects") != 1 {
		t.Errorf("after %d ms, there are %d suspects, and %v", took, f.info("suspects"), f.delayed)
	}
}

func TestParkedSuspectHidesNoOther(t *testing.T) {
	t.Parallel()
	for _, workers := range moreIfFull([]int{4}, 8, 20) {
		f := newFleet(t, NewestVersion, workers, unit{closes: true})
		suspects := func() (partitions []int64) {
			list, _ := f.w.log.must(command.PoolInfo{Pool: "p"})[0].Lookup("suspect_partitions")
			for _, suspect := range list.Elements {
				partition, _ := suspect.Lookup("partition")
				partitions = append(partitions, partition.Integer)
			}
			return partitions
		}
		for _, poison := range []int{7, 44} {
			f.poison, f.poisonTakes = poison, 750
			f.until(10*minute, func() bool { return slices.Equal(suspects(), []int64{int64(poison)}) })
			if got := suspects(); !slices.Equal(got, []int64{int64(poison)}) {
				t.Fatalf("%d workers: the suspects are %v, want %d", workers, got, poison)
			}
			f.w.log.must(command.PoolPark{Pool: "p", Partition: uint32(poison), Reason: "bad record"})
			if f.until(minute, func() bool { return f.info("suspects") > 0 }) < minute {
				t.Fatalf("%d workers: %d is parked, and the suspects are %v", workers, poison, suspects())
			}
		}
	}
}

func TestEarlyEndOfSessionIsDeath(t *testing.T) {
	t.Parallel()
	f := newFleet(t, NewestVersion, 2, unit{})
	l := f.w.log
	l.must(command.SessionOpenEarly{TTLMilliseconds: fleetTTL, EarlyMilliseconds: 3 * second})
	session, opened := command.SessionID{Index: l.m.state.index}, l.m.state.now
	l.must(command.PoolJoin{
		Member: command.PoolMember{Pool: "p", Worker: "gossips", Session: session}, Weight: 1,
	})
	f.run(3 * second)
	l.must(command.SessionEndEarly{Session: session, Renewed: opened})
	if failures := f.failures("gossips"); f.info("lost_workers") != 1 || failures != 1 {
		t.Errorf("%d were lost, and %d failures were counted", f.info("lost_workers"), failures)
	}
}

// Whatever kills workers without regard to their partitions, no grant is delayed.
func TestInnocentPartitionsAreNotDelayed(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for i, template := range []unit{{}, {newIDs: true}, {closes: true}, {grace: 30 * second}} {
		type size struct{ workers, bad int }
		for _, c := range moreIfFull([]size{{4, 2}, {4, 4}, {12, 3}},
			[]size{{3, 3}, {6, 4}, {12, 12}, {20, 10}, {40, 2}, {40, 5}, {40, 20}}...) {
			f := newFleet(t, NewestVersion, c.workers, template)
			for n, u := range f.units[:c.bad] {
				u.lifetime = 2*second + int64(n*n%7)*2750
			}
			f.run(10 * minute)
			if len(f.delayed) > 0 {
				t.Errorf("%+v, case %d: these partitions were delayed: %v", c, i, f.delayed)
			}
		}
	}
}

func TestRestartUnderSameIDCostsWhatItDid(t *testing.T) {
	t.Parallel()
	type cost struct {
		moves    int
		unserved float64
	}
	for _, grace := range []int64{0, 30 * second} {
		for _, planned := range []bool{false, true} {
			name := fmt.Sprintf("grace %d, planned: %t", grace, planned)
			old, got := besideVersion15(t, name, func(version uint32) cost {
				f := newFleet(t, version, 4, unit{grace: grace})
				for _, u := range f.units {
					if planned {
						f.w.log.must(command.PoolLeave{Member: u.member, Restart: 30 * second})
					}
					f.crash(u)
					f.run(20 * second)
				}
				return cost{f.moves, f.percent(0, 80*second)}
			})
			if got != old {
				t.Errorf("%s: got %+v; version 15 has %+v", name, got, old)
			}
		}
	}
}

func TestFirstEarlyDeathKeepsGrace(t *testing.T) {
	t.Parallel()
	f := newFleet(t, NewestVersion, 4, unit{})
	young := f.add(unit{grace: 30 * second})
	f.run(20 * second)
	share := f.owned(young)
	f.moves = 0
	f.crash(young)
	f.run(15 * second)
	if f.owned(young) != share || f.moves != share {
		t.Errorf("it has %d of its %d partitions, after %d grants", f.owned(young), share, f.moves)
	}
}

func TestOutageOfClusterBlamesNoWorker(t *testing.T) {
	t.Parallel()
	for outage, deaths := range map[int64]int{0: 1, 20 * second: 0} {
		f := newFleet(t, NewestVersion, 4, unit{})
		young := f.add(unit{})
		f.run(10 * second)
		share := f.owned(young)
		f.w.log.must(command.Outages{TotalMilliseconds: outage})
		f.crash(young)
		young.leaves = true
		f.run(13 * second)
		got := []int{
			int(f.info("lost_workers")), f.w.log.m.state.blame.Len(), f.failures(young.name),
			len(f.list("lost")), 1 - len(f.list("lost_in_outages")),
		}
		if slices.Min(got) != deaths || slices.Max(got) != deaths {
			t.Fatalf("outage of %d ms: %s", outage, shown(f.w.log.must(command.PoolInfo{Pool: "p"})[0]))
		}
		lost := slices.Concat(f.list("lost"), f.list("lost_in_outages"))[0]
		if string(fieldOf(t, lost, "worker").Text) != young.name ||
			fieldOf(t, lost, "partitions").Integer != int64(share) {
			t.Errorf("outage of %d ms: the lost worker is %s", outage, shown(lost))
		}
	}
}

func TestWhichEndsOfSessionsAreDeaths(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		end  func(command.PoolMember) []command.Op
		lost int64
	}{
		"expired": {func(command.PoolMember) []command.Op { return nil }, 1},
		"closed": {func(m command.PoolMember) []command.Op {
			return []command.Op{command.SessionClose{Session: m.Session}}
		}, 0},
		"crashed": {func(m command.PoolMember) []command.Op {
			return []command.Op{
				command.PoolCondition{Member: m, Number: 1, Crashed: true},
				command.SessionClose{Session: m.Session},
			}
		}, 1},
		"killed": {func(m command.PoolMember) []command.Op {
			return []command.Op{command.SessionKill{Session: m.Session, Reason: "test"}}
		}, 0},
	} {
		f := newFleet(t, NewestVersion, 2, unit{})
		f.crash(f.units[0])
		f.w.log.must(append(c.end(f.units[0].member), command.Expire{})...)
		f.run(12 * second)
		if got := f.info("lost_workers"); got != c.lost {
			t.Errorf("%s: %d workers were lost", name, got)
		}
	}
}
