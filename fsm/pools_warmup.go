package fsm

import (
	"slices"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/canonical"
	"github.com/coordd/coordd/ring"
)

// preparationRecord says that a worker is the next owner of a partition and was asked to prepare.
// It lasts until the grant, so the worker keeps what it has prepared while the partition drains. A
// preparation only delays the start of a drain, and gives no right to the partition.
type preparationRecord struct {
	worker  string
	since   command.Instant
	until   command.Instant // the timeout; 0 once the partition may drain
	version uint64          // of the pool, when the preparation began
}

func codePreparation(c *canonical.Coder, k *preparationKey, r *preparationRecord) {
	c.Text(&k.pool)
	c.Uint32(&k.partition)
	c.Text(&r.worker)
	c.Int((*int64)(&r.since))
	c.Int((*int64)(&r.until))
	c.Uint(&r.version)
}

// preparation is a row of the table of preparations.
type preparation struct {
	partition int
	preparationRecord
}

// deadline returns the key of the timeout. No command has index 0, so the key differs from those of
// reservations, and the offset keeps it apart from that of a rebalance.
func (r preparation) deadline(pool string) deadlineKey {
	id := command.Position{Offset: uint32(r.partition) + 1}
	return deadlineKey{at: r.until, class: deadlinePool, name: poolKey(pool), id: id}
}

// preparationsOf lists the preparations of a pool by rising partition.
func (s *reader) preparationsOf(pool string) (list []preparation) {
	s.preparations.From(preparationKey{pool: pool}, func(k preparationKey, r preparationRecord) bool {
		if k.pool == pool {
			list = append(list, preparation{int(k.partition), r})
		}
		return k.pool == pool
	})
	return list
}

func (p *pool) preparationKey(partition int) preparationKey {
	return preparationKey{p.name, uint32(partition)}
}

// hasWarmupTimeout reports whether the timeout of a preparation has passed.
func (p *pool) hasWarmupTimeout() bool {
	for _, r := range p.e.m.state.preparationsOf(p.name) {
		if r.until != 0 && r.until <= p.e.m.state.now {
			return true
		}
	}
	return false
}

// warmUp decides which of the partitions that must move may drain now, and returns them with their
// current owners. For the others, it asks the next owner to prepare if the limits allow that.
//
// A pool limits its concurrent moves, both in total and for each worker; see moveSlots. A move
// counts towards the total as soon as its preparation begins. It also counts against one worker:
// against the next owner while that prepares, and afterwards against the current owner, which must
// drain the partition.
func (p *pool) warmUp(waiting, owners []int, workers []ownerMoves) (mayDrain, theirOwners []int) {
	s := p.e.m.state
	timeout := s.policyOf(p.name).Warmup
	notDraining := p.reviewPreparations(timeout > 0)
	if timeout == 0 {
		p.forgetWarmups(nil)
		return waiting, owners
	}
	slots := p.slotsAfterDrains(workers)
	preparing := map[string]int{} // by next owner
	for _, r := range notDraining {
		switch i, found := slices.BinarySearch(waiting, r.partition); {
		case found && slots.isStuck(owners[i]):
			slots.take(owners[i])
		case found && r.until == 0:
			// A partition that only waits for a slow owner must not delay the others.
			if owner := owners[i]; workers[owner].overdue == 0 && slots.allows(owner) {
				slots.take(owner)
			} else {
				slots.moving[owner]++
			}
		default:
			slots.free--
			preparing[r.worker]++
		}
	}
	awaiting := map[string]bool{} // the active next owners
	for i, partition := range waiting {
		var drains bool
		r, begun := s.preparations.Get(p.preparationKey(partition))
		next, active := p.nextOwner(partition)
		awaiting[next] = active
		switch {
		case begun:
			drains = r.until == 0
		case !active:
			// The next owner is absent. Only an owner that wants to leave does not wait for it.
			owner, _ := p.worker(p.part(partition).owner)
			drains = owner.state != workerActive
		case p.missedWarmup(next):
			drains = true
		case p.limitsStarts() && s.isStarting(p.name, p.part(partition).owner):
			drains = true // its owner would not serve it during a preparation
		case p.limitsStarts() && s.isProvisional(p.name, next):
			drains = true // its owner has stopped waiting, so a substitute gets it
		case !slots.allows(owners[i]):
		case slots.isStuck(owners[i]):
			p.beginPreparation(partition, next, timeout)
			slots.take(owners[i])
		case preparing[next] < slots.perWorker:
			p.beginPreparation(partition, next, timeout)
			slots.free--
			preparing[next]++
		}
		if drains {
			mayDrain, theirOwners = append(mayDrain, partition), append(theirOwners, owners[i])
		}
	}
	p.forgetWarmups(awaiting)
	return mayDrain, theirOwners
}

