package fsm

import (
	"cmp"
	"strings"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/canonical"
	"github.com/coordd/coordd/fsm/internal/table"
)

// A streak is the count of failures in a row of one worker ID. This file stores the streaks, and
// pools_wait.go has their rules.

const (
	streakMemoryMs = 300_000 // after the last failure or join of the ID
	// maxStreaks is the limit for one pool. It has room for all workers and their predecessors.
	maxStreaks = 2 * command.MaxWorkersPerPool
)

type streakRecord struct {
	failures uint32
	failed   string          // the ID whose failure was counted last
	until    command.Instant // when the streak is forgotten
	vacant   bool            // its worker has died, and no worker has taken its place

	waitMs int64  // how long the next worker with this streak waits
	round  uint64 // waitMs applies while the pool has this round
}

func newStreakTable(j *table.Journal) *table.Map[workerKey, streakRecord] {
	return table.NewMap(j, 69, compareWorkers,
		func(c *canonical.Coder, k *workerKey, r *streakRecord) {
			c.Text(&k.pool)
			c.Text(&k.worker)
			c.Uint32(&r.failures)
			c.Text(&r.failed)
			c.Int((*int64)(&r.until))
			c.Bool(&r.vacant)
			c.Int(&r.waitMs)
			c.Uint(&r.round)
		})
}

// streakEndKey orders the vacant streaks of a pool, and its other ones, by when they are forgotten.
type streakEndKey struct {
	pool   string
	vacant bool
	until  command.Instant
	worker string
}

func compareStreakEnds(a, b streakEndKey) int {
	if a.pool == b.pool && a.vacant != b.vacant {
		if a.vacant {
			return 1
		}
		return -1
	}
	return cmp.Or(strings.Compare(a.pool, b.pool), cmp.Compare(a.until, b.until),
		strings.Compare(a.worker, b.worker))
}

func newStreakEndTable(j *table.Journal) *table.Map[streakEndKey, none] {
	return table.NewMap(j, 70, compareStreakEnds, func(c *canonical.Coder, k *streakEndKey, _ *none) {
		c.Text(&k.pool)
		c.Bool(&k.vacant)
		c.Int((*int64)(&k.until))
		c.Text(&k.worker)
	})
}

// poolStreaksRecord exists for each pool that has streaks.
type poolStreaksRecord struct {
	streaks  uint32
	round    uint64 // raising it ends all waits, without a visit to each streak
	hasWaits bool   // a wait was set in this round
}

func newPoolStreaksTable(j *table.Journal) *table.Map[string, poolStreaksRecord] {
	return table.NewMap(j, 71, strings.Compare,
		func(c *canonical.Coder, k *string, r *poolStreaksRecord) {
			c.Text(k)
			c.Uint32(&r.streaks)
			c.Uint(&r.round)
			c.Bool(&r.hasWaits)
		})
}

func (s *reader) streaksOf(pool string) (r poolStreaksRecord) {
	if s.poolStreaks.Len() > 0 {
		r, _ = s.poolStreaks.Get(pool)
	}
	return r
}

// streakOf returns the streak of an ID, without a wait that has been ended. It is zero if the ID
// has none.
func (s *reader) streakOf(pool, id string) streakRecord {
	if s.streaks.Len() == 0 {
		return streakRecord{}
	}
	r, _ := s.streaks.Get(workerKey{pool, id})
	if r.until <= s.now {
		return streakRecord{}
	}
	if r.round != s.streaksOf(pool).round {
		r.waitMs = 0
	}
	return r
}

// setStreak stores the streak of an ID. A full pool forgets the streak that would end first.
func (p *pool) setStreak(id string, r streakRecord) {
	s := p.e.m.state
	p.removeStreak(id)
	p.forgetStreaks(maxStreaks - 1)
	all := s.streaksOf(p.name)
	all.streaks++
	all.hasWaits = all.hasWaits || r.waitMs > 0
	r.round = all.round
	s.poolStreaks.Put(p.name, all)
	s.streaks.Put(workerKey{p.name, id}, r)
	s.streakEnds.Put(streakEndKey{p.name, r.vacant, r.until, id}, none{})
}

func (p *pool) removeStreak(id string) {
	s := p.e.m.state
	r, found := s.streaks.Get(workerKey{p.name, id})
	if !found {
		return
	}
	s.streaks.Remove(workerKey{p.name, id})
	s.streakEnds.Remove(streakEndKey{p.name, r.vacant, r.until, id})
	all := s.streaksOf(p.name)
	if all.streaks--; all.streaks == 0 {
		s.poolStreaks.Remove(p.name)
	} else {
		s.poolStreaks.Put(p.name, all)
	}
}

// firstStreak returns the vacant or other streak that ends first, but not before an instant.
func (p *pool) firstStreak(vacant bool, from command.Instant) (first streakEndKey, found bool) {
	start := streakEndKey{pool: p.name, vacant: vacant, until: from}
	p.e.m.state.streakEnds.From(start, func(k streakEndKey, _ none) bool {
		first, found = k, k.pool == p.name && k.vacant == vacant
		return false
	})
	return first, found
}

// forgetStreaks removes the streaks that have ended, and then others until at most keep are left.
func (p *pool) forgetStreaks(keep uint32) {
	s := p.e.m.state
	for streaks := s.streaksOf(p.name).streaks; streaks > 0; streaks-- {
		first, found := p.firstStreak(false, 0)
		if vacant, ok := p.firstStreak(true, 0); ok && (!found || vacant.until < first.until) {
			first = vacant
		}
		if streaks <= keep && first.until > s.now {
			return
		}
		p.removeStreak(first.worker)
	}
}
