package fsm

import (
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/ring"
)

// PoolStep is a step in the move of a partition.
type PoolStep uint8

// The steps.
const (
	PoolGrant         PoolStep = iota // a partition got an owner
	PoolHandover                      // an owner gave back a draining partition
	PoolWarmup                        // the next owner reported that it is ready
	PoolWarmupTimeout                 // it did not report in time
	PoolLoadMove                      // a partition got another target because of load
)

// PoolObservation says that partitions of a pool completed a step. Observations are for metrics.
// Unlike events, they are not reported to clients.
type PoolObservation struct {
	Pool  string
	Step  PoolStep
	Count int
	Took  command.Instant // in ms; 0 for PoolGrant and PoolLoadMove
}

func (p *pool) observe(step PoolStep, count int, took command.Instant) {
	list := &p.e.m.entry.observed
	if n := len(*list); n > p.e.observed {
		if last := &(*list)[n-1]; last.Step == step && last.Took == took && last.Pool == p.name {
			last.Count += count
			return
		}
	}
	*list = append(*list, PoolObservation{p.name, step, count, took})
}

// PoolStats describes a pool at one moment.
type PoolStats struct {
	Name string
	// The workers by state.
	Active, Leaving, Reserved int
	// Starting counts those of the Active workers that have not reported their start.
	Starting int
	// Partitions is the total. Moving ones have an owner other than their target; Preparing and
	// Draining ones are among those, and Overdue ones among the Draining.
	Partitions, Unowned, Moving, Preparing, Draining, Overdue int64
	// CountImbalance and LoadImbalance are the highest ratio of what a worker owns to its share, by
	// partitions and by reported load. They are 0 if there is nothing to compare.
	CountImbalance, LoadImbalance float64
	// Load is the reported load of all workers, in units of work per minute.
	Load int64
	// Failures counts what is wrong. Unowned leaves out the parked partitions.
	Failures PoolFailures
}

// Pools describes every pool. It reads a copy of the state, so it does not delay Apply.
func (h *Machine) Pools() (all []PoolStats) {
	m := machineOf(h)
	s := m.read()
	defer s.close()
	if s.pools.Len() == 0 {
		return nil
	}
	s.freeze()
	s.pools.All(func(name string, record poolRecord) bool {
		all = append(all, s.poolStats(name, record))
		return true
	})
	return all
}

func (s *reader) poolStats(name string, record poolRecord) PoolStats {
	n := s.census(name, record, s.partitionsOf(name, record))
	problems := s.poolProblems(name, n, s.now)
	stats := PoolStats{
		Name: name, Partitions: int64(record.partitions), Unowned: n.free - problems.freeParked,
		Moving: n.draining + n.waiting, Preparing: n.preparing, Draining: n.draining,
		Overdue: n.overdue, Failures: problems.PoolFailures,
	}
	for id, w := range s.workersOf(name) {
		stats.Load += n.ofWorker[id].load
		switch w.state {
		case workerActive:
			stats.Active++
			if s.isStarting(name, id) {
				stats.Starting++
			}
		case workerLeaving:
			stats.Leaving++
		case workerReserved:
			stats.Reserved++
		}
	}
	target, _ := s.targets.Get(name)
	stats.CountImbalance = n.imbalance(target.table, stats.Partitions,
		func(w *workerCensus) int64 { return w.owned })
	stats.LoadImbalance = n.imbalance(target.table, stats.Load,
		func(w *workerCensus) int64 { return w.load })
	return stats
}

// imbalance returns the highest ratio of a worker's amount to its share of total.
func (n *census) imbalance(
	target *ring.Table, total int64, amount func(*workerCensus) int64,
) (highest float64) {
	shares := target.Shares()
	for slot, member := range target.Members() {
		if w := n.ofWorker[member.ID]; w != nil && total > 0 {
			highest = max(highest, float64(amount(w))/float64(total)/shares[slot])
		}
	}
	return highest
}
