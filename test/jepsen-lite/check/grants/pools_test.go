package grants

import "testing"

// works is a pool of four partitions with a debounce of 100 ms, and what happens there.
type works struct{ *story }

func newWorks() works {
	w := works{begin()}
	w.entry(one(Command{Kind: poolCreate, Pool: "p", Partitions: 4, Debounce: 100}))
	return w
}

func (w works) copy() works { return works{w.story.copy()} }

// joins is an entry in which a worker comes.
func (w works) joins(worker string, weight int) works {
	w.entry(one(Command{Kind: poolJoin, Pool: "p", Worker: worker, Weight: weight, Grace: 500}),
		Event{Type: "pool_worker", Pool: "p", Worker: worker, Reason: "joined"})
	return w
}

// worker is an entry in which something happens to one.
func (w works) worker(worker, reason string) works {
	w.entry(nil, Event{Type: "pool_worker", Pool: "p", Worker: worker, Reason: reason})
	return w
}

// owners is an entry that ends what is due and after which the partitions are those of so many.
func (w works) owners(owners ...string) works {
	w.expires()
	change := PoolChange{Pool: "p"}
	for partition, owner := range owners {
		change.Partitions = append(change.Partitions, Assignment{Partition: partition, Owner: owner})
	}
	w.entries[len(w.entries)-1].Pools = []PoolChange{change}
	return w
}

// waits are entries that end what is due and change nothing.
func (w works) waits(entries int) works {
	for range entries {
		w.expires()
	}
	return w
}

func TestAQuietPoolGivesEverybodyAShare(t *testing.T) {
	const free, idle = "partition 3 has had no owner", "worker b has owned nothing"
	const stolen = "gives partition 2 to a, while it is kept for b"
	alone := newWorks().joins("a", 1)
	two := alone.copy().owners("a", "a", "a", "a").joins("b", 1)
	quiet := two.copy().owners("a", "a", "b", "b").waits(3)
	moving := two.copy().owners("a", "a", "b", "b")
	moving.entries[len(moving.entries)-1].Pools[0].Partitions[0].Draining = true
	draining := two.copy().owners("a", "a", "a", "a")
	last := &draining.entries[len(draining.entries)-1]
	last.Pools[0].Partitions[2].Draining = true
	for _, c := range []struct {
		what string
		log  works
		want string
	}{
		{"nobody is there", newWorks().waits(5), ""},
		{"all are owned", alone.copy().owners("a", "a", "a", "a").waits(5), ""},
		{"one is not", alone.copy().owners("a", "a", "a").waits(3), free},
		{"not before the debounce is over", alone.copy().waits(1), ""},
		{"its worker restarts", alone.copy().owners("a", "a", "a").worker("a", "restarts").waits(5), ""},
		{"a worker may come back", two.copy().owners("a", "a", "b").worker("b", "lost").waits(5), ""},
		{"it does not", two.copy().owners("a", "a", "a", "").worker("b", "lost").worker("b", "expired").
			waits(3), free},
		{"a place is kept over a restart", quiet.copy().worker("b", "restarts").owners("a", "a").
			joins("b", 1).owners("a", "a", "b", "b").waits(5), ""},
		{"it is not", quiet.copy().worker("b", "restarts").owners("a", "a", "a"), stolen},
		{"nor when its worker is back", quiet.copy().worker("b", "restarts").owners("a", "a").
			joins("b", 1).owners("a", "a", "a", "b"), stolen},
		{"its time is over", quiet.copy().worker("b", "restarts").worker("b", "expired").
			owners("a", "a", "a", "a").waits(5), ""},
		{"a newcomer shares it", quiet.copy().worker("b", "restarts").joins("c", 1).
			owners("a", "a", "c"), ""},
		{"the pool was not quiet", moving.copy().worker("b", "restarts").owners("a", "a", "a"), ""},
		{"a newcomer gets a share", two.copy().owners("a", "a", "b", "b").waits(5), ""},
		{"a newcomer gets nothing", two.copy().waits(3), idle},
		{"somebody is to hand over", works{draining.copy().story}.waits(5), ""},
		{"its share is less than one", alone.copy().owners("a", "a", "a", "a").joins("a", 9).
			joins("b", 1).waits(5), ""},
	} {
		judged(t, c.what, c.log.story, c.want)
	}
}

// The table already shows as free what a worker had whose session's time is over.
func TestAWorkerWhoseSessionIsOverIsAReason(t *testing.T) {
	plays := func(deadline int64) *story {
		w := newWorks()
		w.entry(one(Command{Kind: sessionOpen, Reply: Reply{DeadlineMS: deadline}}))
		w.joins("a", 1)
		w.entries[len(w.entries)-1].Commands[0].Session = id(2)
		return w.owners("a", "a", "a", "a").waits(1).owners("", "a", "a", "a").nothing().nothing()
	}
	judged(t, "it is over", plays(600), "")
	judged(t, "it lives", plays(9000), "partition 0 has had no owner")
}

func TestNothingIsKeptForAWorkerThatCameBackAndLeaves(t *testing.T) {
	j := &Judge{pools: map[string]*pool{}}
	p := j.pool("p")
	p.away, p.kept = "b", map[int]bool{2: true}
	j.staff(p, 1, Event{Worker: "b", Reason: "joined"})
	if !p.kept[2] {
		t.Error("its partition may go to another when it comes back")
	}
	j.instruct(2, &Command{Kind: poolLeave, Pool: "p", Worker: "b"})
	if p.kept[2] {
		t.Error("it may not hand its partition over when it leaves")
	}
}
