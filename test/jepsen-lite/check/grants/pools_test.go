//go:build integration

package grants

import "testing"

// poolLog builds the log of a pool with four partitions and a debounce time of 100 ms.
type poolLog struct{ *logBuilder }

func newPoolLog() poolLog {
	w := poolLog{begin()}
	w.entry(one(Command{Kind: poolCreate, Pool: "p", Partitions: 4, Debounce: 100}))
	return w
}

func (w poolLog) copy() poolLog { return poolLog{w.logBuilder.copy()} }

// joins appends an entry in which a worker joins.
func (w poolLog) joins(worker string, weight int) poolLog {
	w.entry(one(Command{Kind: poolJoin, Pool: "p", Worker: worker, Weight: weight, Grace: 500}),
		Event{Type: "pool_worker", Pool: "p", Worker: worker, Reason: "joined"})
	return w
}

// worker appends an entry with a worker event.
func (w poolLog) worker(worker, justified string) poolLog {
	w.entry(nil, Event{Type: "pool_worker", Pool: "p", Worker: worker, Reason: justified})
	return w
}

// owners appends an expiry entry that assigns the partitions to the given owners.
func (w poolLog) owners(owners ...string) poolLog {
	w.expires()
	change := PoolChange{Pool: "p"}
	for partition, owner := range owners {
		change.Partitions = append(change.Partitions, Assignment{Partition: partition, Owner: owner})
	}
	w.entries[len(w.entries)-1].Pools = []PoolChange{change}
	return w
}

// waits appends expiry entries that change nothing.
func (w poolLog) waits(entries int) poolLog {
	for range entries {
		w.expires()
	}
	return w
}

func TestStablePoolGivesEveryWorkerAShare(t *testing.T) {
	const free, idle = "partition 3 has had no owner", "worker b has owned nothing"
	const stolen = "gives partition 2 to a, while it is kept for b"
	alone := newPoolLog().joins("a", 1)
	two := alone.copy().owners("a", "a", "a", "a").joins("b", 1)
	quiet := two.copy().owners("a", "a", "b", "b").waits(3)
	moving := two.copy().owners("a", "a", "b", "b")
	moving.entries[len(moving.entries)-1].Pools[0].Partitions[0].Draining = true
	draining := two.copy().owners("a", "a", "a", "a")
	last := &draining.entries[len(draining.entries)-1]
	last.Pools[0].Partitions[2].Draining = true
	for _, c := range []struct {
		what string
		log  poolLog
		want string
	}{
		{"no workers", newPoolLog().waits(5), ""},
		{"all are owned", alone.copy().owners("a", "a", "a", "a").waits(5), ""},
		{"one is not", alone.copy().owners("a", "a", "a").waits(3), free},
		{"not before the debounce is over", alone.copy().waits(1), ""},
		{"its worker restarts", alone.copy().owners("a", "a", "a").worker("a", "restarts").waits(5), ""},
		{"a worker may come back", two.copy().owners("a", "a", "b").worker("b", "lost").waits(5), ""},
		{"a worker does not come back", two.copy().owners("a", "a", "a", "").
			worker("b", "lost").worker("b", "expired").waits(3), free},
		{"reserved during a restart", quiet.copy().worker("b", "restarts").owners("a", "a").
			joins("b", 1).owners("a", "a", "b", "b").waits(5), ""},
		{"a reservation is violated", quiet.copy().worker("b", "restarts").owners("a", "a", "a"), stolen},
		{"reassigned after the return", quiet.copy().worker("b", "restarts").owners("a", "a").
			joins("b", 1).owners("a", "a", "a", "b"), stolen},
		{"the reservation expired", quiet.copy().worker("b", "restarts").worker("b", "expired").
			owners("a", "a", "a", "a").waits(5), ""},
		{"a newcomer shares it", quiet.copy().worker("b", "restarts").joins("c", 1).
			owners("a", "a", "c"), ""},
		{"the pool was not quiet", moving.copy().worker("b", "restarts").owners("a", "a", "a"), ""},
		{"a newcomer gets a share", two.copy().owners("a", "a", "b", "b").waits(5), ""},
		{"a newcomer gets nothing", two.copy().waits(3), idle},
		{"a handover is pending", poolLog{draining.copy().logBuilder}.waits(5), ""},
		{"its share is less than one", alone.copy().owners("a", "a", "a", "a").joins("a", 9).
			joins("b", 1).waits(5), ""},
	} {
		checkLog(t, c.what, c.log.logBuilder, c.want)
	}
}

