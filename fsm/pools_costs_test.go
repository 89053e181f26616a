package fsm

import (
	"fmt"
	"slices"
	"testing"

	"github.com/coordd/coordd/internal/testkit/testsize"
)

// These tests measure what failures cost in a fleet, as the percentage of unserved partitions. The
// limits are what the rules are known to cost. With -v, the tests print their figures.

// periods are the ends of the periods in which costs are measured.
var periods = []int64{2 * minute, 10 * minute, 20 * minute}

// wantCosts runs the fleet for as many periods as there are limits. It allows a tenth more than
// each, because a small change in timing moves one crash into another period.
func (f *fleet) wantCosts(limits ...float64) {
	f.t.Helper()
	f.run(periods[len(limits)-1])
	var from int64
	for i, limit := range limits {
		got := f.percent(from, periods[i])
		f.t.Logf("until minute %d: %.1f%%", periods[i]/minute, got)
		if got > 1.1*limit+0.1 {
			f.t.Errorf("until minute %d, %.1f%% were unserved, want %.1f%%", periods[i]/minute, got, limit)
		}
		from = periods[i]
	}
	if delete(f.delayed, uint32(f.poison)); len(f.delayed) > 0 {
		f.t.Errorf("innocent partitions were delayed: %v", f.delayed)
	}
}

var unitKinds = map[string]unit{
	"same ID": {}, "new IDs": {newIDs: true}, "grace": {grace: 30 * second},
	"closes": {closes: true, newIDs: true}, "only with work": {needsWork: true},
	"without reports": {old: true, newIDs: true},
}

func TestCostOfCrashLoops(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	lifetimes := []int64{second, 8 * second, minute}
	for _, c := range []struct {
		loops  int
		kind   string
		limits [3][2]float64 // by lifetime and period
	}{
		{1, "same ID", [3][2]float64{{2.9, 0}, {2.8, 0}, {1.4, 0.4}}},
		{1, "new IDs", [3][2]float64{{11.6, 0}, {5.6, 0}, {1.4, 1.1}}},
		{1, "without reports", [3][2]float64{{11.6, 0}, {5.6, 0}, {1.4, 1.1}}},
		{1, "grace", [3][2]float64{{3, 0}, {2.9, 0}, {1.5, 0.4}}},
		{1, "closes", [3][2]float64{}},
		{1, "only with work", [3][2]float64{{4.8, 0.7}, {3.9, 0.9}, {1.2, 1.1}}},
		{2, "same ID", [3][2]float64{{2.7, 0}, {2.8, 0}, {1.4, 0.3}}},
		{2, "new IDs", [3][2]float64{{9.9, 0}, {5.5, 0}, {1.4, 1}}},
		{2, "grace", [3][2]float64{{2.9, 0}, {2.8, 0}, {1.4, 0.3}}},
		{2, "closes", [3][2]float64{}},
		{2, "only with work", [3][2]float64{{4.7, 0.6}, {4.2, 0.8}, {1.4, 1.1}}},
	} {
		for i, lifetime := range lifetimes {
			t.Run(fmt.Sprintf("%d loops of %d ms, %s", c.loops, lifetime, c.kind), func(t *testing.T) {
				f := newFleet(t, NewestVersion, 4*c.loops, unit{})
				f.addLoops(c.loops, unitKinds[c.kind], lifetime)
				f.wantCosts(c.limits[i][:]...)
			})
		}
	}
}

func (f *fleet) addLoops(count int, template unit, lifetime int64) {
	template.lifetime = lifetime
	for range count {
		f.add(template)
		f.run(500)
	}
}

func TestCostOfCrashLoopsInThirdOfPool(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, loops := range moreIfFull([]int{1, 4}, 2, 10) {
		for _, kind := range []string{"same ID", "new IDs", "grace", "only with work"} {
			for _, lifetime := range []int64{second, 8 * second, minute} {
				f := newFleet(t, NewestVersion, 2*loops, unit{})
				f.addLoops(loops, unitKinds[kind], lifetime)
				f.run(10 * minute)
				got := f.percent(2*minute, 10*minute)
				t.Logf("%d loops of %d ms, %s: %.1f%%", loops, lifetime, kind, got)
				if got > 2 {
					t.Errorf("%d loops of %d ms, %s: %.1f%% were unserved", loops, lifetime, kind, got)
				}
			}
		}
	}
}

