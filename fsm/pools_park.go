package fsm

import (
	"slices"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/canonical"
	"github.com/coordd/coordd/fsm/internal/table"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// parkRecord says who has parked a partition, and why. The partition keeps its place in the target.
type parkRecord struct {
	reason, actor string
	since         command.Instant
}

func newParkTable(j *table.Journal) *table.Map[pinKey, parkRecord] {
	return table.NewMap(j, 63, comparePins, func(c *canonical.Coder, k *pinKey, r *parkRecord) {
		c.Text(&k.pool)
		c.Uint32(&k.partition)
		c.Text(&r.reason)
		c.Text(&r.actor)
		c.Int((*int64)(&r.since))
	})
}

// parkedOf returns the parked partitions of a pool in rising order.
func (s *reader) parkedOf(pool string) (partitions []uint32) {
	if s.parked.Len() == 0 {
		return nil
	}
	s.parked.From(pinKey{pool: pool}, func(k pinKey, _ parkRecord) bool {
		if k.pool == pool {
			partitions = append(partitions, k.partition)
		}
		return k.pool == pool
	})
	return partitions
}

func (s *reader) isParked(pool string, partition int) bool {
	return s.parked.Len() > 0 && s.parked.Has(pinKey{pool, uint32(partition)})
}

// withheld marks the partitions that must have no owner. It is nil if there are none.
func (p *pool) withheld() []bool {
	s := p.e.m.state
	partitions := s.parkedOf(p.name)
	if r := s.blameOf(p.name); r.delayedUntil > s.now {
		partitions = append(partitions, r.delayed)
	}
	if len(partitions) == 0 {
		return nil
	}
	marked := make([]bool, p.record.partitions)
	for _, partition := range partitions {
		marked[partition] = true
	}
	return marked
}

// drainWithheld asks the owner of a parked partition to release it, whatever the limits on moves.
func (p *pool) drainWithheld(partition int, part partRecord, owner *ownerMoves) {
	if part.draining == 0 {
		part.draining = max(1, p.e.m.state.now)
		p.setPart(partition, part)
	}
	owner.owned++
	p.countDrain(owner, part.draining)
}

// findPartition is findPool for a command on one partition.
func (e *effects) findPartition(name string, partition uint32) (*pool, *command.Reply) {
	p, problem := e.findPool(name)
	if problem == nil && partition >= p.record.partitions {
		p.close()
		return nil, new(command.Errorf(command.CodeGeneric,
			"pool %s has partitions 0 to %d; there is no %d", quote(name), p.record.partitions-1,
			partition))
	}
	return p, problem
}

func (e *effects) park(op command.PoolPark) command.Reply {
	if problem := checkReason(op.Reason, op.Actor); problem != nil {
		return *problem
	}
	p, problem := e.findPartition(op.Pool, op.Partition)
	if problem != nil {
		return *problem
	}
	defer p.close()
	s := e.m.state
	key, r := pinKey{op.Pool, op.Partition}, parkRecord{op.Reason, op.Actor, s.now}
	event := Event{Reason: reasonParked, Actor: op.Actor, Why: op.Reason}
	switch {
	case s.isParked(op.Pool, int(op.Partition)):
		if !s.atLeast(versions.Failures) {
			return command.OK()
		}
		old, _ := s.parked.Get(key)
		if r.since = old.since; r != old { // otherwise it is a repeated command
			s.parked.Put(key, r)
			p.tellPartition(op.Partition, event)
		}
		return command.OK()
	case len(s.parkedOf(op.Pool)) >= command.MaxParked:
		return command.Errorf(command.CodeLimit, "pool %s has %d parked partitions, which is the limit",
			quote(op.Pool), command.MaxParked)
	}
	s.parked.Put(key, r)
	p.tellPartition(op.Partition, event)
	p.change()
	p.clearBlame(s.blameOf(p.name).explainedBy(op.Partition)...)
	p.advance()
	return command.OK()
}

func (e *effects) resume(op command.PoolResumeBy) command.Reply {
	if len(op.Actor) > command.MaxOperatorBytes {
		return command.Errorf(command.CodeLimit,
			"an operator's name has at most %d bytes; this one has %d", command.MaxOperatorBytes,
			len(op.Actor))
	}
	p, problem := e.findPartition(op.Pool, op.Partition)
	if problem != nil {
		return *problem
	}
	defer p.close()
	p.tellResume(op)
	if s := e.m.state; s.isParked(op.Pool, int(op.Partition)) {
		s.parked.Remove(pinKey{op.Pool, op.Partition})
		p.change()
	}
	p.clearBlame(op.Partition)
	p.advance()
	return command.OK()
}

// tellResume reports that a partition is about to be resumed, if it is parked or a suspect.
func (p *pool) tellResume(op command.PoolResumeBy) {
	s := p.e.m.state
	if !s.atLeast(versions.Failures) {
		return // The reads would change the metered effort of older versions.
	}
	r, parked := s.parked.Get(pinKey{p.name, op.Partition})
	if parked || slices.ContainsFunc(s.blameOf(p.name).suspects(),
		func(b blamedPartition) bool { return b.partition == op.Partition }) {
		p.tellPartition(op.Partition, Event{Reason: reasonResumed, Actor: op.Actor, Why: r.reason})
	}
}
