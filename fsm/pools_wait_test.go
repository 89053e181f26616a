package fsm

import (
	"fmt"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// failOnce lets a unit's process run for a time and die, and returns when the pool has noticed.
// The unit starts no further process until restart is called.
func (f *fleet) failOnce(u *unit, lifetime int64) {
	u.leaves, u.closes = false, true
	f.until(minute, func() bool { return u.running })
	f.run(lifetime)
	f.w.log.must(append(f.crash(u), command.Expire{})...)
	u.leaves = true
}

func (u *unit) restart() *unit {
	u.leaves = false
	return u
}

// crashLoop adds a unit that has died once for each of the lifetimes.
func (f *fleet) crashLoop(template unit, lifetimes ...int64) *unit {
	u := f.add(template)
	for _, lifetime := range lifetimes {
		f.failOnce(u, lifetime)
	}
	return u
}

// wantWait checks for how long a unit that joins now must wait. A share follows a join after up
// to two seconds, and the end of a wait after the debounce.
func (f *fleet) wantWait(u *unit, wait int64) {
	f.t.Helper()
	if took := f.until(5*minute, f.allOwn(u)); took < wait || took > wait+2*second {
		f.t.Errorf("%s got its share after %d ms, want a wait of %d ms", u.name, took, wait)
	}
}

func TestReplacementWaitsAfterSecondFailure(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		lifetimes []int64
		wait      int64
	}{
		{[]int64{20 * second}, 0},
		{[]int64{20 * second, 2 * second}, 10 * second},
		{[]int64{2 * second, 20 * second}, 40 * second},
		{[]int64{2 * second, 100 * second}, 180 * second},
		{[]int64{2 * second, 20 * second, 2 * second}, 40 * second}, // no less than it had to wait
		{[]int64{2 * second, 119 * second}, 180 * second},
		{[]int64{2 * second, 123 * second}, 0},                         // it was proven
		{[]int64{2 * second, 20 * second, 155 * second}, 180 * second}, // its wait proves nothing
		{[]int64{2 * second, 20 * second, 165 * second}, 0},
		{[]int64{fleetTick, fleetTick}, 10 * second}, // both died while starting
	} {
		for _, newIDs := range []bool{false, true} {
			t.Run(fmt.Sprint(c.lifetimes, " new IDs: ", newIDs), func(t *testing.T) {
				f := newFleet(t, NewestVersion, 2, unit{})
				f.wantWait(f.crashLoop(unit{newIDs: newIDs}, c.lifetimes...).restart(), c.wait)
			})
		}
	}
}

func TestOnlyOneWorkerReplacesDeadOne(t *testing.T) {
	t.Parallel()
	t.Run("the ID has returned", func(t *testing.T) {
		f := newFleet(t, NewestVersion, 2, unit{})
		f.crashLoop(unit{}, second, 20*second).restart()
		f.run(second)
		f.wantWait(f.add(unit{}), 0)
	})
	t.Run("the ID returns after a new worker", func(t *testing.T) {
		f := newFleet(t, NewestVersion, 2, unit{})
		looping := f.crashLoop(unit{}, second, 20*second)
		first, other := f.add(unit{}), f.add(unit{})
		f.wantWait(other, 0)
		f.wantWait(looping.restart(), 40*second)
		if f.owned(first) == 0 || f.failures(first.name) != 2 || f.failures(other.name) != 0 {
			t.Errorf("the new workers have %d and %d failures", f.failures(first.name),
				f.failures(other.name))
		}
	})
	t.Run("another worker restarts", func(t *testing.T) {
		f := newFleet(t, NewestVersion, 2, unit{})
		f.crashLoop(unit{}, second, 20*second)
		f.w.log.must(command.PoolLeave{Member: f.units[0].member, Restart: 30 * second})
		f.crash(f.units[0])
		f.run(2 * second)
		f.wantWait(f.add(unit{}), 40*second)
	})
}