func TestOnlyStartedWorkerNeedsShare(t *testing.T) {
	w := newPoolLog().joins("a", 1).owners("a", "a", "a", "a")
	for _, worker := range []string{"b", "c"} {
		w.joins(worker, 1).worker(worker, "restarts").joins(worker, 1)
		w.entries[len(w.entries)-1].Commands[0].Kind = poolStarting
	}
	checkLog(t, "starting", w.copy().waits(4).logBuilder, "")
	w.entry(one(Command{Kind: poolStarted, Pool: "p", Worker: "b"}),
		Event{Type: "pool_changed", Pool: "p"})
	checkLog(t, "started", w.waits(4).logBuilder, "worker b has owned nothing")
}

// The table shows the partitions of an expired session as free before an entry ends it.
func TestExpiredWorkerJustifiesUnownedPartition(t *testing.T) {
	plays := func(deadline int64) *logBuilder {
		w := newPoolLog()
		w.entry(one(Command{Kind: sessionOpen, Reply: Reply{DeadlineMS: deadline}}))
		w.joins("a", 1)
		w.entries[len(w.entries)-1].Commands[0].Session = id(2)
		return w.owners("a", "a", "a", "a").waits(1).owners("", "a", "a", "a").nothing().nothing()
	}
	checkLog(t, "it is over", plays(600), "")
	checkLog(t, "it lives", plays(9000), "partition 0 has had no owner")
}

func TestReservationEndsWhenReturnedWorkerLeaves(t *testing.T) {
	j := &Judge{pools: map[string]*pool{}}
	p := j.pool("p")
	p.away, p.kept = "b", map[int]bool{2: true}
	j.applyWorkerEvent(p, 1, Event{Worker: "b", Reason: "joined"})
	if !p.kept[2] {
		t.Error("the reservation ended when the worker returned")
	}
	j.applyCommand(2, &Command{Kind: poolLeave, Pool: "p", Worker: "b"})
	if p.kept[2] {
		t.Error("the reservation survived the worker's leave")
	}
}

func TestNewcomerMayBeIdleOnlyDuringWarmup(t *testing.T) {
	waiting := func(warmup int64) *logBuilder {
		w := poolLog{begin()}
		w.entry(one(Command{Kind: poolPolicy, Pool: "p", Partitions: 4, Debounce: 100, Warmup: warmup}))
		return w.joins("a", 1).owners("a", "a", "a", "a").joins("b", 1).waits(8).logBuilder
	}
	checkLog(t, "within the warm-up", waiting(60_000), "")
	checkLog(t, "after the warm-up", waiting(100), "worker b has owned nothing")
}

// A partition that another worker is preparing goes to that worker when its owner restarts.
func TestPreparedPartitionIsNotReserved(t *testing.T) {
	restart := func(warmup int64) *logBuilder {
		w := poolLog{begin()}
		w.entry(one(Command{Kind: poolPolicy, Pool: "p", Partitions: 4, Debounce: 100, Warmup: warmup}))
		w.joins("a", 1).joins("b", 1).owners("a", "b", "b", "b").waits(8)
		return w.worker("b", "restarts").owners("a", "a").logBuilder
	}
	checkLog(t, "within the warm-up", restart(60_000), "")
	checkLog(t, "after the warm-up", restart(100), "while it is kept for b")
}

// One entry can end a worker's old session and admit its ID again with other settings.
func TestRejoinInTheSameEntryUsesTheNewGrace(t *testing.T) {
	rejoin := func(oldGrace, newGrace int64) *logBuilder {
		join := Command{Kind: poolJoin, Pool: "p", Worker: "b", Weight: 1, Grace: oldGrace}
		joined := Event{Type: "pool_worker", Pool: "p", Worker: "b", Reason: "joined"}
		lost := Event{Type: "pool_worker", Pool: "p", Worker: "b", Reason: "lost"}
		w := newPoolLog().joins("a", 1)
		w.entry(one(join), joined)
		w.owners("a", "a", "a", "b").waits(3)
		w.entry(one(Command{Kind: poolLeave, Pool: "p", Worker: "b"}))
		join.Grace = newGrace
		w.entry(one(join), lost, joined)
		return w.waits(3).worker("b", "lost").owners("a", "a", "a", "").waits(3).logBuilder
	}
	checkLog(t, "with a new grace", rejoin(0, 1500), "")
	checkLog(t, "without a new grace", rejoin(1500, 0), "partition 3 has had no owner")
}
