package raftnode

import (
	"slices"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
)

// land takes an entry back: replies go to their parcels, what was answered "again" to the head of
// the queue.
func (p *proposer) land(f *flight) {
	p.dropFlight(f)
	p.crowd.landed(p.clock.monotonic(), f.sealedAt, p.queued)
	if f.abandoned {
		return
	}
	touched := f.parcels()
	for _, one := range touched {
		one.inFlight = false
	}
	p.notice(f.err)
	switch {
	case f.err == nil && len(f.applied.Replies) != f.leading+len(f.slots)+f.trailing:
		p.finishAll(touched, fateNotProposed) // the machines refused the entry as a whole, all alike
		return
	case f.err == nil:
		took := p.clock.monotonic() - f.sealedAt
		p.metrics.EntryCommitted(took)
		p.pace.committed(max(took-f.took, 0))
		p.handOver.landed(f.handed, f.sealedAt+took, took)
		p.pace.applied(f.weight, f.took)
		p.metrics.Again.Add(f.deal())
		p.backoff.landed(f, f.sealedAt+took, p.pace.commit)
		if cause := p.slow.landed(f, f.sealedAt+took, p.waiting); cause != nil {
			p.deferRest(cause)
		}
	case definitelyNotProposed(f.err):
		p.finishAll(touched, fateNotProposed)
		return
	default:
		p.finishAll(touched, fateUnknown)
		return
	}
	p.finishComplete(touched)
	if !f.applied.TermMatched {
		p.lost()
	}
}

// parcels lists each parcel of the entry once.
func (f *flight) parcels() []*parcel {
	list := make([]*parcel, 0, len(f.slots))
	for _, s := range f.slots {
		if s.parcel.listedBy != f {
			s.parcel.listedBy = f
			list = append(list, s.parcel)
		}
	}
	for _, one := range list {
		one.listedBy = nil
	}
	return list
}

// deal gives each command its reply, and counts those answered "again". What follows one in a
// parcel stays without a reply, so that the order of the lane is kept.
func (f *flight) deal() (again int) {
	replies := f.applied.Replies[f.leading : len(f.applied.Replies)-f.trailing]
	for i, s := range f.slots {
		if fsm.IsWindowFull(replies[i], s.parcel.lane.session) {
			s.parcel.unheard = true // it is to come again with a higher low-water mark
		}
		if s.parcel.unheard {
			continue
		}
		if replies[i].Type != command.ReplyAgain && s.index == len(s.parcel.replies) {
			s.parcel.replies = append(slices.Grow(s.parcel.replies, s.parcel.left()), replies[i])
			continue
		}
		s.parcel.prints[s.index].distrust()
		again++
	}
	return again
}

// finishComplete calls done for parcels with all their replies. The others wait on where they
// stand: at the head of their list.
func (p *proposer) finishComplete(touched []*parcel) {
	for _, one := range touched {
		switch {
		case one.finished: // see deferRest
		case one.left() == 0:
			p.forget(one)
			one.done(result{replies: one.replies, fate: fateDone})
		case one.unheard:
			p.forget(one)
			one.done(result{replies: one.replies, fate: fateNotProposed})
		}
	}
	p.compact()
}

// finishAll ends parcels that an entry has failed.
func (p *proposer) finishAll(touched []*parcel, why fate) {
	for _, one := range touched {
		p.forget(one)
		one.done(result{replies: one.replies, fate: why})
	}
	p.compact()
}