// nextOwner returns the target of a partition, and whether it can take the partition now.
func (p *pool) nextOwner(partition int) (id string, active bool) {
	target := p.target()
	if slot := target.OwnerOf(partition); slot != ring.None {
		id = target.Member(slot).ID
	}
	w, ok := p.worker(id)
	return id, ok && w.state == workerActive
}

// reviewPreparations removes the preparations that are complete or pointless, and ends the wait of
// those that have timed out. It returns those of the rest that are not draining yet.
func (p *pool) reviewPreparations(enabled bool) (notDraining []preparation) {
	s := p.e.m.state
	preparations := s.preparationsOf(p.name)
	p.noteMisses(preparations)
	for _, r := range preparations {
		part := p.part(r.partition)
		switch next, active := p.nextOwner(r.partition); {
		case !active || next != r.worker || part.owner == r.worker ||
			s.isParked(p.name, r.partition):
			s.deadlines.Remove(r.deadline(p.name))
			s.preparations.Remove(p.preparationKey(r.partition))
			p.setPart(r.partition, part) // the worker learns of it from the table's changes
			continue
		case r.until == 0:
		case r.until <= s.now:
			p.endWait(&r)
			p.observe(PoolWarmupTimeout, 1, s.now-r.since)
		case !enabled || p.missedWarmup(r.worker):
			p.endWait(&r)
		}
		if part.draining == 0 {
			notDraining = append(notDraining, r)
		}
	}
	return notDraining
}

func (p *pool) beginPreparation(partition int, worker string, timeoutMs int64) {
	s := p.e.m.state
	r := preparation{partition, preparationRecord{
		worker: worker, since: s.now, until: s.now.Add(timeoutMs), version: p.change(),
	}}
	s.preparations.Put(p.preparationKey(partition), r.preparationRecord)
	s.deadlines.Put(r.deadline(p.name), none{})
}

// endWait lets the partition of a preparation drain.
func (p *pool) endWait(r *preparation) {
	s := p.e.m.state
	s.deadlines.Remove(r.deadline(p.name))
	r.until = 0
	s.preparations.Put(p.preparationKey(r.partition), r.preparationRecord)
	p.change()
}

func (e *effects) readyPartitions(op command.PoolReady) command.Reply {
	s := e.m.state
	problem := tooMany("partitions in one command", len(op.Partitions), command.MaxReleases)
	if problem != nil {
		return *problem
	}
	p, _, problem := e.findMember(op.Member)
	if problem != nil {
		return *problem
	}
	ready := 0
	for _, named := range op.Partitions {
		partition := int(named.Partition)
		r, begun := s.preparations.Get(preparationKey{p.name, named.Partition})
		if begun && r.until != 0 && r.worker == op.Member.Worker &&
			p.part(partition).token == named.Token {
			p.endWait(&preparation{partition, r})
			p.observe(PoolWarmup, 1, s.now-r.since)
			ready++
		}
	}
	if ready > 0 {
		p.noteReady(op.Member.Worker)
		p.advance()
	}
	p.close()
	return command.Map(
		text("ready"), command.Integer(int64(ready)),
		text("version"), command.Integer(int64(p.record.version)),
	)
}

// preparationsFor lists what a worker is to prepare: the partition, the token, ID and address of
// its current owner, and 1 if the cluster has stopped waiting for the worker.
func (v *view) preparationsFor(member command.PoolMember) command.Reply {
	var rows []command.Reply
	for _, r := range v.s.preparationsOf(member.Pool) {
		if r.worker != member.Worker {
			continue
		}
		chunk, _ := v.s.partitions.Get(chunkKey{member.Pool, uint32(r.partition / chunkPartitions)})
		part := chunk.parts[r.partition%chunkPartitions]
		owner, _ := v.s.workers.Get(workerKey{member.Pool, part.owner})
		rows = append(rows, command.Integer(int64(r.partition)), command.Integer(int64(part.token)),
			text(part.owner), text(owner.address), command.Bool(r.until == 0))
	}
	return command.Array(rows...)
}

// preparationsSince lists partition and next owner of the preparations that began after a version.
func (v *view) preparationsSince(pool string, version uint64) command.Reply {
	var rows []command.Reply
	for _, r := range v.s.preparationsOf(pool) {
		if r.version > version {
			rows = append(rows, command.Integer(int64(r.partition)), text(r.worker))
		}
	}
	return command.Array(rows...)
}
