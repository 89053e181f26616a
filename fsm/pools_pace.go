package fsm

import (
	"strings"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/canonical"
	"github.com/coordd/coordd/fsm/internal/table"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// moveSlots shares a pool's limit on concurrent moves among its workers. Two rules keep a hung
// worker from blocking the others: one worker gets at most three quarters of the slots, and an
// overdue drain counts only towards its owner's share. The second rule covers several hung workers
// and a limit of one. Neither applies before versions.Isolation.
//
// From versions.Failures on, a worker whose share is full of overdue drains may have one further
// move. That takes no slot, whether it is being prepared or drains. Its hung functions then keep
// only their own partitions.
type moveSlots struct {
	free      int // negative if the limit is exceeded
	perWorker int
	// By the number of the owner. stuck has its overdue drains if they fill its share, and else 0.
	moving, stuck []int
}

func (m *moveSlots) isStuck(owner int) bool { return m.stuck[owner] > 0 }

func (m *moveSlots) allows(owner int) bool {
	if m.isStuck(owner) {
		return m.moving[owner] == m.stuck[owner]
	}
	return m.free > 0 && m.moving[owner] < m.perWorker
}

func (m *moveSlots) take(owner int) {
	m.moving[owner]++
	if !m.isStuck(owner) {
		m.free--
	}
}

// ownerMoves counts the partitions of one worker.
type ownerMoves struct {
	owned, draining, overdue int
	timeout                  command.Instant // when its next drain becomes overdue; 0 for never
}

// countDrain adds a drain that began at since.
func (p *pool) countDrain(w *ownerMoves, since command.Instant) {
	s := p.e.m.state
	w.draining++
	switch at := since.Add(p.record.settings.Drain); {
	case !s.atLeast(versions.Isolation):
	case at <= s.now:
		w.overdue++
	case w.timeout == 0 || at < w.timeout:
		w.timeout = at
	}
}

// slotsAfterDrains returns the slots that the current drains leave.
func (p *pool) slotsAfterDrains(workers []ownerMoves) moveSlots {
	s := p.e.m.state
	slots := moveSlots{
		free: p.moves(), perWorker: p.moves(),
		moving: make([]int, len(workers)), stuck: make([]int, len(workers)),
	}
	owners := 0
	for _, w := range workers {
		owners += min(1, w.owned)
	}
	if owners > 1 && s.atLeast(versions.Isolation) {
		slots.perWorker = max(1, p.moves()*3/4)
	}
	for number, w := range workers {
		slots.moving[number] = w.draining
		if w.overdue >= slots.perWorker && s.atLeast(versions.Failures) {
			slots.stuck[number] = w.overdue
		} else {
			slots.free -= w.draining - w.overdue
		}
	}
	return slots
}

// drainsHalf reports whether a worker drains at least half of what it owns. From versions.Failures
// on, overdue partitions count neither as draining nor as owned.
func (p *pool) drainsHalf(w ownerMoves) bool {
	if p.e.m.state.atLeast(versions.Failures) {
		w.draining, w.owned = w.draining-w.overdue, w.owned-w.overdue
	}
	return w.draining >= (w.owned+1)/2
}

// beginMoves starts the preparations and drains for which there are slots. waiting lists the
// partitions that must move, in rising order, and owners the numbers of their owners. A worker
// drains at most half of what it owns, so that it has capacity left for the rest. The pool advances
// again at nextReview at the latest, unless that is 0.
func (p *pool) beginMoves(waiting, owners []int, workers []ownerMoves, nextReview command.Instant) {
	delayed := len(waiting)
	waiting, owners = p.warmUp(waiting, owners, workers)
	slots := p.slotsAfterDrains(workers)
	for i, owner := range owners {
		if w := &workers[owner]; slots.allows(owner) && !p.drainsHalf(*w) {
			part := p.part(waiting[i])
			part.draining = max(1, p.e.m.state.now)
			p.setPart(waiting[i], part)
			p.countDrain(w, part.draining)
			slots.take(owner)
			delayed--
		}
	}
	next := earlierOf(p.nextShareDeadline(), nextReview)
	for _, w := range workers {
		if delayed > 0 && w.timeout != 0 && (next == 0 || w.timeout < next) {
			next = w.timeout
		}
	}
	p.setDrainTimeout(next)
}

// newDrainTimeoutTable creates the table that has, for each pool with delayed moves, the instant at
// which the next drain becomes overdue and frees its slot, or the share of a starting worker ends.
// From versions.Jobs on, it may also be the instant at which a rule for failures is due.
func newDrainTimeoutTable(j *table.Journal) *table.Map[string, command.Instant] {
	return table.NewMap(j, 49, strings.Compare,
		func(c *canonical.Coder, pool *string, at *command.Instant) {
			c.Text(pool)
			c.Int((*int64)(at))
		})
}

// drainDeadline returns the key of a drain timeout. Its offset is above those of preparations.
func drainDeadline(pool string, at command.Instant) deadlineKey {
	id := command.Position{Offset: command.MaxPoolPartitions + 1}
	return deadlineKey{at: at, class: deadlinePool, name: poolKey(pool), id: id}
}

// setDrainTimeout moves the pool's drain timeout; 0 removes it.
func (p *pool) setDrainTimeout(at command.Instant) {
	s := p.e.m.state
	old, found := s.drainTimeouts.Get(p.name)
	if old == at {
		return
	}
	if found {
		s.deadlines.Remove(drainDeadline(p.name, old))
		s.drainTimeouts.Remove(p.name)
	}
	if at != 0 {
		s.deadlines.Put(drainDeadline(p.name, at), none{})
		s.drainTimeouts.Put(p.name, at)
	}
}

// hasDrainTimeout reports whether the pool's drain timeout has passed.
func (p *pool) hasDrainTimeout() bool {
	at, found := p.e.m.state.drainTimeouts.Get(p.name)
	return found && at <= p.e.m.state.now
}
