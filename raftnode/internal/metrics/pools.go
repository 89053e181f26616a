package metrics

import (
	"strconv"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/coordd/coordd/fsm"
)

// Pools reports the state of worker pools, and counts the moves of their partitions. All nodes
// report the same, except for moves from before they started. It is safe for concurrent use.
type Pools struct {
	// Stats describes the pools that exist. It must be set before the first scrape.
	Stats func() []fsm.PoolStats

	mu     sync.Mutex
	byName map[string]*poolCounts
}

// poolCounts holds the counters of one pool.
type poolCounts struct {
	grants, loadMoves, timeouts uint64
	handovers, warmups          durations
}

// Add counts what one log entry did to pools.
func (p *Pools) Add(observed []fsm.PoolObservation, events []fsm.Event) {
	for i := range events {
		if e := &events[i]; e.Type == fsm.EventPoolChanged && e.Reason == fsm.ReasonDeleted {
			defer p.forget(e.Name.Key)
		}
	}
	if len(observed) == 0 {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.byName == nil {
		p.byName = make(map[string]*poolCounts)
	}
	for _, o := range observed {
		if p.byName[o.Pool] == nil {
			p.byName[strings.Clone(o.Pool)] = new(poolCounts) // the name may point into a log entry
		}
		p.byName[o.Pool].add(o)
	}
}

func (p *Pools) forget(pool string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.byName, pool)
}

func (c *poolCounts) add(o fsm.PoolObservation) {
	for range o.Count {
		switch o.Step {
		case fsm.PoolGrant:
			c.grants++
		case fsm.PoolLoadMove:
			c.loadMoves++
		case fsm.PoolHandover:
			c.handovers.add(o.Took)
		case fsm.PoolWarmup:
			c.warmups.add(o.Took)
		case fsm.PoolWarmupTimeout:
			c.timeouts++
		}
	}
}

func poolDesc(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc(name, help, append([]string{"pool"}, labels...), nil)
}

var (
	poolWorkers = poolDesc("coordd_pool_workers",
		"Workers of a pool, by state: active, leaving, or reserved while absent.", "state")
	poolStarting = poolDesc("coordd_pool_starting_workers",
		"Active workers that have not finished starting.")
	poolPartitions = poolDesc("coordd_pool_partitions", "Partitions of a pool.")
	poolUnowned    = poolDesc("coordd_pool_unowned_partitions",
		"Partitions without an owner, except for parked ones.")
	poolMoving = poolDesc("coordd_pool_moving_partitions",
		"Partitions that are to change their owner, by phase: waiting, preparing or draining.", "phase")
	poolOverdue = poolDesc("coordd_pool_overdue_partitions",
		"Partitions that have been draining for longer than the pool's drain time.")
	poolImbalance = poolDesc("coordd_pool_imbalance_ratio",
		"Highest ratio of what a worker has to its share, by count of partitions or by reported load.",
		"measure")
	poolLoad = poolDesc("coordd_pool_load",
		"Load that the workers of a pool report, in their own units per minute.")
	poolGrants = poolDesc("coordd_pool_grants_total",
		"Grants of partitions to workers.")
	poolLoadMoves = poolDesc("coordd_pool_load_moves_total",
		"Moves of partitions that balancing by load has planned.")
	poolHandovers = poolDesc("coordd_pool_handover_seconds",
		"Time from the start of a drain until the owner gave the partition back.")
	poolWarmups = poolDesc("coordd_pool_warmup_seconds",
		"Time from the start of a preparation until the next owner was ready.")
	poolTimeouts = poolDesc("coordd_pool_warmup_timeouts_total",
		"Preparations that did not end within the pool's warm-up time.")
	poolSilent = poolDesc("coordd_pool_silent_workers",
		"Workers that have not renewed their sessions for half of the TTL.")
	poolUnhealthy = poolDesc("coordd_pool_unhealthy_workers", "Workers whose health check fails.")
	poolWaiting   = poolDesc("coordd_pool_waiting_workers",
		"Started workers that wait for a share, because of repeated failures.")
	poolFailing = poolDesc("coordd_pool_failing_functions",
		"Partitions whose function keeps failing, as the workers report.")
	poolLost = poolDesc("coordd_pool_lost_workers_total",
		"Workers that have died since the pool was created.")
	poolUnserved = poolDesc("coordd_pool_unserved_partitions",
		"Partitions that are not parked, and have no owner or a silent or unhealthy one.")
	poolParked   = poolDesc("coordd_pool_parked_partitions", "Partitions that an operator has parked.")
	poolSuspects = poolDesc("coordd_pool_suspect_partitions",
		"Partitions whose owners keep dying soon after getting them.")
)

