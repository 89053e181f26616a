package fsm

import (
	"slices"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/ring"
)

// A deploy may stop old workers before the new ones have started. If each handed its partitions to
// the remaining old ones, the last would own them all. In a pool with a warm-up, where moves are
// expensive and a slow shutdown is expected, starting workers therefore get provisional shares when
// a worker leaves, and it keeps serving those partitions meanwhile. A share lasts for one warm-up.
//
// A worker whose replacement has started already must not wait for the next starting worker, or a
// deploy that waits for each start would slow down. Starts and leaves are therefore paired, in
// either order, and only an unpaired leaver waits.

// awaitsStarters reports whether leaving workers keep the partitions of provisional shares.
func (p *pool) awaitsStarters() bool {
	return p.limitsStarts() && p.e.m.state.policyOf(p.name).Warmup > 0
}

// withSuccessors adds to the members of the next target the starting workers that leaving ones
// wait for. A worker whose provisional share has ended is not added again.
func (p *pool) withSuccessors(members []ring.Member) []ring.Member {
	s := p.e.m.state
	if s.starting.Len() == 0 || !p.awaitsStarters() {
		return members
	}
	leavers, until := p.waitingLeavers()
	if len(leavers) == 0 {
		return members
	}
	vacancies, timeout, included := len(leavers), p.startTimeout(), map[string]bool{}
	for _, member := range members {
		included[member.ID] = true
		if r, _ := s.starting.Get(workerKey{p.name, member.ID}); r.provisional {
			p.giveProvisionalShare(member.ID, min(until, r.provisionalUntil))
			vacancies--
		}
	}
	if vacancies <= 0 {
		return members
	}
	for id, w := range p.workers() {
		r, starting := s.starting.Get(workerKey{p.name, id})
		if starting && !included[id] && w.state == workerActive && r.provisionalUntil <= w.since &&
			s.now < w.since.Add(timeout) && !p.isLeftOut(id, w) {
			p.giveProvisionalShare(id, until)
			members = append(members, w.member(id))
		}
	}
	return members
}

// waitingLeavers returns the workers that began to leave within the last warm-up and have no
// started successor, and when the wait of the latest one ends.
func (p *pool) waitingLeavers() (ids []string, until command.Instant) {
	if !p.awaitsStarters() {
		return nil, 0
	}
	s := p.e.m.state
	warmup := s.policyOf(p.name).Warmup
	for id, w := range p.workers() {
		if end := w.stateSince.Add(warmup); w.state == workerLeaving && w.unpaired && s.now < end {
			ids, until = append(ids, id), max(until, end)
		}
	}
	return ids, until
}

// noteStart records the start of a worker whose row in the table of starting workers still exists.
// It pairs the worker with the waiting leaver that has the most partitions for it.
func (p *pool) noteStart(id string, w workerRecord) {
	if !p.limitsStarts() || w.state != workerActive {
		return
	}
	s, target := p.e.m.state, p.target()
	r, _ := s.starting.Get(workerKey{p.name, id})
	slot, hasShare := target.Slot(id)
	isNew := r.provisional || !hasShare // a restarted worker replaces only itself
	leavers, _ := p.waitingLeavers()
	w.stateSince, w.unpaired = s.now, isNew && len(leavers) == 0
	s.workers.Put(workerKey{p.name, id}, w) // routers need not learn of this
	if !isNew || len(leavers) == 0 {
		return
	}
	counts := map[string]int{}
	p.e.work.steps += target.Partitions()
	for partition := range target.Partitions() {
		if hasShare && target.OwnerOf(partition) == slot {
			counts[p.part(partition).owner]++
		}
	}
	p.markPaired(slices.MaxFunc(leavers, func(a, b string) int { return counts[a] - counts[b] }))
}

// leaving returns the row of a worker after it was asked to leave. It pairs the worker with one
// that has joined later and started recently, if there is one.
func (p *pool) leaving(id string, w workerRecord) workerRecord {
	s, wasLeaving := p.e.m.state, w.state == workerLeaving
	w.state = workerLeaving
	if wasLeaving || !p.limitsStarts() {
		return w
	}
	w.stateSince, w.unpaired = s.now, false
	if !p.awaitsStarters() || s.isStarting(p.name, id) {
		return w
	}
	together := w.since.Add(command.PoolQuietFactor * p.record.settings.Debounce)
	successor, timeout := "", p.startTimeout()
	for other, r := range p.workers() {
		if r.state == workerActive && r.unpaired && r.since > together &&
			s.now < r.stateSince.Add(timeout) {
			successor = other
		}
	}
	if successor == "" {
		w.unpaired = true
	} else {
		p.markPaired(successor)
		p.expireUnawaitedShares()
	}
	return w
}

