package fsm

import (
	"slices"
	"strconv"
	"strings"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/canonical"
	"github.com/coordd/coordd/fsm/internal/table"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// A worker fails if it dies, or loses its share because it is unhealthy. This file decides which
// ends of sessions are deaths. pools_wait.go has the consequences of a failure.

const lostListed = 10

// trustRecord is what a pool remembers of the failures of its workers.
type trustRecord struct {
	poolWait // used only at machine version 16

	sharedFailure bool            // too many workers are unhealthy
	sharedUntil   command.Instant // when that last changed

	lostTotal uint64
	lost      []lostWorker // the latest deaths, newest first
}

type lostWorker struct {
	id         string
	at         command.Instant
	lifetimeMs int64
	partitions uint32
}

func codeLostWorkers(c *canonical.Coder, list *[]lostWorker) {
	canonical.List(c, list, func(c *canonical.Coder, w *lostWorker) {
		c.Text(&w.id)
		c.Int((*int64)(&w.at))
		c.Int(&w.lifetimeMs)
		c.Uint32(&w.partitions)
	})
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
		codeLostWorkers(c, &r.lost)
	})
}

// newOutageLossTable creates the table that has, for each pool, the latest workers whose sessions
// an outage has ended. They are listed for operators, and count for nothing.
func newOutageLossTable(j *table.Journal) *table.Map[string, []lostWorker] {
	return table.NewMap(j, 73, strings.Compare, func(c *canonical.Coder, k *string, r *[]lostWorker) {
		c.Text(k)
		codeLostWorkers(c, r)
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

// sessionEnd says why the session of a worker has ended.
type sessionEnd uint8

const (
	endedOnPurpose sessionEnd = iota // closed or killed
	endedByOutage
	endedByDeath
)

// endOf returns why the session of a worker has ended, and when the worker is last known to have
// run.
func (p *pool) endOf(id string) (_ sessionEnd, lastRan command.Instant) {
	s := p.e.m.state
	w, _ := p.worker(id)
	if crashed := s.conditionOf(p.name, id).crashed; crashed != 0 {
		return endedByDeath, max(crashed, w.since, w.stateSince)
	}
	session, _ := s.sessions.Get(w.session)
	end, _ := s.ends.Get(w.session)
	lastRan = max(session.renewed(), w.since, w.stateSince)
	switch {
	case session.deadline > s.now || end.reason == ReasonKilled:
		return endedOnPurpose, lastRan
	case s.followsOutage(session):
		return endedByOutage, lastRan
	}
	return endedByDeath, lastRan
}

// noteEnds records why the sessions of workers have ended, while they still own their partitions.
// It returns those that lose their grace, because their crash loop would keep a share unserved.
func (p *pool) noteEnds(ids []string) (withoutGrace []string) {
	s := p.e.m.state
	if !s.atLeast(versions.Jobs) || len(ids) == 0 {
		return nil
	}
	if !s.atLeast(versions.Failures) {
		return p.noteEndsV16(ids)
	}
	var dead, cutOff []string
	lastRan := map[string]command.Instant{}
	for _, id := range ids {
		switch end, at := p.endOf(id); end {
		case endedByDeath:
			dead, lastRan[id] = append(dead, id), at
		case endedByOutage:
			cutOff = append(cutOff, id)
			fallthrough
		default:
			p.noteLeave(id)
		}
	}
	p.listOutageLosses(cutOff)
	if len(dead) == 0 {
		return nil
	}
	owned := p.blamePartitions(lastRan)
	var failed []string
	for _, id := range dead {
		if w, _ := p.worker(id); w.state == workerActive {
			p.countFailure(id, w, lastRan[id], true)
			failed = append(failed, id)
		}
		p.listLost(id, lastRan[id], owned[id].partitions)
	}
	return p.withWaitingReplacement(failed)
}

// noteUnhealthy records the failure of a worker that has been unhealthy since an instant.
func (p *pool) noteUnhealthy(id string, w workerRecord, since command.Instant) {
	if p.e.m.state.atLeast(versions.Failures) {
		p.countFailure(id, w, since, false)
	} else {
		p.noteFailureV16(id, w, since, 0)
	}
}

// withLost returns a list of lost workers with one more.
func (p *pool) withLost(
	list []lostWorker, id string, lastRan command.Instant, partitions uint32,
) []lostWorker {
	w, _ := p.worker(id)
	lost := lostWorker{id, p.e.m.state.now, int64(lastRan - w.since), partitions}
	return slices.Concat([]lostWorker{lost}, list[:min(len(list), lostListed-1)])
}

func (p *pool) listLost(id string, lastRan command.Instant, partitions uint32) {
	trust := p.e.m.state.trustOf(p.name)
	trust.lostTotal++
	trust.lost = p.withLost(trust.lost, id, lastRan, partitions)
	p.setTrust(trust)
}

func (p *pool) listOutageLosses(ids []string) {
	if len(ids) == 0 {
		return
	}
	owned := map[string]uint32{}
	p.e.work.steps += int(p.record.partitions)
	for partition := range int(p.record.partitions) {
		owned[p.part(partition).owner]++
	}
	losses := p.e.m.state.outageLosses
	list, _ := losses.Get(p.name)
	for _, id := range ids {
		_, lastRan := p.endOf(id)
		list = p.withLost(list, id, lastRan, owned[id])
	}
	losses.Put(p.name, list)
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

// review applies the rules for failing workers and partitions that time or a change has made due.
// It returns when it must run again, or 0.
func (p *pool) review() command.Instant {
	if !p.e.m.state.atLeast(versions.Jobs) {
		return 0
	}
	health := p.reviewHealth()
	return earlierOf(health, p.reviewWaits())
}

// failureTables are the tables about failures that machine versions 16 and 17 added to pools.
type failureTables struct {
	conditions *table.Map[workerKey, conditionRecord]
	trust      *table.Map[string, trustRecord]
	blame      *table.Map[string, blameRecord]
	grantMarks *table.Map[string, []grantMark]
	parked     *table.Map[pinKey, parkRecord]

	streaks      *table.Map[workerKey, streakRecord]
	streakEnds   *table.Map[streakEndKey, none]
	poolStreaks  *table.Map[string, poolStreaksRecord]
	shares       *table.Map[workerKey, command.Instant]
	outageLosses *table.Map[string, []lostWorker]
}

func newFailureTables(j *table.Journal) failureTables {
	return failureTables{
		newConditionTable(j), newTrustTable(j), newBlameTable(j), newGrantMarkTable(j), newParkTable(j),
		newStreakTable(j), newStreakEndTable(j), newPoolStreaksTable(j), newShareTable(j),
		newOutageLossTable(j),
	}
}

// list returns the tables of machine version 16.
func (t *failureTables) list() []table.Table {
	return []table.Table{t.conditions, t.trust, t.blame, t.grantMarks, t.parked}
}

// laterList returns the tables of machine version 17.
func (t *failureTables) laterList() []table.Table {
	return []table.Table{t.streaks, t.streakEnds, t.poolStreaks, t.shares, t.outageLosses}
}

// removeFailures removes the rows that a pool without workers has in those tables.
func (p *pool) removeFailures() {
	s := p.e.m.state
	s.trust.Remove(p.name)
	s.blame.Remove(p.name)
	s.grantMarks.Remove(p.name)
	for _, partition := range s.parkedOf(p.name) {
		s.parked.Remove(pinKey{p.name, partition})
	}
	if s.atLeast(versions.Failures) {
		p.forgetStreaks(0)
		for _, member := range p.target().Members() {
			s.shares.Remove(workerKey{p.name, member.ID})
		}
		s.outageLosses.Remove(p.name)
	}
}