// A new worker can take the count of a crash loop with new IDs. That loop then begins again with a
// first failure, which also ends the wait of the other.
func TestCostOfScalingOutBesideCrashLoops(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for delay := int64(0); delay < 12*second; delay += 2 * second {
		f := newFleet(t, NewestVersion, 4, unit{})
		f.addLoops(2, unit{newIDs: true}, 12*second)
		f.run(3*minute + delay)
		f.unserved = nil
		added := []*unit{f.add(unit{}), f.add(unit{}), f.add(unit{}), f.add(unit{})}
		f.run(3 * second)
		waiting := len(slices.DeleteFunc(added, func(u *unit) bool { return f.owned(u) > 0 }))
		f.run(5 * minute)
		first, later := f.percent(0, 2*minute), f.percent(2*minute, 5*minute)
		t.Logf("after %d ms: %d waited; %.1f%% and then %.1f%%", delay, waiting, first, later)
		if waiting > 2 || first > 6 || later > 0 {
			t.Errorf("after %d ms: %d new workers waited, and %.1f%% and then %.1f%% were unserved",
				delay, waiting, first, later)
		}
	}
}

func TestCostOfProvenWorkerThatBeginsToLoop(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for lifetime, limit := range map[int64]float64{3 * second: 8, 20 * second: 6.5} {
		f := newFleet(t, NewestVersion, 5, unit{newIDs: true})
		f.units[0].lifetime = lifetime
		f.wantCosts(limit, 0)
	}
}

func TestCostOfBadPartition(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, c := range []struct {
		workers int
		kind    string
		takes   int64 // from the grant to the death
		limits  []float64
		suspect bool
	}{
		{2, "same ID", 0, []float64{92.8, 96.6, 96.6}, false},
		{2, "new IDs", 0, []float64{48.3, 12.1, 1.3}, true},
		{2, "grace", 0, []float64{59.5, 55.6, 55.8}, false},
		{2, "closes", 0, []float64{0, 0, 0}, false},
		{4, "same ID", 0, []float64{32.8, 4.8, 0.8}, true},
		{4, "new IDs", 0, []float64{24.1, 0.8, 0.7}, true},
		{4, "grace", 0, []float64{39, 16.6, 0.8}, true},
		{4, "closes", 0, []float64{0, 0, 0}, true},
		{20, "same ID", 0, []float64{4.7, 0.2, 0.1}, true},
		{20, "new IDs", 0, []float64{4.6, 0.2, 0.1}, true},
		{20, "grace", 0, []float64{4.8, 0.3, 0.1}, true},
		{20, "closes", 0, []float64{0.1, 0, 0}, true},
		{4, "same ID", 20 * second, []float64{8.4, 9.5, 8.2}, false},
		{4, "same ID", 45 * second, []float64{6.5, 5.5, 6.2}, false},
	} {
		name := fmt.Sprintf("%d workers, %s, kills after %d ms", c.workers, c.kind, c.takes)
		t.Run(name, func(t *testing.T) {
			f := newFleet(t, NewestVersion, c.workers, unitKinds[c.kind])
			f.poison, f.poisonTakes = 7, c.takes
			f.wantCosts(c.limits...)
			if c.suspect && f.info("suspects") != 1 {
				t.Errorf("there are %d suspects", f.info("suspects"))
			}
		})
	}
}

// The workers die if they have more than 60 partitions, so four are too few and eight are enough.
func TestCostOfOverloadOfProvenWorkers(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, newIDs := range []bool{false, true} {
		for _, after := range []int64{5, 33, 90} {
			name := fmt.Sprintf("new IDs: %t, help after %d s", newIDs, after)
			type result struct{ admission, unserved float64 }
			old, got := besideVersion15(t, name, func(version uint32) result {
				f := newFleet(t, version, 4, unit{newIDs: newIDs})
				f.capacity = 60
				f.run(after * second)
				took := f.until(5*minute,
					f.allOwn(f.add(unit{}), f.add(unit{}), f.add(unit{}), f.add(unit{})))
				f.run(5 * minute)
				return result{float64(took) / second, f.percent(0, 5*minute)}
			})
			if got.admission > old.admission+1 || got.unserved > old.unserved+0.5 {
				t.Errorf("%s: got %+v; version 15 has %+v", name, got, old)
			}
		}
	}
}
