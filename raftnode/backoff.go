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
	// It grows faster when a lone command has met a long one that took two commits, and longAtLeast:
	// then the cause is known, and the followers have yet to run it.
	backoffLeap = mostBackoff / 8.0
	longAtLeast = 2 * time.Millisecond
	// The longest pause, in times that the work took: after a part of a pipeline, and after a long
	// command, which cannot be cut into parts. Only long commands wait for the latter.
	pipelineBackoff = 6
	mostBackoff     = 100
	mostPause       = 250 * time.Millisecond
	mostLongPause   = 750 * time.Millisecond
	// loneFor is how long after a lone command another one is expected.
	loneFor = 100 * time.Millisecond
	// bulkFor is how long a lane counts as one with bulk work, at least.
	bulkFor = time.Second
	// bulkPatience is how long bulk work may wait before it is not slowed any more: less than a
	// courier waits for it. Pauses shrink on the way there, so that it does not all come at once.
	bulkPatience = 2 * time.Second
	// A node has no numbers for lone commands while maxNumberedCommands lie above its oldest job
	// that is not done. So from numbersRunOut on, bulk work is not slowed.
	numbersRunOut = maxNumberedCommands * 15 / 16
	// Expiry that takes entry after entry pauses too, for expiryBackoff times what an entry took,
	// until it is expiryPatience behind. What has ended counts as gone meanwhile.
	expiryBackoff  = 10
	expiryPatience = 5 * time.Second
	// byteTime is about what a byte of an entry costs a node outside the machine.
	byteTime = 4 * time.Nanosecond
)

// backoff decides when bulk work waits for the sake of lone commands. Its times are monotonic. The
// proposer's goroutine uses it.
type backoff struct {
	off         bool          // Config.NoBulkBackoff
	factor      float64       // of the pause; below 1 there is none
	loneAt      time.Duration // when a lone command came last
	hurriedAt   time.Duration // likewise, or a batch of the Go client
	until       time.Duration // end of the pause
	longUntil   time.Duration // likewise, for long commands
	expiryUntil time.Duration // likewise, for expiry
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
	if restricted, is := op.(command.Restricted); is {
		return restricted.Op.Kind()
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
		one.lone, b.loneAt, b.hurriedAt = true, now, now
		if first := one.commands[0].Request; first.Number > first.LowWater+numbersRunOut {
			b.factor = 0
		}
	case !one.light():
		b.hurriedAt = now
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
	if f.again() {
		b.expiryUntil = 0
	} else if f.expiring && !b.off && now-b.loneAt <= loneFor &&
		f.applied.Replies[len(f.applied.Replies)-1].Integer >= command.ExpireSlice {
		b.expiryUntil = now + expiryBackoff*min(f.took, mostApplyTime)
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
	if len(f.applied.Long) > 0 && f.took > max(2*commit, longAtLeast) && b.loneAt >= f.sealedAt {
		change = backoffLeap
	}
	if len(b.seen) == 0 {
		b.factor = min(b.factor, pipelineBackoff) // the next bulk work may be harmless
	}
	b.factor = min(max(b.factor+change, 0), mostBackoff)
	if weight == 0 {
		return
	}
	took := f.took
	if len(f.applied.Long) == 0 {
		took = took * time.Duration(weight) / time.Duration(f.weight)
	}
	took += time.Duration(bytes) * byteTime
	pause := func(factor float64, most, patience time.Duration) time.Duration {
		left := min(max(2*(1-float64(waited)/float64(patience)), 0), 1)
		return time.Duration(left * min(factor*float64(took), float64(most)))
	}
	b.until = now + pause(min(b.factor, pipelineBackoff), mostPause, bulkPatience)
	if len(f.applied.Long) > 0 {
		b.longUntil = now + pause(b.factor, mostLongPause, 2*mostLongPause)
	}
}

// needed reports whether lone commands come, and were slow.
func (b *backoff) needed(now time.Duration) bool {
	return !b.off && b.factor >= 1 && now-b.loneAt <= loneFor
}

// active reports whether bulk work gets small entries and pauses. waiting is in the order of
// arrival.
func (b *backoff) active(now time.Duration, waiting []*parcel) bool {
	if !b.needed(now) {
		return false
	}
	oldest := slices.IndexFunc(waiting, (*parcel).bulk)
	return oldest >= 0 && now-waiting[oldest].arrivedAt < bulkPatience
}

// bulkWeight is how much bulk work the next entry may hold.
func (p *proposer) bulkWeight() int {
	now := p.clock.monotonic()
	switch {
	case p.backoff.needed(now) && slices.ContainsFunc(p.flights, (*flight).long):
		return 0 // however long the others have waited: the machine would do them no sooner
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

// longWaits reports whether long commands stay out of an entry that may hold so much bulk work.
func (p *proposer) longWaits(bulk int) bool {
	waits := bulk != 0 && bulk != unlimited && p.clock.monotonic() < p.backoff.longUntil
	if waits {
		p.resumeAt = p.backoff.longUntil
	}
	return waits
}

// expiryPause is how long the next slice of a mass expiry waits. It does not while a hand-over may
// be among the rest.
func (b *backoff) expiryPause(now time.Duration, d duties, awaited func() bool) time.Duration {
	behind := time.Duration(d.now-d.deadline) * time.Millisecond
	if now >= b.expiryUntil || !d.hasDeadline || behind < 0 || behind > expiryPatience ||
		awaited() {
		return 0
	}
	return b.expiryUntil - now
}

// long reports that the entry has bulk work that keeps the machine long.
func (f *flight) long() bool {
	return f.bulk && slices.ContainsFunc(f.slots, func(s slot) bool { return s.parcel.long })
}

// again reports that a command of the entry must run again. It may wait for the expiry of readers.
func (f *flight) again() bool {
	return slices.ContainsFunc(f.applied.Replies, func(reply command.Reply) bool {
		return reply.Type == command.ReplyAgain
	})
}
