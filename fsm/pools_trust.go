package fsm

import (
	"slices"
	"strconv"
	"strings"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/canonical"
	"github.com/coordd/coordd/fsm/internal/table"
	"github.com/coordd/coordd/fsm/internal/versions"
	"github.com/coordd/coordd/ring"
)

// A worker fails if it dies, or loses its share because it is unhealthy. After an early failure,
// workers without a share must wait for one. That assumes that the workers with shares are enough,
// and that they stay. So the wait is dropped as soon as one of those leaves or fails.
//
// The processes of one crash loop follow each other. A failed worker that was already running
// when the previous one last ran is therefore a second worker, and points to a common cause.

const (
	earlyFailureMs = 120_000 // of running with a share
	minWaitMs      = 10_000
	maxWaitMs      = 180_000
	waitMemoryMs   = 300_000 // for how long the wait applies after the last early failure
	inheritanceMs  = 60_000  // see mayHaveInherited
	lostListed     = 10
)

// trustRecord is what a pool remembers of the failures of its workers.
type trustRecord struct {
	waitMs    int64           // how long a worker must run before it gets a share
	waitUntil command.Instant // when waitMs stops applying
	lastRan   command.Instant // the latest instant at which a failed worker is known to have run
	// partitionsBlamedUntil follows the death of a second worker soon after it got partitions. Until
	// then, a worker that dies of partitions of earlier dead workers is not taken for a crash loop.
	partitionsBlamedUntil command.Instant

	sharedFailure bool            // too many workers are unhealthy
	sharedUntil   command.Instant // when that last changed

	lostTotal uint64
	lost      []lostWorker // the latest, newest first
}

type lostWorker struct {
	id         string
	at         command.Instant
	lifetimeMs int64
	partitions uint32
}

func newTrustTable(j *table.Journal) *table.Map[string, trustRecord] {
	return table.NewMap(j, 60, strings.Compare, func(c *canonical.Coder, k *string, r *trustRecord) {
		c.Text(k)
		c.Int(&r.waitMs)
		c.Int((*int64)(&r.waitUntil))
		c.Int((*int64)(&r.lastRan))
		c.Int((*int64)(&r.partitionsBlamedUntil))
		c.Bool(&r.sharedFailure)
		c.Int((*int64)(&r.sharedUntil))
		c.Uint(&r.lostTotal)
		canonical.List(c, &r.lost, func(c *canonical.Coder, w *lostWorker) {
			c.Text(&w.id)
			c.Int((*int64)(&w.at))
			c.Int(&w.lifetimeMs)
			c.Uint32(&w.partitions)
		})
	})
}

// trustOf returns a pool's record, without a wait if that has run out.
func (s *reader) trustOf(pool string) (r trustRecord) {
	if s.trust.Len() > 0 {
		r, _ = s.trust.Get(pool)
	}
	if r.waitUntil <= s.now {
		r.waitMs, r.waitUntil = 0, 0
	}
	return r
}

func (p *pool) setTrust(r trustRecord) { p.e.m.state.trust.Put(p.name, r) }

func (p *pool) hasShare(id string) bool {
	_, hasShare := p.target().Slot(id)
	return hasShare
}

// waitEnd returns when a worker without a share may get one, or 0 if it need not wait.
func (s *reader) waitEnd(trust trustRecord, w workerRecord, c conditionRecord) command.Instant {
	end := min(max(w.since, c.recovered).Add(trust.waitMs), trust.waitUntil)
	if end <= s.now {
		return 0
	}
	return end
}

// isLeftOut reports whether a worker has no share, and must not get one yet.
func (p *pool) isLeftOut(id string, w workerRecord) bool {
	s := p.e.m.state
	if !s.atLeast(versions.Jobs) || p.hasShare(id) {
		return false
	}
	c := s.conditionOf(p.name, id)
	return c.unhealthy != "" || s.waitEnd(s.trustOf(p.name), w, c) != 0
}

// activeMembers returns all active workers. They get the partitions if all are left out.
func (p *pool) activeMembers() (members []ring.Member) {
	for id, w := range p.workers() {
		if w.state == workerActive {
			members = append(members, w.member(id))
		}
	}
	return members
}

func (p *pool) dropWait() {
	if trust := p.e.m.state.trustOf(p.name); trust.waitMs != 0 {
		trust.waitMs, trust.waitUntil = 0, 0
		p.setTrust(trust)
	}
}

// noteLeave is called when a worker goes without having failed.
func (p *pool) noteLeave(id string) {
	if p.e.m.state.atLeast(versions.Jobs) && p.hasShare(id) {
		p.dropWait()
	}
}

// noteFailure starts, extends or drops the wait. The worker is known to have worked until lastRan.
// deaths is the highest count among its partitions. It reports whether the failure continues a
// series of early ones.
func (p *pool) noteFailure(
	id string, w workerRecord, lastRan command.Instant, deaths uint32,
) (repeated bool) {
	s := p.e.m.state
	trust := s.trustOf(p.name)
	began := max(w.since, s.conditionOf(p.name, id).recovered)
	early := lastRan < began.Add(trust.waitMs+earlyFailureMs)
	switch second := began < trust.lastRan; {
	case p.hasShare(id) && (second || !early):
		trust.waitMs, trust.waitUntil = 0, 0
		if deaths > 0 {
			trust.partitionsBlamedUntil = s.now.Add(waitMemoryMs)
		}
	case deaths > 1 && s.now < trust.partitionsBlamedUntil:
	case trust.mayHaveInherited(began, s.now, deaths):
	case early:
		// The time until now includes the session's expiry, so a dead worker does not outlast the wait.
		repeated = trust.waitMs != 0
		trust.waitMs = min(max(trust.waitMs, 2*int64(s.now-began), minWaitMs), maxWaitMs)
		trust.waitUntil = s.now.Add(waitMemoryMs)
	}
	trust.lastRan = max(trust.lastRan, lastRan)
	p.setTrust(trust)
	return repeated
}

