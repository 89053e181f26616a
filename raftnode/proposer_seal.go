package raftnode

import (
	"slices"
	"time"

	"github.com/coordd/coordd/fsm/command"
)

// seal packs one entry, stamps it after its last command was added, and gives it to Raft. It returns false when nothing fitted.
func (p *proposer) seal(errand errand, onlyLight bool, waiter chan<- *flight) bool {
	head, tail := p.housekeeping(errand)
	packer := newPacker(p.busyLanes(), encodedSize(head)+encodedSize(tail), len(head)+len(tail))
	bulk := p.bulkWeight()
	packer.most, packer.bulk, packer.noLong = p.entryWeight(), bulk, p.longWaits(bulk)
	packer.takesLarge, packer.noSlow = p.takesLargeRequests(), p.slowWaits()
	_, others := p.underWay()
	packer.onlyLight = onlyLight || others >= 2*p.maxFlights
	packer.offerUrgent(p.urgent, len(p.waiting) > 0)
	packer.offerAll(p.waiting)
	slots := packer.chosen()
	if len(head)+len(tail)+len(slots) == 0 {
		return false
	}
	p.opening = nil
	instant, monotonic := p.clock.reading()
	p.lastStamp = monotonic
	data, slots := p.encode(head, slots, tail, instant, monotonic)
	if len(head)+len(tail)+len(slots) == 0 {
		return true // the only command was refused
	}
	for _, s := range slots {
		s.parcel.inFlight = true
	}
	f := &flight{
		slots:    slots,
		leading:  len(head),
		trailing: len(tail),
		expiring: errand == expire,
		light:    true,
		sealedAt: monotonic,
	}
	for _, s := range slots {
		f.weight += s.parcel.prints[s.index].weight
		f.light = f.light && s.parcel.light()
		f.bulk = f.bulk || s.parcel.bulk()
	}
	if f.bulk && bulk != unlimited {
		p.metrics.BulkSlowed.Add(1)
	}
	f.future = p.log.Apply(data, flightDeadline)
	p.flights = append(p.flights, f)
	p.metrics.EntrySealed(len(head) + len(slots) + len(tail))
	waiter <- f
	return true
}

// encode writes the entry. One that its readers would not take is never proposed: the second half
// of its slots waits for another entry, and a command that cannot be read even alone is refused.
func (p *proposer) encode(
	head []command.Command,
	slots []slot,
	tail []command.Command,
	instant command.Instant,
	monotonic time.Duration,
) ([]byte, []slot) {
	for {
		data := p.encodeAll(head, slots, tail, instant, monotonic)
		if len(slots) == 0 || isReadable(data, slots) {
			return data, slots
		}
		if len(slots) == 1 {
			p.finishAll([]*parcel{slots[0].parcel}, fateTooLarge)
		}
		slots = slots[:len(slots)/2]
	}
}

func (p *proposer) encodeAll(
	head []command.Command,
	slots []slot,
	tail []command.Command,
	instant command.Instant,
	monotonic time.Duration,
) []byte {
	size := entryFrameBytes + encodedSize(head) + encodedSize(tail)
	for _, s := range slots {
		size += len(s.parcel.encoded[s.index])
	}
	data := command.AppendEntryHead(
		make([]byte, 0, size),
		p.term,
		instant,
		len(head)+len(slots)+len(tail),
	)
	data = p.appendStamped(data, head, instant, monotonic)
	for _, s := range slots {
		if c := s.parcel.commands[s.index : s.index+1]; stamped(c[0].Op) {
			data = p.appendStamped(data, slices.Clone(c), instant, monotonic)
		} else {
			data = append(data, s.parcel.encoded[s.index]...)
		}
	}
	return p.appendStamped(data, tail, instant, monotonic)
}

// stamped reports whether an op says something about the moment in which it is sealed.
func stamped(op command.Op) bool {
	_, ok := op.(command.ClockOffset)
	return ok
}

// appendStamped encodes commands after it has filled in what depends on the moment.
func (p *proposer) appendStamped(data []byte, commands []command.Command, instant command.Instant, monotonic time.Duration) []byte {
	p.unix.correct(commands, instant, monotonic)
	for _, c := range commands {
		data = command.AppendCommand(data, c)
	}
	return data
}

// housekeeping is what the leader itself puts at the head and at the end of an entry. Commands that end sessions come last.
func (p *proposer) housekeeping(errand errand) (head, tail []command.Command) {
	if p.unixLags() {
		dropped := p.clock.droppedSince()
		p.metrics.SurplusDroppedMs.Add(int(dropped.Milliseconds()))
		p.clock.settle(dropped)
		p.unix.lookAgain()
		head = append(head, command.Command{Op: command.ClockOffset{}})
	}
	for _, op := range p.opening {
		head = append(head, command.Command{Op: op})
	}
	if now := p.clock.monotonic(); errand == tick || now-p.lastTick >= hashInterval {
		p.lastTick = now
		index, hash := p.machine.Hash()
		head = append(head, command.Command{Op: command.Tick{HashIndex: index, Hash: hash}})
	}
	if errand == expire {
		tail = append(tail, command.Command{Op: command.Expire{}})
	}
	return head, tail
}

func encodedSize(commands []command.Command) int {
	size := 0
	for _, c := range commands {
		size += len(command.AppendCommand(nil, c))
	}
	return size
}

// busyLanes are the lanes with commands in flight: they stay out of the next entry.
func (p *proposer) busyLanes() map[laneKey]struct{} {
	busy := make(map[laneKey]struct{})
	for _, f := range p.flights {
		for _, s := range f.slots {
			if s.parcel.lane.ordered() {
				busy[s.parcel.lane] = struct{}{}
			}
		}
	}
	return busy
}

// abandonOverdue declares the fate of entries unknown that have been under way too long, and of all
// when the disk stalls: another leader can tell it sooner.
func (p *proposer) abandonOverdue() {
	now, stalled := p.clock.monotonic(), p.stalled != nil && p.stalled()
	for _, f := range slices.Clone(p.flights) {
		if (stalled || now-f.sealedAt >= flightDeadline) && !f.abandoned {
			f.abandoned = true
			p.finishAll(f.parcels(), fateUnknown)
			p.dropFlight(f)
			p.lost()
		}
	}
}

func (p *proposer) dropFlight(f *flight) {
	p.flights = slices.DeleteFunc(p.flights, func(other *flight) bool { return other == f })
}

// refuseAll answers everything that waits and was not proposed.
func (p *proposer) refuseAll() {
	p.mailbox.mu.Lock()
	p.mailbox.closed = true
	p.mailbox.mu.Unlock()
	p.collect()
	for _, list := range [2][]*parcel{p.urgent, p.waiting} {
		for _, one := range list {
			if !one.inFlight {
				p.forget(one)
				one.done(result{replies: one.replies, fate: fateNotProposed})
			}
		}
	}
	p.compact()
}

// forget marks a parcel as done and takes it out of the counts; compact removes it.
func (p *proposer) forget(one *parcel) {
	one.finished = true
	p.mailbox.mu.Lock()
	defer p.mailbox.mu.Unlock()
	if one.urgent {
		p.mailbox.urgentCommands -= len(one.commands)
	} else {
		p.mailbox.normalCommands -= len(one.commands)
	}
}

// compact removes finished parcels from the lists.
func (p *proposer) compact() {
	finished := func(one *parcel) bool { return one.finished }
	p.urgent = slices.DeleteFunc(p.urgent, finished)
	p.waiting = slices.DeleteFunc(p.waiting, finished)
}
