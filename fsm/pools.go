package fsm

import (
	"slices"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/ring"
)

// pool is one pool while a command works on it. Changes go to the tables at once, except for the pool's own row and the partitions, which close writes.
type pool struct {
	e      *effects
	name   string
	record poolRecord
	before poolRecord
	chunks []chunkRecord // by number; those that were looked at
	copied []bool        // whether a chunk is this command's own
	reason string        // for the event of the new version; empty unless the settings have changed
}

// findPool brings a pool up to the entry's instant before a command looks at it: whose session has ended is no worker any more, a reservation that is over
// is, and what waited long enough is done. The caller closes the pool.
func (e *effects) findPool(name string) (*pool, *command.Reply) {
	p, problem := e.openPool(name)
	if problem == nil {
		p.settle()
	}
	return p, problem
}

// openPool is findPool without the visit to every worker, for a command that moves no partition.
func (e *effects) openPool(name string) (*pool, *command.Reply) {
	record, ok := e.m.state.pools.Get(name)
	if !ok {
		problem := noPool(name)
		return nil, &problem
	}
	chunks := (record.partitions + chunkPartitions - 1) / chunkPartitions
	p := &pool{e: e, name: name, record: record, before: record, chunks: make([]chunkRecord, chunks), copied: make([]bool, chunks)}
	return p, nil
}

// touchPool is findPool for when time itself is the reason.
func (e *effects) touchPool(name string) {
	if p, problem := e.findPool(name); problem == nil {
		p.close()
	}
}

func noPool(name string) command.Reply {
	return command.Errorf(command.CodeNoPool, "there is no pool %s; create it first", quote(name))
}

// settle does what time has brought.
func (p *pool) settle() {
	s := p.e.m.state
	var lost, over []string
	for id, w := range p.workers() {
		switch {
		case w.state == workerReserved && w.until <= s.now:
			over = append(over, id)
		case w.state != workerReserved && !s.alive(w.session):
			lost = append(lost, id)
		}
	}
	withoutGrace := p.noteEnds(lost)
	if len(lost)+len(over) > 0 {
		p.free(slices.Concat(lost, over)...) // in one walk, however many there are
	}
	orphans := len(over) > 0
	for _, id := range lost {
		orphans = p.lose(id) || orphans
	}
	for _, id := range withoutGrace {
		if _, reserved := p.worker(id); reserved {
			over, orphans = append(over, id), true
		}
	}
	for _, id := range over {
		p.dismiss(id, "expired")
	}
	if orphans {
		p.retargetOrphans()
	}
	due := p.record.due != 0 && p.record.due <= s.now
	if due {
		p.retargetAll()
	}
	if due || len(lost)+len(over) > 0 || s.poolsWait.Has(p.name) ||
		p.hasWarmupTimeout() || p.hasDrainTimeout() {
		p.advance()
	}
}

// close writes what the command changed, and tells that it did.
func (p *pool) close() {
	s := p.e.m.state
	for i, own := range p.copied {
		if own {
			s.partitions.Put(chunkKey{p.name, uint32(i)}, p.chunks[i])
		}
	}
	clear(p.copied)
	if p.record == p.before {
		return
	}
	s.pools.Put(p.name, p.record)
	if p.record.version != p.before.version {
		p.e.poolChanged(p.name, p.record.version, p.reason)
	}
	p.before = p.record
}

// change makes the command's changes those of a new version, and answers it.
func (p *pool) change() uint64 {
	if p.record.version == p.before.version {
		p.record.version++
	}
	return p.record.version
}

// workers lists the workers of the pool, in the order of their ids. They must not change meanwhile.
func (p *pool) workers() func(yield func(string, workerRecord) bool) {
	return p.e.m.state.workersOf(p.name)
}

func (s *reader) workersOf(pool string) func(yield func(string, workerRecord) bool) {
	return func(yield func(string, workerRecord) bool) {
		s.workers.From(workerKey{pool: pool}, func(k workerKey, w workerRecord) bool {
			return k.pool == pool && yield(k.worker, w)
		})
	}
}

func (p *pool) worker(id string) (workerRecord, bool) {
	return p.e.m.state.workers.Get(workerKey{p.name, id})
}

// setWorker writes a worker's row and moves its place among the session's memberships and the deadlines along.
func (p *pool) setWorker(id string, w workerRecord) {
	p.unlinkWorker(id)
	s := p.e.m.state
	s.workers.Put(workerKey{p.name, id}, w)
	if w.state == workerReserved {
		s.deadlines.Put(reservationDeadline(p.name, w), none{})
	} else {
		s.memberships.Put(membershipKey{w.session, p.name, id}, none{})
	}
	p.record.staffed = p.change()
}

func (p *pool) removeWorker(id string) {
	p.unlinkWorker(id)
	p.setStarting(id, false)
	p.forgetCondition(id)
	p.e.m.state.workers.Remove(workerKey{p.name, id})
	p.record.staffed = p.change()
}

func (p *pool) unlinkWorker(id string) {
	s := p.e.m.state
	old, ok := p.worker(id)
	switch {
	case !ok:
	case old.state == workerReserved:
		s.deadlines.Remove(reservationDeadline(p.name, old))
	default:
		s.memberships.Remove(membershipKey{old.session, p.name, id})
	}
}

// part is a partition as it is now.
func (p *pool) part(partition int) partRecord {
	chunk := p.chunk(partition / chunkPartitions)
	if chunk == nil {
		return partRecord{}
	}
	return chunk[partition%chunkPartitions]
}

func (p *pool) chunk(i int) []partRecord {
	if p.chunks[i].parts == nil {
		p.chunks[i], _ = p.e.m.state.partitions.Get(chunkKey{p.name, uint32(i)})
	}
	return p.chunks[i].parts
}

// setPart changes a partition. Rows of the table are never changed in place, so the first change copies the chunk.
func (p *pool) setPart(partition int, part partRecord) {
	i := partition / chunkPartitions
	if !p.copied[i] {
		parts := make([]partRecord, min(chunkPartitions, int(p.record.partitions)-i*chunkPartitions))
		copy(parts, p.chunk(i))
		p.chunks[i], p.copied[i] = chunkRecord{parts}, true
	}
	part.changed = p.change()
	p.chunks[i].parts[partition%chunkPartitions] = part
}

// target is who should own what.
func (p *pool) target() *ring.Table {
	target, _ := p.e.m.state.targets.Get(p.name)
	return target.table
}

// schedule lets a change wait for quiet.
func (p *pool) schedule() {
	s := p.e.m.state
	if p.record.changing == 0 {
		p.record.changing = s.now
	}
	debounce := p.record.settings.Debounce
	p.setDue(min(s.now.Add(debounce), p.record.changing.Add(command.PoolQuietFactor*debounce)))
	if p.record.due <= s.now {
		p.retargetAll()
	}
}

// setDue moves the instant of the next rebalance; 0 for none.
func (p *pool) setDue(at command.Instant) {
	s := p.e.m.state
	if p.record.due != 0 {
		s.deadlines.Remove(rebalanceDeadline(p.name, p.record.due))
	}
	p.record.due = at
	if at != 0 {
		s.deadlines.Put(rebalanceDeadline(p.name, at), none{})
	} else {
		p.record.changing = 0
	}
	p.change()
}