func (p *Pools) describe(descriptions chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{
		poolWorkers, poolPartitions, poolUnowned, poolMoving, poolOverdue, poolImbalance, poolLoad,
		poolGrants, poolLoadMoves, poolHandovers, poolWarmups, poolTimeouts, poolStarting,
		poolSilent, poolUnhealthy, poolWaiting, poolFailing, poolLost, poolUnserved, poolParked,
		poolSuspects,
	} {
		descriptions <- d
	}
}

func (p *Pools) collect(to chan<- prometheus.Metric) {
	if p.Stats == nil {
		return
	}
	for _, stats := range p.Stats() {
		label := poolLabel(stats.Name)
		collectPoolState(label, stats, to)
		counts := p.countsOf(stats.Name)
		for of, n := range map[*prometheus.Desc]uint64{
			poolGrants: counts.grants, poolLoadMoves: counts.loadMoves, poolTimeouts: counts.timeouts,
			poolLost: uint64(stats.Failures.Lost),
		} {
			to <- prometheus.MustNewConstMetric(of, prometheus.CounterValue, float64(n), label)
		}
		to <- counts.handovers.metric(poolHandovers, label)
		to <- counts.warmups.metric(poolWarmups, label)
	}
}

func (p *Pools) countsOf(pool string) (counts poolCounts) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if known := p.byName[pool]; known != nil {
		counts = *known
	}
	return counts
}

// poolLabel returns a pool's name as a label value, which must be UTF-8. Names that begin with a
// quote are quoted too, so that no two pools get the same label.
func poolLabel(name string) string {
	if !utf8.ValidString(name) || strings.HasPrefix(name, `"`) {
		return strconv.Quote(name)
	}
	return name
}

func collectPoolState(pool string, s fsm.PoolStats, to chan<- prometheus.Metric) {
	gauge := func(of *prometheus.Desc, value float64, labels ...string) {
		labels = append([]string{pool}, labels...)
		to <- prometheus.MustNewConstMetric(of, prometheus.GaugeValue, value, labels...)
	}
	gauge(poolStarting, float64(s.Starting))
	gauge(poolWorkers, float64(s.Active), "active")
	gauge(poolWorkers, float64(s.Leaving), "leaving")
	gauge(poolWorkers, float64(s.Reserved), "reserved")
	gauge(poolPartitions, float64(s.Partitions))
	gauge(poolUnowned, float64(s.Unowned))
	gauge(poolMoving, float64(s.Moving-s.Preparing-s.Draining), "waiting")
	gauge(poolMoving, float64(s.Preparing), "preparing")
	gauge(poolMoving, float64(s.Draining), "draining")
	gauge(poolOverdue, float64(s.Overdue))
	gauge(poolSilent, float64(s.Failures.Silent))
	gauge(poolUnhealthy, float64(s.Failures.Unhealthy))
	gauge(poolWaiting, float64(s.Failures.Waiting))
	gauge(poolFailing, float64(s.Failures.FailingFunctions))
	gauge(poolUnserved, float64(s.Failures.Unserved))
	gauge(poolParked, float64(s.Failures.Parked))
	gauge(poolSuspects, float64(s.Failures.Suspects))
	if s.CountImbalance > 0 {
		gauge(poolImbalance, s.CountImbalance, "count")
	}
	if s.LoadImbalance > 0 {
		gauge(poolImbalance, s.LoadImbalance, "load")
		gauge(poolLoad, float64(s.Load))
	}
}
