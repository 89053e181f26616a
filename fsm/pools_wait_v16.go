package fsm

import (
	"slices"

	"github.com/coordd/coordd/fsm/command"
)

// This file has the wait of machine version 16, which was one number for the whole pool. Its logs
// must replay to the same state, so nothing here may change. pools_wait.go has the current rules.

const inheritanceMs = 60_000 // see mayHaveInherited

// poolWait is the part of a trustRecord that only machine version 16 uses.
type poolWait struct {
	waitMs    int64           // how long a worker must run before it gets a share
	waitUntil command.Instant // when waitMs stops applying
	lastRan   command.Instant // the latest instant at which a failed worker is known to have run
	// partitionsBlamedUntil follows the death of a second worker soon after it got partitions. Until
	// then, a worker that dies of partitions of earlier dead workers is not taken for a crash loop.
	partitionsBlamedUntil command.Instant
}

func (p *pool) dropWaitV16() {
	if trust := p.e.m.state.trustOf(p.name); trust.waitMs != 0 {
		trust.waitMs, trust.waitUntil = 0, 0
		p.setTrust(trust)
	}
}

// reviewWaitV16 drops the wait if no started worker has a share, and returns what remains of it.
func (p *pool) reviewWaitV16() waits {
	s := p.e.m.state
	all := s.waitsOf(p.name)
	if all.v16.waitMs != 0 {
		if started, _ := p.startedMembers(); len(started) == 0 {
			p.dropWaitV16()
			return s.waitsOf(p.name)
		}
	}
	return all
}

// noteFailureV16 starts, extends or drops the wait. The worker is known to have worked until
// lastRan. deaths is the highest count among its partitions. It reports whether the failure
// continues a series of early ones.
//
// The processes of one crash loop follow each other. A failed worker that was already running when
// the previous one last ran is therefore a second worker, and points to a common cause.
func (p *pool) noteFailureV16(
	id string, w workerRecord, lastRan command.Instant, deaths uint32,
) (repeated bool) {
	s := p.e.m.state
	trust := s.trustOf(p.name)
	began := max(w.since, s.conditionOf(p.name, id).recovered)
	early := lastRan < began.Add(trust.waitMs+provenAfterMs)
	switch second := began < trust.lastRan; {
	case p.hasShare(id) && (second || !early):
		trust.waitMs, trust.waitUntil = 0, 0
		if deaths > 0 {
			trust.partitionsBlamedUntil = s.now.Add(streakMemoryMs)
		}
	case deaths > 1 && s.now < trust.partitionsBlamedUntil:
	case trust.mayHaveInherited(began, s.now, deaths):
	case early:
		repeated = trust.waitMs != 0
		trust.waitMs = min(max(trust.waitMs, 2*int64(s.now-began), minWaitMs), maxWaitMs)
		trust.waitUntil = s.now.Add(streakMemoryMs)
	}
	trust.lastRan = max(trust.lastRan, lastRan)
	p.setTrust(trust)
	return repeated
}

// mayHaveInherited reports whether a dead worker may have taken over the partition that killed a
// long-running worker, and each lost worker since.
func (r trustRecord) mayHaveInherited(began, now command.Instant, deaths uint32) bool {
	since := slices.IndexFunc(r.lost, func(w lostWorker) bool {
		return w.lifetimeMs >= provenAfterMs
	})
	return since >= 0 && deaths > uint32(since) && began < r.lost[0].at &&
		now < r.lost[since].at.Add(inheritanceMs)
}

// noteEndsV16 is noteEnds at machine version 16.
func (p *pool) noteEndsV16(ids []string) (withoutGrace []string) {
	s := p.e.m.state
	deaths := map[string]command.Instant{}
	for _, id := range ids {
		if end, lastRan := p.endOf(id); end == endedByDeath {
			deaths[id] = lastRan
		} else {
			p.noteLeave(id)
		}
	}
	if len(deaths) == 0 {
		return nil
	}
	owned := p.blamePartitions(deaths)
	for _, id := range ids {
		lastRan, died := deaths[id]
		if !died {
			continue
		}
		switch w, _ := p.worker(id); {
		case owned[id].delayed:
			p.dropWaitV16()
		case w.state != workerActive || s.isStarting(p.name, id):
			if owned[id].deaths > 1 { // It died of partitions that were reserved for it.
				trust := s.trustOf(p.name)
				trust.partitionsBlamedUntil = s.now.Add(streakMemoryMs)
				p.setTrust(trust)
			}
		case p.noteFailureV16(id, w, lastRan, owned[id].deaths):
			withoutGrace = append(withoutGrace, id)
		}
		p.listLost(id, lastRan, owned[id].partitions)
	}
	return withoutGrace
}

// endWaitsV16 runs when the machine version is raised above 16, where these waits do not apply. It
// makes the next entry visit their pools, which admits the waiting workers.
func (s *state) endWaitsV16() {
	if s.trust.Len() == 0 {
		return
	}
	s.trust.All(func(pool string, r trustRecord) bool {
		if r.waitUntil > s.now {
			s.poolsWait.Put(pool, none{})
		}
		return true
	})
}