func TestFailuresAreForgottenAfterFiveMinutes(t *testing.T) {
	t.Parallel()
	for pause, wait := range map[int64]int64{299 * second: 40 * second, 300 * second: 0} {
		for _, newIDs := range []bool{false, true} {
			f := newFleet(t, NewestVersion, 2, unit{})
			looping := f.crashLoop(unit{newIDs: newIDs}, second, 20*second)
			f.run(pause)
			f.wantWait(looping.restart(), wait)
			if rows := f.w.log.m.state.streaks.Len(); wait == 0 && rows > 0 {
				t.Errorf("%d streaks are still stored", rows)
			}
		}
	}
}

func TestProvenWorkerReturnsWithoutWait(t *testing.T) {
	t.Parallel()
	for served, wait := range map[int64]int64{115 * second: 10 * second, 121 * second: 0} {
		f := newFleet(t, NewestVersion, 2, unit{})
		u := f.crashLoop(unit{}, second, second).restart()
		f.wantWait(u, 10*second)
		f.run(served)
		u.leaves = true
		f.until(minute, func() bool { return !u.running })
		f.wantWait(u.restart(), wait)
	}
}

// A supervisor kills a worker whose probe fails, before or after that has lost its share.
func TestDeathOfUnhealthyWorkerIsTheSameFailure(t *testing.T) {
	t.Parallel()
	for _, unhealthyFor := range []int64{5 * second, 30 * second} {
		f := newFleet(t, NewestVersion, 4, unit{})
		u := f.units[0]
		u.unhealthy = true
		f.failOnce(u, unhealthyFor)
		u.unhealthy = false
		f.wantWait(u.restart(), 0)

		u.unhealthy = true // The failure of the next process is the second.
		f.failOnce(u, unhealthyFor)
		u.unhealthy = false
		if took := f.until(5*minute, f.allOwn(u.restart())); took < minWaitMs {
			t.Errorf("after two failures, the worker got its share in %d ms", took)
		}
	}
}

func TestWhatEndsWaits(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		event func(f *fleet)
		ends  bool
	}{
		"nothing":             {func(*fleet) {}, false},
		"a proven one dies":   {func(f *fleet) { f.failOnce(f.units[0], 0) }, true},
		"a young one dies":    {func(f *fleet) { f.failOnce(f.add(unit{}), second) }, true},
		"one is unhealthy":    {func(f *fleet) { f.units[0].unhealthy = true }, true},
		"a proven one leaves": {func(f *fleet) { f.units[0].leaves = true }, false},
		"all are unhealthy": {func(f *fleet) {
			f.units[0].unhealthy, f.units[1].unhealthy = true, true
		}, true},
		"all proven ones leave": {func(f *fleet) {
			f.until(minute, f.allOwn(f.add(unit{})))
			f.units[0].leaves, f.units[1].leaves = true, true
		}, true},
	} {
		f := newFleet(t, NewestVersion, 2, unit{})
		waiting := f.crashLoop(unit{}, second, minute).restart()
		f.run(5 * second)
		c.event(f)
		if f.run(15 * second); (f.owned(waiting) > 0) != c.ends {
			t.Errorf("%s: the waiting worker has %d partitions", name, f.owned(waiting))
		}
	}
}

func TestSecondCrashLoopEndsNoWaitOnceItIsCounted(t *testing.T) {
	t.Parallel()
	f := newFleet(t, NewestVersion, 2, unit{})
	other := f.crashLoop(unit{}, second).restart()
	f.run(second)
	waiting := f.crashLoop(unit{}, second, 30*second).restart()
	f.run(second)
	f.failOnce(other, 0)
	f.wantWait(waiting, 59*second)
}

