package raftnode

import "time"

// sealWhatIsDue seals as many entries as there is reason and room for, and says when housekeeping
// wants to be asked again.
func (p *proposer) sealWhatIsDue(waiter chan<- *flight) time.Duration {
	p.resumeAt = 0
	for {
		duties := p.duties()
		pause := p.backoff.expiryPause(p.clock.monotonic(), duties, p.machine.AwaitsExpiry)
		duties.expiring = duties.expiring || pause > 0
		errand, wait := duties.due()
		if pause > 0 {
			wait = pause
		}
		light, _ := p.underWay()
		if p.closing || light >= p.maxFlights || p.clock.monotonic() < p.pausedUntil {
			return wait
		}
		onlyLight := false
		if errand == nothing && len(p.opening) == 0 {
			enough, patience := p.enoughWaits()
			if patience > 0 && (wait == 0 || patience < wait) {
				wait = patience
			}
			if onlyLight = !enough; onlyLight && !p.lightWaits() {
				return wait
			}
		}
		if !p.seal(errand, onlyLight, waiter) {
			return wait
		}
	}
}

// underWay is how many entries with light parcels alone have not come back, and how much of the
// others. These have places of their own, or a lone command would wait for one. What keeps the
// machine busy counts twice: of entries that are merely large Raft writes those together that came
// while its disk was busy.
func (p *proposer) underWay() (light, others int) {
	for _, f := range p.flights {
		switch {
		case f.light:
			light++
		case f.weight > leastEntryWeight:
			others += 2
		default:
			others++
		}
	}
	return light, others
}

// enoughWaits decides whether the next entry is worth opening: when nothing is under way at once,
// or as soon as a crowd has gathered, within a patience; otherwise when at least as much waits as
// is under way. So entries grow with the load, and a lone command never waits for one that is not
// there.
func (p *proposer) enoughWaits() (enough bool, patience time.Duration) {
	underWay := 0
	for _, f := range p.flights {
		underWay += len(f.slots)
	}
	waiting := p.queued - underWay
	if len(p.flights) > 0 && len(p.urgent) == 0 && p.handOver.onlyQueue(p.waiting) {
		return false, 0 // the release has overtaken them, so they share the entry of the next one
	}
	now := p.clock.monotonic()
	if waiting > 0 && len(p.flights) == 0 && !p.backoff.active(now, p.waiting) {
		patience = p.crowd.patience(now, waiting)
		if len(p.urgent) == 0 {
			patience = max(patience, p.handOver.patience(now, p.waiting))
		}
	}
	return waiting > 0 && waiting >= underWay && patience == 0, patience
}

// lightWaits is enoughWaits for an entry of light parcels alone, while there are others under way.
func (p *proposer) lightWaits() bool {
	waiting, others := 0, false
	for _, f := range p.flights {
		if f.light {
			waiting -= len(f.slots)
		}
		others = others || !f.light
	}
	if !others {
		return false
	}
	found := false
	for _, list := range [2][]*parcel{p.urgent, p.waiting} {
		for _, one := range list {
			if !one.inFlight && one.light() {
				waiting, found = waiting+one.left(), true
			}
		}
	}
	return found && waiting >= 0
}

// duties looks at the state.
func (p *proposer) duties() duties {
	d := duties{
		now:        p.clock.now(),
		sinceStamp: p.clock.monotonic() - p.lastStamp,
		hasWork:    p.machine.HasWork(),
	}
	d.deadline, d.hasDeadline = p.machine.NextDeadline()
	d.corrects = p.unixLags()
	for _, f := range p.flights {
		d.expiring = d.expiring || f.expiring
	}
	return d
}

// unixLags reports that so much surplus was dropped that Unix time is to be set right.
func (p *proposer) unixLags() bool {
	return p.unix.known() && p.clock.droppedSince() > offsetTolerance
}

// nextWake is how long run may sleep, when nothing happens.
func (p *proposer) nextWake(housekeeping time.Duration) time.Duration {
	wake := time.Minute
	if housekeeping > 0 && !p.closing {
		wake = min(wake, housekeeping)
	}
	if pause := p.pausedUntil - p.clock.monotonic(); pause > 0 {
		wake = min(wake, pause)
	}
	if p.resumeAt != 0 {
		wake = min(wake, p.resumeAt-p.clock.monotonic())
	}
	for _, f := range p.flights {
		wake = min(wake, max(f.sealedAt+flightDeadline-p.clock.monotonic(), time.Millisecond))
	}
	return wake
}
