package fsm

import (
	"slices"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/canonical"
	"github.com/coordd/coordd/fsm/internal/table"
	"github.com/coordd/coordd/fsm/internal/versions"
	"github.com/coordd/coordd/ring"
)

// The replacement of a worker that has failed twice in a row waits for its share, so that a crash
// loop dies without partitions. That assumes that the workers with shares can carry the pool. A
// first failure, or the lack of a proven worker, contradicts the assumption and ends all waits.

const (
	provenAfterMs = 120_000 // of having a share
	minWaitMs     = 10_000
	maxWaitMs     = 180_000
)

// newShareTable creates the table that has, for each member of a target, when it entered that.
// Members that entered before machine version 17 have no row.
func newShareTable(j *table.Journal) *table.Map[workerKey, command.Instant] {
	return table.NewMap(j, 72, compareWorkers,
		func(c *canonical.Coder, k *workerKey, since *command.Instant) {
			c.Text(&k.pool)
			c.Text(&k.worker)
			c.Int((*int64)(since))
		})
}

// noteShares is called before the pool gets another target.
func (p *pool) noteShares(next *ring.Table) {
	s := p.e.m.state
	if !s.atLeast(versions.Failures) {
		return // Even a read of the target would change the metered effort of older versions.
	}
	old := p.target()
	for _, member := range old.Members() {
		if _, stays := next.Slot(member.ID); !stays {
			s.shares.Remove(workerKey{p.name, member.ID})
		}
	}
	for _, member := range next.Members() {
		if _, had := old.Slot(member.ID); !had {
			s.shares.Put(workerKey{p.name, member.ID}, s.now)
		}
	}
}

func (s *reader) hasShare(pool, id string) bool {
	target, _ := s.targets.Get(pool)
	_, hasShare := target.table.Slot(id)
	return hasShare
}

func (p *pool) hasShare(id string) bool { return p.e.m.state.hasShare(p.name, id) }

// isProven reports whether a worker has had its share for provenAfterMs at an instant. A share
// that was kept for its ID counts from the start of the current process.
func (s *reader) isProven(pool, id string, w workerRecord, at command.Instant) bool {
	if w.state != workerActive || s.isStarting(pool, id) || !s.hasShare(pool, id) {
		return false
	}
	shared, _ := s.shares.Get(workerKey{pool, id})
	return max(shared, w.since, w.stateSince).Add(provenAfterMs) <= at
}

func (p *pool) hasProvenWorker() bool {
	s := p.e.m.state
	for id, w := range p.workers() {
		if s.isProven(p.name, id, w, s.now) && s.alive(w.session) {
			return true
		}
	}
	return false
}

// noteJoin is called for each new membership. A worker keeps the streak of its ID. If it has none
// and is new to the pool, it replaces the worker whose death is the oldest without a replacement.
func (p *pool) noteJoin(id string, isNew bool) {
	s := p.e.m.state
	if s.streaksOf(p.name).streaks == 0 {
		return
	}
	streak := s.streakOf(p.name, id)
	if streak.failures == 0 {
		dead, found := p.firstStreak(true, s.now+1)
		if !found || !isNew {
			return
		}
		streak = s.streakOf(p.name, dead.worker)
		streak.vacant = false
		p.setStreak(dead.worker, streak)
	}
	streak.vacant, streak.until = false, s.now.Add(streakMemoryMs)
	p.setStreak(id, streak)
}

// noteLeave is called when a worker goes without having failed.
func (p *pool) noteLeave(id string) {
	switch s := p.e.m.state; {
	case s.atLeast(versions.Failures):
		if w, _ := p.worker(id); s.isProven(p.name, id, w, s.now) {
			p.removeStreak(id)
		}
	case s.atLeast(versions.Jobs) && p.hasShare(id):
		p.dropWaitV16()
	}
}

