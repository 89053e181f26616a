package workload

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/coordd/coordd/client"
)

const (
	// poolWarmup is the pool's timeout for a preparation.
	poolWarmup = time.Second
	// poolReport is short, so that the balance is checked between two changes of the workers.
	poolReport = 200 * time.Millisecond
	loadTick   = 20 * time.Millisecond
)

// settings returns the settings of the pool.
func (p PoolPlan) settings() client.PoolSettings {
	settings := client.PoolSettings{Partitions: p.Count(), Debounce: poolDebounce}
	if p.Warmup {
		settings.Warmup = poolWarmup
	}
	if p.BadWorkers {
		settings.Drain = badDrain
	}
	if p.BalanceLoad {
		settings.Balance, settings.Report = client.BalanceLoad, poolReport
	}
	return settings
}

// preparationTime draws how long a worker takes to prepare a partition. A few time out.
func preparationTime() time.Duration {
	if rand.N(16) == 0 {
		return 2 * poolWarmup
	}
	return rand.N(poolWarmup / 10)
}

// loadOf returns the load that a partition causes in a span of time. It is skewed, so that equal
// counts of partitions are unequal load.
func loadOf(partition int, span time.Duration) float64 {
	return span.Seconds() * 1000 / float64(4+partition%DefaultPartitions)
}

// OnPrepare implements client.PoolPreparer.
func (m *membership) OnPrepare(ctx context.Context, _ int, _ client.Member) {
	select {
	case <-time.After(preparationTime()):
	case <-ctx.Done():
	}
}

// OnDiscard implements client.PoolPreparer.
func (m *membership) OnDiscard(int) {}

// addLoad counts load for the worker's partitions until it has ended.
func (m *membership) addLoad() {
	for last := time.Now(); m.worker.Err() == nil; time.Sleep(loadTick) {
		span := time.Since(last)
		last = last.Add(span)
		for partition := range m.worker.Owned() {
			m.worker.AddLoad(partition, loadOf(partition, span))
		}
	}
}
