package schedule

import (
	"iter"
	"slices"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode/internal/request"
)

const (
	// EntryOverhead is the room for an entry's header, and for the growth of the leader's own
	// commands when their timestamps are filled in.
	EntryOverhead = command.MaxEntryHeadBytes + 31
	// maxBatchCost ends a batch. It takes the state machine 5 to 10 ms, during which no other
	// command runs. The last command may exceed it, so that no command needs an empty batch.
	maxBatchCost = command.MaxCommandsPerEntry / 2
)

// Batch is the commands that share one log entry.
//
// Next creates a batch, and Shrink may shorten the batch until Start. Only Shrink ends a request
// before Start, if a single command is too large. A started batch does not change, and must be
// passed to either Applied or Fail, once.
//
// Invariants:
//   - slots is in the order of the log entry, and commands that end sessions come last.
//   - The slots of a request are its first commands without a reply, in order and without gaps.
//   - An ordered lane has commands of at most one request in all started batches together.
type Batch struct {
	slots      []slot
	items      []*item // each request once; set by Start
	bytes      int     // of the commands; set by Start
	cost       int     // of the commands; set by Start
	slow       bool    // the batch was filled from the slow queue
	full       bool    // the batch has no room for another command
	proposedAt time.Duration
}

// slot identifies a command of a request.
type slot struct {
	item  *item
	index int
}

// large reports whether the command would fill an ordinary entry by itself.
func (s slot) large() bool {
	return len(s.item.Encoded[s.index]) > request.MaxPlainBytes ||
		s.item.Profiles[s.index].Cost > command.MaxCommandsPerEntry
}

// Len returns the number of commands.
func (b *Batch) Len() int { return len(b.slots) }

// Op returns the op of command i.
func (b *Batch) Op(i int) command.Op { return b.slots[i].item.Ops[b.slots[i].index] }

// Command returns command i.
func (b *Batch) Command(i int) command.Command { return b.slots[i].item.Command(b.slots[i].index) }

// Encoded returns the encoding of command i.
func (b *Batch) Encoded(i int) []byte { return b.slots[i].item.Encoded[b.slots[i].index] }

// HasLarge reports whether the batch has a command that may exceed the limits of an ordinary entry.
func (b *Batch) HasLarge() bool { return slices.ContainsFunc(b.slots, slot.large) }

// lane identifies a connection: the session of its node, and its number there.
type lane struct {
	session command.SessionID
	number  uint64
}

func laneOf(it *item) lane { return lane{it.ID.Session, it.Lane} }

// ordered reports whether the lane's commands must keep their order. Commands without a session
// belong to no connection.
func (l lane) ordered() bool { return !l.session.IsZero() && l.number != 0 }

// packer fills one batch, within one call of Scheduler.Next. A packer modifies no request.
//
// size and budget account for all commands in slots and tail, and written has the names that those
// commands list as writes. A command that overwrites a name in written is left for a later batch.
type packer struct {
	slots   []slot
	tail    []slot // commands that end sessions, which come last
	size    command.EntrySize
	budget  int // the cost that may still be added
	full    bool
	written request.WriteSet
	lanes   map[lane]struct{} // those with commands in this batch or in flight
}

func newPacker(inFlight []*Batch, reserved command.EntrySize) *packer {
	p := &packer{
		size: reserved.Plus(0, EntryOverhead), budget: maxBatchCost,
		lanes: map[lane]struct{}{},
	}
	for _, b := range inFlight {
		for _, it := range b.items {
			p.lanes[laneOf(it)] = struct{}{}
		}
	}
	return p
}

// offerKeepalives leaves half of the entry to other commands if there are any, so that pipelined
// renewals cannot starve them.
func (p *packer) offerKeepalives(keepalives []*item, others bool) {
	if !others {
		p.offerAll(slices.Values(keepalives))
		return
	}
	const cost, bytes = maxBatchCost / 2, command.MaxEntryBytes / 2
	p.budget, p.size = p.budget-cost, p.size.Plus(0, bytes)
	p.offerAll(slices.Values(keepalives))
	p.budget, p.size, p.full = p.budget+cost, p.size.Plus(0, -bytes), false
}

// offerAll offers requests in order, and returns how many commands were taken.
func (p *packer) offerAll(items iter.Seq[*item]) (taken int) {
	for it := range items {
		taken += p.offer(it)
		if p.full {
			break
		}
	}
	return taken
}

// offer adds as many of the request's unanswered commands as fit, and returns their number.
func (p *packer) offer(it *item) (taken int) {
	lane := laneOf(it)
	if _, busy := p.lanes[lane]; it.inFlight || busy && lane.ordered() {
		return 0
	}
	ended := false
	for i := len(it.replies); i < len(it.Ops); i++ {
		endsHolds := it.Profiles[i].EndsHolds
		if ended && !endsHolds || !p.fits(slot{it, i}) {
			break // a command that follows the end of a session would be placed before it
		}
		ended = endsHolds
		p.add(slot{it, i})
		taken++
	}
	if taken > 0 {
		p.lanes[lane] = struct{}{}
	}
	return taken
}

// fits applies the limits of an entry, and keeps a name from getting two owners in it.
func (p *packer) fits(s slot) bool {
	profile := &s.item.Profiles[s.index]
	size := p.size.Plus(1, len(s.item.Encoded[s.index]))
	switch {
	case p.full:
		return false
	case s.large() && p.size.Plus(1, 0).Fits():
		// One large command may exceed the limits, and ends the batch. If it needed an empty entry,
		// keepalives could keep it out of every one.
	case !size.Fits() || p.budget <= 0:
		p.full = true
		return false
	case profile.UnlistedWrites:
		return len(p.slots)+len(p.tail) == 0
	}
	return !profile.Overwrites || !p.written.ContainsAny(profile.Writes)
}

func (p *packer) add(s slot) {
	profile := &s.item.Profiles[s.index]
	p.size = p.size.Plus(1, len(s.item.Encoded[s.index]))
	p.budget -= profile.Cost
	p.full = profile.UnlistedWrites || s.large()
	p.written.Add(profile.Writes)
	if profile.EndsHolds {
		p.tail = append(p.tail, s)
		return
	}
	p.slots = append(p.slots, s)
}

func (p *packer) batch(slow bool) *Batch {
	return &Batch{slots: append(p.slots, p.tail...), slow: slow, full: p.full}
}
