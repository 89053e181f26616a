package fsm

import (
	"slices"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/canonical"
	"github.com/coordd/coordd/fsm/internal/table"
	"github.com/coordd/coordd/fsm/internal/versions"
	"github.com/coordd/coordd/ring"
)

// A starting worker stays out of the target. A warm-up would not be enough: a dead worker in the
// target still gets the partitions of crashed workers, and its preparations take the slots of
// healthy ones.
//
// Workers that join together may start far apart, however, and a rebalance for each would move
// partitions several times. When the first has started, the others therefore get provisional
// shares. Those partitions stay with their owners, and the shares end if an owner cannot keep one.
// Pools with a warm-up keep the shares even then; see pools_successors.go.

// maxStartDelayMs limits startDelay, so that a long debounce can be shortened with prompt effect.
const maxStartDelayMs = 5000

// startRecord describes a worker that has not reported its start.
type startRecord struct {
	// reservedUntil is the end of the reservation that followed its first failed start, or 0.
	reservedUntil command.Instant
	// provisional is true if it has a share in the target, but must not get partitions.
	provisional bool
	// provisionalUntil is when its latest provisional share ends or was to end. It is 0 if there
	// was none, and before machine version 12.
	provisionalUntil command.Instant
}

// codeProvisional keeps the encoding of machine version 11 for a row without provisionalUntil.
func codeProvisional(c *canonical.Coder, r *startRecord) {
	timed := r.provisionalUntil != 0
	codeTwoBools(c, &r.provisional, &timed)
	if timed {
		c.Int((*int64)(&r.provisionalUntil))
		if r.provisionalUntil == 0 {
			c.Fail()
		}
	}
}

func newStartingTable(j *table.Journal) *table.Map[workerKey, startRecord] {
	return table.NewMap(j, 51, compareWorkers, func(c *canonical.Coder, k *workerKey, r *startRecord) {
		c.Text(&k.pool)
		c.Text(&k.worker)
		c.Int((*int64)(&r.reservedUntil))
		codeProvisional(c, r)
	})
}

// isStarting does not access an empty table, because that would change the metered effort of
// commands before versions.Readiness.
func (s *reader) isStarting(pool, worker string) bool {
	return s.starting.Len() > 0 && s.starting.Has(workerKey{pool, worker})
}

func (p *pool) setStarting(worker string, starting bool) {
	if !starting {
		p.endRestart(worker)
	}
	switch s := p.e.m.state; {
	case starting == s.isStarting(p.name, worker):
	case starting:
		s.starting.Put(workerKey{p.name, worker}, startRecord{})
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
		p.noteStart(id, w)
		p.setStarting(id, false)
		_, hasShare := p.target().Slot(id)
		late := p.record.due == 0 || w.since.Add(p.record.settings.Debounce) <= s.now
		if late && !hasShare && w.state == workerActive {
			p.schedule()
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

// lateStarters returns the workers that have started after their rebalance, and wait for the next.
// A deploy stops an old worker at that moment, and its partitions should move only once.
func (p *pool) lateStarters() (members []ring.Member) {
	s := p.e.m.state
	if !s.atLeast(versions.Readiness) || p.record.due == 0 {
		return nil
	}
	for id, w := range p.workers() {
		if p.missedRebalance(id, w) && !s.isStarting(p.name, id) && !p.isLeftOut(id, w) {
			members = append(members, w.member(id))
		}
	}
	return members
}

// admitMembers returns the workers that get a share. A starting worker keeps a share that it has.
// It gets one if that takes nothing from another worker, and otherwise at most a provisional one.
func (p *pool) admitMembers() []ring.Member {
	var members, starting []ring.Member
	for id, w := range p.workers() {
		switch {
		case w.state == workerLeaving, p.isLeftOut(id, w):
		case p.e.m.state.isStarting(p.name, id) && !p.admitsEarly(id, w):
			starting = append(starting, w.member(id))
		default:
			members = append(members, w.member(id))
		}
	}
	if len(members)+len(starting) == 0 && p.e.m.state.atLeast(versions.Jobs) {
		return p.activeMembers()
	}
	if len(members) == 0 || len(starting) == 0 {
		return append(members, starting...)
	}
	var joins []command.Instant // of the workers that get their first share
	for _, member := range members {
		if _, hasShare := p.target().Slot(member.ID); !hasShare {
			w, _ := p.worker(member.ID)
			joins = append(joins, w.since)
		}
	}
	slices.Sort(joins)
	limit := command.PoolQuietFactor * p.record.settings.Debounce
	for _, member := range starting {
		w, _ := p.worker(member.ID)
		i, _ := slices.BinarySearch(joins, w.since.Add(-limit))
		if w.state == workerActive && i < len(joins) && joins[i] <= w.since.Add(limit) {
			var until command.Instant
			if p.limitsStarts() {
				until = p.e.m.state.now.Add(p.startTimeout())
			}
			p.giveProvisionalShare(member.ID, until)
			members = append(members, member)
		}
	}
	return members
}

func (p *pool) giveProvisionalShare(id string, until command.Instant) {
	starting, key := p.e.m.state.starting, workerKey{p.name, id}
	r, _ := starting.Get(key)
	r.provisional, r.provisionalUntil = true, until
	starting.Put(key, r)
}

func (p *pool) clearProvisional(id string) {
	starting, key := p.e.m.state.starting, workerKey{p.name, id}
	r, _ := starting.Get(key)
	r.provisional = false
	starting.Put(key, r)
}

// reviewProvisionalShares ends all provisional shares if one has a partition that needs an owner.
// The ring returns the other partitions to their last targets, which still own them.
func (p *pool) reviewProvisionalShares() {
	s := p.e.m.state
	if s.starting.Len() == 0 || p.awaitsStarters() {
		return
	}
	target := p.target()
	var others []ring.Member
	provisional := make([]bool, len(idsBySlot(target)))
	for slot, member := range target.Members() {
		r, _ := s.starting.Get(workerKey{p.name, member.ID})
		provisional[slot] = r.provisional
		if !r.provisional {
			others = append(others, member)
		}
	}
	if len(others) == target.Len() || !p.needsOwner(provisional) {
		return
	}
	for slot, member := range target.Members() {
		if provisional[slot] {
			p.clearProvisional(member.ID)
		}
	}
	if len(others) > 0 { // otherwise only starting workers are left, and they keep their shares
		p.retarget(others)
	}
}

// needsOwner reports whether a partition of the marked slots is free, or its owner is leaving.
func (p *pool) needsOwner(slots []bool) bool {
	target, active, withheld := p.target(), map[string]bool{}, p.withheld()
	for id, w := range p.workers() {
		active[id] = w.state == workerActive
	}
	p.e.work.steps += target.Partitions()
	for partition := range target.Partitions() {
		slot := target.OwnerOf(partition)
		if slot != ring.None && slots[slot] && !active[p.part(partition).owner] &&
			(withheld == nil || !withheld[partition]) {
			return true
		}
	}
	return false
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
	r, _ := s.starting.Get(key)
	if r.reservedUntil != 0 {
		return max(1, min(w.grace, int64(r.reservedUntil-s.now)))
	}
	r.reservedUntil = s.now.Add(w.grace)
	s.starting.Put(key, r)
	return w.grace
}