func TestGraceIsLostOnlyIfReplacementWaits(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		age       int64
		lifetimes []int64
		reserved  bool
	}{
		"first failure":    {10 * minute, []int64{5 * second}, true},
		"second failure":   {10 * minute, []int64{5 * second, 5 * second}, false},
		"no proven worker": {minute, []int64{5 * second, 5 * second}, true},
	} {
		f := emptyFleet(t, NewestVersion, 256)
		f.add(unit{})
		f.run(10 * second)
		f.idle(c.age)
		u := f.crashLoop(unit{grace: 30 * second}, c.lifetimes...)
		if f.run(second); (f.info("unserved") > 0) != c.reserved {
			t.Errorf("%s: %d partitions are unserved", name, f.info("unserved"))
		}
		if c.reserved {
			f.wantWait(u.restart(), 0)
		}
	}
}

func TestWaitIsShownToOperatorsAndWorker(t *testing.T) {
	t.Parallel()
	f := newFleet(t, NewestVersion, 2, unit{})
	u := f.crashLoop(unit{newIDs: true}, second, 20*second).restart()
	f.run(10*second + fleetTick)
	remaining := func(u *unit) int64 {
		wait, _ := f.w.log.must(command.PoolAssignment{Member: u.member})[0].Lookup("wait_ms")
		return wait.Integer
	}
	worker, end := f.list("workers")[2], f.info("now_ms")+30*second
	if remaining(u) != 30*second || remaining(f.units[0]) != 0 ||
		f.info("wait_ms") != 40*second || f.info("wait_until_ms") != end ||
		fieldOf(t, worker, "waiting_until_ms").Integer != end ||
		fieldOf(t, worker, "failures").Integer != 2 ||
		string(fieldOf(t, worker, "failed_worker").Text) != "w2-1" {
		t.Errorf("%d ms remain in %s", remaining(u), shown(f.w.log.must(command.PoolInfo{Pool: "p"})[0]))
	}
	f.run(30*second + 122*second)
	if worker = f.list("workers")[2]; remaining(u) != 0 || f.info("wait_ms") != 0 ||
		fieldOf(t, worker, "failures").Integer != 0 {
		t.Errorf("once it is proven, the worker is %s", shown(worker))
	}
}

func TestRaiseOfVersionEndsOldWait(t *testing.T) {
	t.Parallel()
	f := newFleet(t, versions.Jobs, 2, unit{})
	u := f.crashLoop(unit{}, minute).restart()
	if f.run(10 * second); f.info("waiting_workers") != 1 {
		t.Fatal("no worker waits at version 16")
	}
	f.w.log.must(command.RaiseVersion{Version: versions.Failures})
	f.wantWait(u, 0)
	f.failOnce(u, 0)
	f.failOnce(u, second)
	f.wantWait(u.restart(), 10*second) // so the workers of version 16 count as proven
}

func TestStreaksAreBounded(t *testing.T) {
	t.Parallel()
	f := emptyFleet(t, NewestVersion, 1)
	l := f.w.log
	for i := range maxStreaks + 10 {
		l.now++
		l.must(command.SessionOpen{TTLMilliseconds: fleetTTL})
		member := command.PoolMember{
			Pool: "p", Worker: fmt.Sprint(i), Session: command.SessionID{Index: l.m.state.index},
		}
		l.must(command.PoolJoin{Member: member, Weight: 1},
			command.PoolCondition{Member: member, Number: 1, Crashed: true},
			command.SessionClose{Session: member.Session}, command.Expire{})
	}
	last := maxStreaks + 9
	if l.m.state.streaks.Len() != maxStreaks || f.failures("0") != 0 ||
		f.failures(fmt.Sprint(last)) != last+1 {
		t.Errorf("there are %d streaks, and the last has %d failures", l.m.state.streaks.Len(),
			f.failures(fmt.Sprint(last)))
	}
	l.must(command.PoolDelete{Pool: "p", Incarnation: f.w.record().incarnation})
	if err := checkInvariants(l.m); err != nil || l.m.state.streaks.Len() > 0 {
		t.Errorf("the deleted pool has %d streaks: %v", l.m.state.streaks.Len(), err)
	}
}
