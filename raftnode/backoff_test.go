package raftnode

import (
	"slices"
	"testing"
	"time"

	"github.com/coordd/coordd/fsm/command"
)

// backoffRig is a proposer whose entries and time a test moves by hand.
type backoffRig struct {
	proposer
	time manualTime
}

func newBackoffRig() *backoffRig {
	r := &backoffRig{time: manualTime{at: time.Hour}}
	r.clock = newLeaderClock(r.time.now, func() command.Instant { return 0 })
	r.pace.applied(leastEntryWeight, leastApplyTime)
	r.waiting = []*parcel{r.arrive(1, slices.Repeat([]command.Op{setAbsent("k")}, 1000)...)}
	return r
}

func (r *backoffRig) arrive(lane uint64, ops ...command.Op) *parcel {
	one := laneParcel(lane, ops...)
	r.backoff.arrived(one, r.time.now())
	return one
}

// apply lets the first command of a parcel come back after some time, 1 ms of it in the machine.
func (r *backoffRig) apply(one *parcel, after time.Duration, long ...int) {
	r.time.advance(after)
	f := &flight{slots: []slot{{one, 0}}, weight: one.prints[0].weight, took: time.Millisecond}
	f.applied.Long = long
	r.backoff.landed(f, r.time.now(), time.Millisecond)
}

func (r *backoffRig) lone(lane uint64, count int, takes time.Duration) {
	for range count {
		r.apply(r.arrive(lane, setAbsent("lone")), takes)
	}
}

func TestBulkWorkPausesWhileLoneCommandsAreSlow(t *testing.T) {
	r := newBackoffRig()
	r.lone(2, 20, 2*slowAtLeast)
	r.apply(r.waiting[0], 0)
	lone := r.arrive(2, setAbsent("lone"))
	packs := func() []slot {
		p := newPacker(nil, 0, 0)
		p.bulk = r.bulkWeight()
		p.offerAll([]*parcel{r.waiting[0], lone})
		return p.chosen()
	}
	if chosen := packs(); len(chosen) != 1 || chosen[0].parcel != lone {
		t.Fatalf("an entry in the pause has %d commands", len(chosen))
	}
	pause := r.nextWake(0)
	if pause.Round(time.Millisecond) != pipelineBackoff*time.Millisecond {
		t.Errorf("the proposer sleeps for %s", pause)
	}
	if r.time.advance(pause); len(packs()) != 1+leastEntryWeight {
		t.Errorf("an entry after the pause has %d commands", len(packs()))
	}
}

func TestBulkWorkIsNotSlowedWithoutNeed(t *testing.T) {
	const slow = 2 * slowAtLeast
	for name, play := range map[string]func(*backoffRig){
		"lone commands are fast":   func(r *backoffRig) { r.lone(2, 20, time.Millisecond) },
		"it is switched off":       func(r *backoffRig) { r.backoff.off = true; r.lone(2, 20, slow) },
		"they are its own":         func(r *backoffRig) { r.lone(1, 20, slow) },
		"they have become fast":    func(r *backoffRig) { r.lone(2, 4, slow); r.lone(2, 200, 0) },
		"they have stopped coming": func(r *backoffRig) { r.lone(2, 4, slow); r.time.advance(loneFor) },
		"it keeps the numbers that they need": func(r *backoffRig) {
			r.lone(2, 20, slow)
			last := laneParcel(2, setAbsent("lone"))
			last.commands[0].Request.Number = maxNumberedCommands - 1
			r.backoff.arrived(last, r.time.now())
		},
		"it has waited too long": func(r *backoffRig) {
			r.lone(2, 20, slow)
			r.waiting[0].arrivedAt -= bulkPatience
		},
	} {
		r := newBackoffRig()
		if play(r); r.bulkWeight() != unlimited {
			t.Errorf("bulk work is slowed although %s", name)
		}
	}
}

func TestALaneIsKnownByItsLongCommands(t *testing.T) {
	r := newBackoffRig()
	r.apply(r.arrive(2, command.Script{}), 0, 0)
	if !r.arrive(2, command.Script{}).bulk() {
		t.Error("the next script counts as short")
	}
	if r.arrive(2, setAbsent("k")).bulk() || r.arrive(3, command.Script{}).bulk() {
		t.Error("another kind of command, or another lane, pays for it")
	}
	if r.time.advance(2 * bulkFor); r.arrive(2, command.Script{}).bulk() {
		t.Error("it is never forgotten")
	}
}

func TestOnlyLongCommandsWaitForTheLongPause(t *testing.T) {
	r := newBackoffRig()
	for range 8 {
		long := r.arrive(3, command.Script{})
		f := &flight{slots: []slot{{long, 0}}, sealedAt: r.time.now(), took: 10 * time.Millisecond}
		f.applied.Long = []int{0}
		r.arrive(2, setAbsent("lone"))
		r.backoff.landed(f, r.time.now(), time.Millisecond)
	}
	long := r.arrive(3, command.Script{Keys: [][]byte{{'s'}}})
	for _, want := range []*parcel{r.waiting[0], long} {
		r.time.advance(mostLongPause / 2)
		r.arrive(2, setAbsent("lone"))
		p := newPacker(nil, 0, 0)
		p.bulk = r.bulkWeight()
		p.noLong = r.longWaits(p.bulk)
		if p.offerAll([]*parcel{long, r.waiting[0]}); p.len() == 0 || p.chosen()[0].parcel != want {
			t.Errorf("the entry does not begin with lane %d", want.lane.lane)
		}
	}
}

func TestMassExpiryPausesOnlyWhereNobodyWaitsForIt(t *testing.T) {
	for name, c := range map[string]struct {
		lone, ended, behindMs, waiters int
		want                           time.Duration
	}{
		"beside lone commands": {1, command.ExpireSlice, 10, 0, expiryBackoff * time.Millisecond},
		"without them":         {0, command.ExpireSlice, 10, 0, 0},
		"few keys":             {1, 100, 10, 0, 0},
		"far behind":           {1, command.ExpireSlice, 11_000, 0, 0},
		"somebody waits":       {1, command.ExpireSlice, 10, 1, 0},
	} {
		r := newBackoffRig()
		r.lone(2, c.lone, 0)
		f := &flight{expiring: true, took: time.Millisecond}
		f.applied.Replies = []command.Reply{command.Integer(int64(c.ended))}
		r.backoff.landed(f, r.time.now(), time.Millisecond)
		d := duties{now: command.Instant(c.behindMs), hasDeadline: true}
		awaited := func() bool { return c.waiters > 0 }
		if got := r.backoff.expiryPause(r.time.now(), d, awaited); got != c.want {
			t.Errorf("%s: it pauses for %s", name, got)
		}
	}
}

// A lone command would else wait for several of them, just when the machine is slowest.
func TestLongCommandsGoOneAtATimeHoweverLongTheyHaveWaited(t *testing.T) {
	r := newBackoffRig()
	r.lone(2, 20, 2*slowAtLeast)
	r.waiting[0].arrivedAt -= bulkPatience
	r.waiting[0].long = true
	if r.bulkWeight() == 0 {
		t.Error("the first one does not go")
	}
	r.flights = []*flight{{slots: []slot{{r.waiting[0], 0}}, bulk: true}}
	if r.bulkWeight() != 0 {
		t.Error("a second one goes beside it")
	}
	if r.time.advance(2 * loneFor); r.bulkWeight() != unlimited {
		t.Error("they are held back without lone commands")
	}
}
