package fsm

import (
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/canonical"
	"github.com/coordd/coordd/fsm/internal/table"
	"github.com/coordd/coordd/fsm/internal/versions"
	"github.com/coordd/coordd/ring"
)

// A starting worker stays out of the target. A warm-up would not be enough: a dead worker in the
// target still gets the partitions of crashed workers, and its preparations take the slots of
// healthy ones.

// maxStartDelayMs limits startDelay, so that a long debounce can be shortened with prompt effect.
const maxStartDelayMs = 5000

// newStartingTable creates the table of the workers that have not reported their start. The value
// is the end of the reservation that followed a worker's first failed start, or 0.
func newStartingTable(j *table.Journal) *table.Map[workerKey, command.Instant] {
	return table.NewMap(j, 51, compareWorkers,
		func(c *canonical.Coder, k *workerKey, reservedUntil *command.Instant) {
			c.Text(&k.pool)
			c.Text(&k.worker)
			c.Int((*int64)(reservedUntil))
		})
}

// isStarting does not access an empty table, because that would change the metered effort of
// commands before versions.Readiness.
func (s *reader) isStarting(pool, worker string) bool {
	return s.starting.Len() > 0 && s.starting.Has(workerKey{pool, worker})
}

func (p *pool) setStarting(worker string, starting bool) {
	switch s := p.e.m.state; {
	case starting == s.isStarting(p.name, worker):
	case starting:
		s.starting.Put(workerKey{p.name, worker}, 0)
	default:
		s.starting.Remove(workerKey{p.name, worker})
	}
}

// startDelay returns for how many milliseconds a worker must survive its join. Its report then
// still arrives before the rebalance that the join has scheduled, and so delays nothing.
func (p *pool) startDelay() int64 { return min(p.record.settings.Debounce*4/5, maxStartDelayMs) }

func (e *effects) startWorker(op command.PoolStarted) command.Reply {
	p, w, problem := e.findMember(op.Member)
	if problem != nil {
		return *problem
	}
	defer p.close()
	s, id := e.m.state, op.Member.Worker
	if s.isStarting(p.name, id) {
		p.setStarting(id, false)
		_, hasShare := p.target().Slot(id)
		late := p.record.due == 0 || w.since.Add(p.record.settings.Debounce) <= s.now
		if late && !hasShare && w.state == workerActive {
			p.schedule()
			p.waitForOtherStarts(w)
		}
		p.advance()
	}
	return p.membership(id, w)
}

// missedRebalance reports whether the rebalance for a worker's join went ahead without it, and
// another one is pending.
func (p *pool) missedRebalance(id string, w workerRecord) bool {
	if w.state != workerActive || w.since >= p.record.changing {
		return false
	}
	_, hasShare := p.target().Slot(id)
	return !hasShare
}

// waitForOtherStarts extends the debounce to its limit while workers that joined together with
// started are still starting. A rebalance for each of them would move partitions several times.
func (p *pool) waitForOtherStarts(started workerRecord) {
	limit := command.PoolQuietFactor * p.record.settings.Debounce
	for id, w := range p.workers() {
		together := w.since <= started.since.Add(limit) && started.since <= w.since.Add(limit)
		if together && p.missedRebalance(id, w) && p.e.m.state.isStarting(p.name, id) {
			p.setDue(p.record.changing.Add(limit))
			return
		}
	}
}

// lateStarters returns the workers that have started after their rebalance, and wait for the next.
// A deploy stops an old worker at that moment, and its partitions should move only once.
func (p *pool) lateStarters() (members []ring.Member) {
	s := p.e.m.state
	if !s.atLeast(versions.Readiness) || p.record.due == 0 {
		return nil
	}
	for id, w := range p.workers() {
		if p.missedRebalance(id, w) && !s.isStarting(p.name, id) {
			members = append(members, w.member(id))
		}
	}
	return members
}

// targetMembers returns the workers that get a share. A starting worker keeps a share that it has,
// and gets one only if that takes nothing from another worker.
func (p *pool) targetMembers() []ring.Member {
	var members, starting []ring.Member
	for id, w := range p.workers() {
		switch {
		case w.state == workerLeaving:
		case p.e.m.state.isStarting(p.name, id) && !p.admitsEarly(id, w):
			starting = append(starting, w.member(id))
		default:
			members = append(members, w.member(id))
		}
	}
	if len(members) == 0 {
		return starting
	}
	return members
}

// admitsEarly reports whether a starting worker gets a share. The first workers of a pool all do,
// or the fastest would get every partition only to hand most of them over.
func (p *pool) admitsEarly(id string, w workerRecord) bool {
	target := p.target()
	_, hasShare := target.Slot(id)
	return hasShare || target.Len() == 0 && w.state == workerActive
}

// remainingGrace returns for how many milliseconds the partitions of a lost worker are reserved.
// Failed starts in a row share one grace, or a crash loop would reserve them forever.
func (p *pool) remainingGrace(id string, w workerRecord) int64 {
	s, key := p.e.m.state, workerKey{p.name, id}
	if !s.isStarting(p.name, id) {
		return w.grace
	}
	if until, _ := s.starting.Get(key); until != 0 {
		return max(1, min(w.grace, int64(until-s.now)))
	}
	s.starting.Put(key, s.now.Add(w.grace))
	return w.grace
}