// mayHaveInherited reports whether a dead worker may have taken over the partition that killed a
// long-running worker, and each lost worker since. A wait would then only give the next victim a
// larger share. Such a partition almost always reaches a second worker within inheritanceMs.
func (r trustRecord) mayHaveInherited(began, now command.Instant, deaths uint32) bool {
	since := slices.IndexFunc(r.lost, func(w lostWorker) bool {
		return w.lifetimeMs >= earlyFailureMs
	})
	return since >= 0 && deaths > uint32(since) && began < r.lost[0].at &&
		now < r.lost[since].at.Add(inheritanceMs)
}

// noteEnds records why the sessions of workers have ended, while they still own their partitions.
// It returns those that lose their grace, because their crash loop would keep a share unserved.
func (p *pool) noteEnds(ids []string) (withoutGrace []string) {
	s := p.e.m.state
	if !s.atLeast(versions.Jobs) || len(ids) == 0 {
		return nil
	}
	deaths := map[string]command.Instant{}
	for _, id := range ids {
		if lastRan, died := p.death(id); died {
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
			p.dropWait()
		case w.state != workerActive || s.isStarting(p.name, id):
			if owned[id].deaths > 1 { // It died of partitions that were reserved for it.
				trust := s.trustOf(p.name)
				trust.partitionsBlamedUntil = s.now.Add(waitMemoryMs)
				p.setTrust(trust)
			}
		case p.noteFailure(id, w, lastRan, owned[id].deaths):
			withoutGrace = append(withoutGrace, id)
		}
		p.listLost(id, lastRan, owned[id].partitions)
	}
	return withoutGrace
}

// death reports whether a worker whose session has ended has died, and when it is last known to
// have run. A session that was closed or killed, or that an outage has ended, is no death.
func (p *pool) death(id string) (lastRan command.Instant, died bool) {
	s := p.e.m.state
	w, _ := p.worker(id)
	if crashed := s.conditionOf(p.name, id).crashed; crashed != 0 {
		return max(crashed, w.since, w.stateSince), true
	}
	session, _ := s.sessions.Get(w.session)
	end, _ := s.ends.Get(w.session)
	died = session.deadline <= s.now && end.reason != ReasonKilled && !s.followsOutage(session)
	return max(session.renewed(), w.since, w.stateSince), died
}

func (p *pool) listLost(id string, lastRan command.Instant, partitions uint32) {
	s := p.e.m.state
	w, _ := p.worker(id)
	trust := s.trustOf(p.name)
	trust.lostTotal++
	trust.lost = slices.Concat([]lostWorker{{id, s.now, int64(lastRan - w.since), partitions}},
		trust.lost[:min(len(trust.lost), lostListed-1)])
	p.setTrust(trust)
}

// poolOutageSetting is the replicated time of the last outage that could have ended a session.
const poolOutageSetting = command.ReservedPrefix + "pool-outage"

// noteOutage keeps pools from blaming their workers for an outage of the given length.
func (s *state) noteOutage(milliseconds int64) {
	if milliseconds >= command.MinSessionTTL/2 && s.pools.Len() > 0 {
		s.settings.Put(poolOutageSetting, strconv.FormatInt(int64(s.now), 10))
	}
}

// followsOutage reports whether a session was last renewed before the last outage, or so soon after
// it that the reply may have come too late for the worker.
func (s *state) followsOutage(session sessionRecord) bool {
	outage := command.Instant(s.intSetting(poolOutageSetting))
	return outage != 0 && session.renewed() < outage.Add(session.ttl/4)
}

// reviewWaits schedules a rebalance if a started worker has no share and may have one. It returns
// when the next wait ends, or 0.
func (p *pool) reviewWaits() (next command.Instant) {
	s := p.e.m.state
	if !s.atLeast(versions.Jobs) {
		return 0
	}
	trust := s.trustOf(p.name)
	if trust.waitMs != 0 {
		if started, _ := p.startedMembers(); len(started) == 0 {
			p.dropWait()
			trust = s.trustOf(p.name)
		}
	}
	admits, target := false, p.target()
	for id, w := range p.workers() {
		if _, hasShare := target.Slot(id); hasShare || w.state != workerActive {
			continue
		}
		if c := s.conditionOf(p.name, id); c.unhealthy == "" && !s.isStarting(p.name, id) {
			end := s.waitEnd(trust, w, c)
			admits, next = admits || end == 0, earlierOf(next, end)
		}
	}
	if admits && p.record.due == 0 {
		p.schedule()
	}
	return next
}

// review applies the rules for failing workers and partitions that time or a change has made due.
// It returns when it must run again, or 0.
func (p *pool) review() command.Instant {
	if !p.e.m.state.atLeast(versions.Jobs) {
		return 0
	}
	health := p.reviewHealth()
	return earlierOf(health, p.reviewWaits())
}
