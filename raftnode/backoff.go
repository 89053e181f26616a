package raftnode

import (
	"maps"
	"slices"
	"time"

	"github.com/coordd/coordd/fsm/command"
)

// Pipelines and long commands take all the processor time that they get, on every node. A lone
// command passes them in each queue, and still waits for a processor at each step. So while lone
// commands are slow, bulk work gets one small entry at a time, and a pause after each.
const (
	// A lone command is slow when it takes longer than so many of the fastest commits, and than
	// slowAtLeast.
	slowCommits = 3
	slowAtLeast = 5 * time.Millisecond
	// The pause grows with each entry that has a slow lone command, and shrinks with each other one.
	// It is steady when one in 50 is slow.
	backoffUp   = 0.5
	backoffDown = backoffUp / 50
	// The longest pause, in times that the work took: after a part of a pipeline, and after a long
	// command, which cannot be cut into parts. mostPause bounds both.
	pipelineBackoff = 6
	mostBackoff     = 20
	mostPause       = 250 * time.Millisecond
	// loneFor is how long after a lone command another one is expected.
	loneFor = 100 * time.Millisecond
	// bulkFor is how long a lane counts as one with bulk work, at least.
	bulkFor = time.Second
	// bulkPatience is how long bulk work may wait before it is not slowed any more: less than a
	// courier waits for it. Pauses shrink on the way there, so that it does not all come at once.
	bulkPatience = 2 * time.Second
	// byteTime is about what a byte of an entry costs a node outside the machine.
	byteTime = 4 * time.Nanosecond
)

// backoff decides when bulk work waits for the sake of lone commands. Its times are monotonic. The
// proposer's goroutine uses it.
type backoff struct {
	off    bool          // Config.NoBulkBackoff
	factor float64       // of the pause; below 1 there is none
	loneAt time.Duration // when a lone command came last
	until  time.Duration // end of the pause
	// seen has when a lane had bulk work last, and a long command of some kind.
	seen    map[laneWork]time.Duration
	sweptAt time.Duration
}

// laneWork is a lane's commands of one kind, or without a kind all of them.
type laneWork struct {
	lane laneKey
	kind command.Kind
}

// bulk reports whether the parcel may have to wait. The batches of the Go client do not: a caller
// waits for each command in them.
func (p *parcel) bulk() bool {
	if p.urgent || p.light() {
		return false
	}
	_, numbered := p.commands[0].Op.(command.Numbered)
	return !numbered || p.long && len(p.commands) == 1
}

func kindOf(op command.Op) command.Kind {
	if numbered, is := op.(command.Numbered); is {
		return numbered.Op.Kind()
	}
	return op.Kind()
}

// arrived finds out what a new parcel is. The tail of a pipeline is no lone command, or a client
// would wait for its own sake.
func (b *backoff) arrived(one *parcel, now time.Duration) {
	if now-b.sweptAt > bulkFor {
		maps.DeleteFunc(b.seen, func(_ laneWork, at time.Duration) bool { return now-at > bulkFor })
		b.sweptAt = now
	}
	one.arrivedAt = now
	_, known := b.seen[laneWork{lane: one.lane}]
	one.long = known && slices.ContainsFunc(one.commands, func(c command.Command) bool {
		_, long := b.seen[laneWork{one.lane, kindOf(c.Op)}]
		return long
	})
	switch {
	case one.bulk():
		b.note(laneWork{lane: one.lane}, now)
	case !known && one.light() && one.lane.ordered():
		one.lone, b.loneAt = true, now
	}
}

func (b *backoff) note(work laneWork, now time.Duration) {
	if b.seen == nil {
		b.seen = map[laneWork]time.Duration{}
	}
	if work.lane.ordered() {
		b.seen[work] = now
	}
}

// landed learns from an entry that was applied. commit is how long the fastest ones take.
func (b *backoff) landed(f *flight, now, commit time.Duration) {
	for _, place := range f.applied.Long {
		if at := place - f.leading; at >= 0 && at < len(f.slots) {
			one := f.slots[at].parcel
			one.long, one.lone = true, false
			b.note(laneWork{lane: one.lane}, now)
			b.note(laneWork{one.lane, kindOf(one.commands[f.slots[at].index].Op)}, now)
		}
	}
	change, weight, bytes, waited := 0.0, 0, 0, time.Duration(0)
	for _, s := range f.slots {
		switch one := s.parcel; {
		case one.unheard:
			b.factor = 0 // its node may have no room for lone commands until it is done
		case one.bulk():
			weight, bytes = weight+one.prints[s.index].weight, bytes+len(one.encoded[s.index])
			waited = max(waited, now-one.arrivedAt)
		case !one.lone:
		case len(b.seen) > 0 && now-one.arrivedAt > max(slowCommits*commit, slowAtLeast):
			change = backoffUp
		case change == 0:
			change = -backoffDown
		}
	}
	b.factor = min(max(b.factor+change, 0), mostBackoff)
	if weight == 0 {
		return
	}
	took, factor := f.took, b.factor
	if len(f.applied.Long) == 0 {
		took = took * time.Duration(weight) / time.Duration(f.weight)
		factor = min(factor, pipelineBackoff)
	}
	took += time.Duration(bytes) * byteTime
	left := min(max(2*(1-float64(waited)/float64(bulkPatience)), 0), 1)
	b.until = now + time.Duration(left*min(factor*float64(took), float64(mostPause)))
}

// active reports whether bulk work gets small entries and pauses. waiting is in the order of
// arrival.
func (b *backoff) active(now time.Duration, waiting []*parcel) bool {
	if b.off || b.factor < 1 || now-b.loneAt > loneFor {
		return false
	}
	oldest := slices.IndexFunc(waiting, (*parcel).bulk)
	return oldest >= 0 && now-waiting[oldest].arrivedAt < bulkPatience
}

// bulkWeight is how much bulk work the next entry may hold.
func (p *proposer) bulkWeight() int {
	now := p.clock.monotonic()
	switch {
	case !p.backoff.active(now, p.waiting):
		return unlimited
	case slices.ContainsFunc(p.flights, func(f *flight) bool { return f.bulk }):
		return 0
	case now < p.backoff.until:
		p.resumeAt = p.backoff.until
		return 0
	}
	return max(leastEntryWeight, p.pace.weight()/2)
}
