package fsm

import (
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/canonical"
	"github.com/coordd/coordd/fsm/internal/table"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// A hung worker would delay every batch of moves by the whole warm-up. From versions.Progress on, a
// worker that reports nothing for the length of a warm-up gets its partitions without one, until no
// more are to move to it. One slow partition among ready ones has no effect.

// warmupRecord says how a worker keeps up with its preparations. It exists only while partitions
// are to move to the worker.
type warmupRecord struct {
	reported command.Instant // when it last reported partitions as ready
	missed   bool
}

func newWarmupTable(j *table.Journal) *table.Map[workerKey, warmupRecord] {
	return table.NewMap(j, 50, compareWorkers,
		func(c *canonical.Coder, k *workerKey, r *warmupRecord) {
			c.Text(&k.pool)
			c.Text(&k.worker)
			c.Int((*int64)(&r.reported))
			c.Bool(&r.missed)
		})
}

// missedWarmup reports whether hand-overs do not wait for a worker.
func (p *pool) missedWarmup(worker string) bool {
	record, _ := p.e.m.state.warmups.Get(workerKey{p.name, worker})
	return record.missed || p.e.m.state.conditionOf(p.name, worker).basic
}

// noteReady records that a worker has completed a preparation in time.
func (p *pool) noteReady(worker string) {
	if s := p.e.m.state; s.atLeast(versions.Progress) {
		s.warmups.Put(workerKey{p.name, worker}, warmupRecord{reported: s.now})
	}
}

// noteMisses marks the workers that have reported nothing since a preparation began that has now
// timed out.
func (p *pool) noteMisses(preparations []preparation) {
	s := p.e.m.state
	if !s.atLeast(versions.Progress) {
		return
	}
	for _, r := range preparations {
		if r.until == 0 || r.until > s.now {
			continue
		}
		key := workerKey{p.name, r.worker}
		if record, _ := s.warmups.Get(key); !record.missed && record.reported <= r.since {
			s.warmups.Put(key, warmupRecord{missed: true})
		}
	}
}

// forgetWarmups removes the records of all workers but those that await partitions.
func (p *pool) forgetWarmups(awaiting map[string]bool) {
	s := p.e.m.state
	if s.warmups.Len() == 0 {
		return
	}
	var over []workerKey
	s.warmups.From(workerKey{pool: p.name}, func(k workerKey, _ warmupRecord) bool {
		if k.pool == p.name && !awaiting[k.worker] {
			over = append(over, k)
		}
		return k.pool == p.name
	})
	for _, key := range over {
		s.warmups.Remove(key)
	}
}
