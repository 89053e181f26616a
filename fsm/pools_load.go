package fsm

import (
	"cmp"
	"slices"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/canonical"
	"github.com/coordd/coordd/ring"
)

// loadRecord is the load of a partition. It stays with the partition when the owner changes. Loads
// are not part of the pool's version, so a report wakes no router.
type loadRecord struct {
	ring.Load
	at command.Instant // of the last sample
}

func codeLoads(c *canonical.Coder, k *chunkKey, loads *[]loadRecord) {
	c.Text(&k.pool)
	c.Uint32(&k.chunk)
	canonical.List(c, loads, func(c *canonical.Coder, r *loadRecord) {
		c.Uint(&r.Mean)
		c.Uint(&r.Deviation)
		c.Uint(&r.LongMean)
		c.Byte(&r.Samples, 255)
		c.Int((*int64)(&r.at))
	})
}

// loadsOf returns the load of every partition of a pool, or nil if none was reported.
func (s *reader) loadsOf(pool string, record poolRecord) (loads []ring.Load) {
	s.loads.From(chunkKey{pool: pool}, func(k chunkKey, chunk []loadRecord) bool {
		if k.pool != pool {
			return false
		}
		if loads == nil {
			loads = make([]ring.Load, record.partitions)
		}
		for i, r := range chunk {
			loads[int(k.chunk)*chunkPartitions+i] = r.Load
		}
		return true
	})
	return loads
}

func (p *pool) removeLoads() {
	for chunk := range p.chunks {
		p.e.m.state.loads.Remove(chunkKey{p.name, uint32(chunk)})
	}
}

// reportLoads records samples, and checks the balance at most once per report interval.
func (e *effects) reportLoads(op command.PoolReport) command.Reply {
	s := e.m.state
	if problem := checkReport(op); problem != nil {
		return *problem
	}
	p, _, problem := e.findMember(op.Member)
	if problem != nil {
		return *problem
	}
	defer p.close()
	policy, _ := s.policies.Get(p.name)
	interval, accepted := policy.Effective().Report, 0
	if interval > 0 {
		accepted = p.addSamples(op, interval/4)
	}
	due := policy.Balance == command.BalanceLoad && policy.balanced.Add(interval) <= s.now
	if due && accepted > 0 {
		policy.balanced = s.now
		s.policies.Put(p.name, policy)
		if next := p.balanced(p.target()); next != p.target() {
			s.targets.Put(p.name, targetRecord{next})
			p.change()
			p.advance()
		}
	}
	return command.Map(
		text("accepted"), command.Integer(int64(accepted)),
		text("report_ms"), command.Integer(interval),
	)
}

func checkReport(op command.PoolReport) *command.Reply {
	for _, sample := range op.Loads {
		if sample.Load > command.MaxPartitionLoad {
			problem := command.Errorf(command.CodeLimit, "a load of %d is too large; the limit is %d",
				sample.Load, uint64(command.MaxPartitionLoad))
			return &problem
		}
	}
	return tooMany("partitions in one report", len(op.Loads), command.MaxReleases)
}

// addSamples adds the samples of the partitions that the worker owns. It ignores a sample that
// follows another within gapMs, so a repeated command counts once.
func (p *pool) addSamples(op command.PoolReport, gapMs int64) (accepted int) {
	s := p.e.m.state
	changed := make([][]loadRecord, len(p.chunks))
	for _, sample := range op.Loads {
		partition := int(sample.Partition)
		if sample.Partition >= p.record.partitions || p.part(partition).owner != op.Member.Worker {
			continue
		}
		number, i := partition/chunkPartitions, partition%chunkPartitions
		chunk := changed[number]
		if chunk == nil {
			stored, _ := s.loads.Get(chunkKey{p.name, uint32(number)})
			chunk = make([]loadRecord, len(p.chunk(number)))
			copy(chunk, stored)
		}
		if chunk[i].Samples == 0 || chunk[i].at.Add(gapMs) <= s.now {
			chunk[i], changed[number] = loadRecord{chunk[i].Add(sample.Load), s.now}, chunk
			accepted++
		}
	}
	for number, chunk := range changed {
		if chunk != nil {
			s.loads.Put(chunkKey{p.name, uint32(number)}, chunk)
			p.e.work.steps += len(chunk)
		}
	}
	return accepted
}

// nextTarget returns the target for other members or pins.
func (p *pool) nextTarget(members []ring.Member, pins []ring.Pin) (*ring.Table, error) {
	s := p.e.m.state
	if s.policyOf(p.name).Balance != command.BalanceLoad || s.loadsOf(p.name, p.record) == nil {
		return p.target().Next(members, pins...)
	}
	next, err := p.target().NextScaled(members, pins...)
	if err != nil {
		return nil, err
	}
	return p.balanced(next), nil // before anything moves, so that no partition moves twice
}

// balanced returns target with its load leveled. Nothing moves for load while a worker is absent,
// because its partitions are reserved and it cannot take others.
func (p *pool) balanced(target *ring.Table) *ring.Table {
	s := p.e.m.state
	for _, member := range target.Members() {
		if w, ok := p.worker(member.ID); !ok || w.state != workerActive {
			return target
		}
	}
	p.e.work.steps += target.Partitions()
	next := target.Balance(s.loadsOf(p.name, p.record), ring.BalanceOptions{
		Tolerance: int(s.policyOf(p.name).Tolerance), Pins: p.pins(),
		Fixed: p.basicMembers(target),
	})
	if moves, _ := ring.Diff(target, next); len(moves) > 0 {
		p.observe(PoolLoadMove, len(moves), 0)
	}
	return next
}

// hotPartition is an entry in the list of a pool's hottest partitions.
type hotPartition struct {
	partition int
	owner     string
	load      uint64
}

// noteLoad counts the load of a partition for its owner, and keeps it if it is among the hottest.
func (n *census) noteLoad(partition int, owner string, load uint64) {
	if w := n.ofWorker[owner]; w != nil {
		w.load += int64(load)
	}
	full := len(n.hottest) == command.HottestListed
	if load == 0 || full && load <= n.hottest[len(n.hottest)-1].load {
		return
	}
	n.hottest = append(n.hottest, hotPartition{partition, owner, load})
	slices.SortStableFunc(n.hottest, func(a, b hotPartition) int {
		return cmp.Compare(b.load, a.load)
	})
	n.hottest = n.hottest[:min(len(n.hottest), command.HottestListed)]
}

func (n *census) hottestReply() command.Reply {
	var list []command.Reply
	for _, hot := range n.hottest {
		list = append(list, command.Map(
			text("partition"), command.Integer(int64(hot.partition)),
			text("worker"), text(hot.owner),
			text("load"), command.Integer(int64(hot.load)),
		))
	}
	return command.Array(list...)
}