func (p *pool) markPaired(id string) {
	w, _ := p.worker(id)
	w.unpaired = false
	p.e.m.state.workers.Put(workerKey{p.name, id}, w)
}

// expireUnawaitedShares makes all provisional shares due, unless a leaving worker waits for them.
func (p *pool) expireUnawaitedShares() {
	if leavers, _ := p.waitingLeavers(); len(leavers) > 0 {
		return
	}
	s := p.e.m.state
	for _, member := range p.target().Members() {
		if r, _ := s.starting.Get(workerKey{p.name, member.ID}); r.provisional {
			p.giveProvisionalShare(member.ID, 0) // with 0, a later leaver may still wait for it
		}
	}
}

// awaitedSlots marks the slots of the target whose partitions stay even with a leaving owner.
func (p *pool) awaitedSlots(slots int) []bool {
	s, awaited := p.e.m.state, make([]bool, slots)
	if s.starting.Len() > 0 && p.awaitsStarters() {
		for slot, member := range p.target().Members() {
			r, _ := s.starting.Get(workerKey{p.name, member.ID})
			awaited[slot] = r.provisional
		}
	}
	return awaited
}

// maxWaitWarmups is the number of warm-ups after which a leaving worker gives the partitions of
// provisional shares to substitutes. With one, slightly late starts would unbalance the pool.
const maxWaitWarmups int64 = 2

func (s *reader) isProvisional(pool, worker string) bool {
	if s.starting.Len() == 0 {
		return false
	}
	r, _ := s.starting.Get(workerKey{pool, worker})
	return r.provisional
}

// waitedLeavers marks, by number, the leaving workers that wait for no starting worker any more.
// Each later leave creates a share with a later end, so the ends of shares do not limit the wait.
func (p *pool) waitedLeavers(c crew, awaited []bool) []bool {
	s, waited := p.e.m.state, make([]bool, len(c.ids))
	if slices.Contains(awaited, true) {
		limit := maxWaitWarmups * s.policyOf(p.name).Warmup
		for id, w := range p.workers() {
			waited[c.number[id]] = w.state == workerLeaving && w.stateSince.Add(limit) <= s.now
		}
	}
	return waited
}

// nextWaitEnd returns when a leaving worker next stops postponing moves or waiting, or 0.
func (p *pool) nextWaitEnd() (next command.Instant) {
	s := p.e.m.state
	warmup := s.policyOf(p.name).Warmup
	for _, w := range p.workers() {
		for n := range maxWaitWarmups {
			at := w.stateSince.Add((n + 1) * warmup)
			if w.state == workerLeaving && at > s.now && (next == 0 || at < next) {
				next = at
			}
		}
	}
	return next
}

// postponeMoves removes from waiting, and from owners, the moves from a waiting leaver to a worker
// that is keeping partitions for a starting one. That worker would exceed its share, and in a
// deploy it is about to leave too.
func (p *pool) postponeMoves(waiting, owners []int, c crew, keeping []bool) (_, _ []int) {
	if !slices.Contains(keeping, true) {
		return waiting, owners
	}
	waits := make([]bool, len(c.ids))
	leavers, _ := p.waitingLeavers()
	for _, id := range leavers {
		waits[c.number[id]] = true
	}
	begun := map[int]bool{}
	for _, r := range p.e.m.state.preparationsOf(p.name) {
		begun[r.partition] = true
	}
	target, n := p.target(), 0
	for i, partition := range waiting {
		if !waits[owners[i]] || begun[partition] || !keeping[c.bySlot[target.OwnerOf(partition)]] {
			waiting[n], owners[n] = partition, owners[i]
			n++
		}
	}
	return waiting[:n], owners[:n]
}

// substitutes returns a function that maps a free partition of a provisional share to the slot of
// the started worker that serves it meanwhile, or to its own slot if no worker has started. Ending
// the shares instead would let one crash unbalance a whole deploy.
func (p *pool) substitutes(target *ring.Table) func(partition int) int {
	var table *ring.Table
	return func(partition int) int {
		if table == nil {
			table = target
			started, _ := p.startedMembers()
			if next, err := target.Next(started, p.pins()...); err == nil && len(started) > 0 {
				table = next
			}
		}
		slot, _ := target.Slot(table.Member(table.OwnerOf(partition)).ID)
		return slot
	}
}