// countFailure adds a failure to the streak of a worker, which is known to have worked until
// lastRan.
func (p *pool) countFailure(id string, w workerRecord, lastRan command.Instant, died bool) {
	s := p.e.m.state
	streak, condition := s.streakOf(p.name, id), s.conditionOf(p.name, id)
	switch since := condition.unhealthySince; {
	case since != 0 && streak.until > since.Add(streakMemoryMs):
		// It has failed by being unhealthy, and dies without having recovered. That is one failure.
	case streak.failures == 0 || s.isProven(p.name, id, w, lastRan):
		streak = streakRecord{failures: 1}
		p.endWaits()
	default:
		// The time until now includes the session's expiry, so a dead worker does not outlast the wait.
		ran := int64(s.now - waitStart(w, condition))
		streak.waitMs = min(max(streak.waitMs, 2*ran, minWaitMs), maxWaitMs)
		streak.failures++
	}
	streak.failed, streak.vacant, streak.until = id, died, s.now.Add(streakMemoryMs)
	p.setStreak(id, streak)
}

// withWaitingReplacement returns those of the failed workers whose replacements must wait.
func (p *pool) withWaitingReplacement(failed []string) []string {
	if !p.hasProvenWorker() {
		return nil
	}
	return slices.DeleteFunc(failed, func(id string) bool {
		return p.e.m.state.streakOf(p.name, id).waitMs == 0
	})
}

// endWaits ends all waits, also those of replacements that have not joined yet. The counts stay.
func (p *pool) endWaits() {
	s := p.e.m.state
	if !s.atLeast(versions.Failures) {
		p.dropWaitV16()
		return
	}
	if all := s.streaksOf(p.name); all.hasWaits {
		all.round, all.hasWaits = all.round+1, false
		s.poolStreaks.Put(p.name, all)
	}
}

// waits finds the waits of a pool's workers.
type waits struct {
	s    *reader
	pool string
	v16  poolWait
}

func (s *reader) waitsOf(pool string) waits {
	if s.atLeast(versions.Failures) {
		return waits{s: s, pool: pool}
	}
	return waits{s, pool, s.trustOf(pool).poolWait}
}

// end returns when a worker without a share may get one, or 0 if it need not wait.
func (all waits) end(id string, w workerRecord, c conditionRecord) command.Instant {
	waitMs, until := all.v16.waitMs, all.v16.waitUntil
	if all.s.atLeast(versions.Failures) {
		streak := all.s.streakOf(all.pool, id)
		waitMs, until = streak.waitMs, streak.until
	}
	end := min(waitStart(w, c).Add(waitMs), until)
	if end <= all.s.now {
		return 0
	}
	return end
}

// waitStart returns when a worker joined or recovered.
func waitStart(w workerRecord, c conditionRecord) command.Instant {
	return max(w.since, c.recovered)
}

// isLeftOut reports whether a worker has no share, and must not get one yet.
func (p *pool) isLeftOut(id string, w workerRecord) bool {
	s := p.e.m.state
	if !s.atLeast(versions.Jobs) || p.hasShare(id) {
		return false
	}
	c := s.conditionOf(p.name, id)
	return c.unhealthy != "" || s.waitsOf(p.name).end(id, w, c) != 0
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

// reviewWaits schedules a rebalance if a started worker has no share and may have one. It returns
// when the next wait ends, or 0.
func (p *pool) reviewWaits() (next command.Instant) {
	s := p.e.m.state
	var all waits
	switch {
	case s.atLeast(versions.Failures):
		p.forgetStreaks(maxStreaks)
		if s.streaksOf(p.name).hasWaits && !p.hasProvenWorker() {
			p.endWaits()
		}
		all = s.waitsOf(p.name)
	case s.atLeast(versions.Jobs):
		all = p.reviewWaitV16()
	default:
		return 0
	}
	admits, target := false, p.target()
	for id, w := range p.workers() {
		if _, hasShare := target.Slot(id); hasShare || w.state != workerActive {
			continue
		}
		if c := s.conditionOf(p.name, id); c.unhealthy == "" && !s.isStarting(p.name, id) {
			end := all.end(id, w, c)
			admits, next = admits || end == 0, earlierOf(next, end)
		}
	}
	if admits && p.record.due == 0 {
		p.schedule()
	}
	return next
}
