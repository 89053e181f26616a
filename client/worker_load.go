package client

import (
	"context"
	"math"
	"time"

	"github.com/coordd/coordd/client/internal/membership"
	"github.com/coordd/coordd/internal/syncutil"
)

// maxLoad is the largest load per minute that the cluster accepts for a partition.
const maxLoad = 1e12

// AddLoad counts work for a partition that the worker owns, in a unit that all workers of the pool
// share, such as bytes or microseconds of CPU time. [Worker.Do] adds 1 for each call, unless
// [WorkerConfig.ManualLoad] is set. Work for other partitions, and an amount that is not positive,
// are ignored.
//
// The worker reports each partition's work per minute, up to 10^12, if the pool has
// [BalanceLoad] or [PoolSettings.Report].
func (w *Worker) AddLoad(partition int, amount float64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if h := w.held[partition]; h != nil && amount > 0 {
		h.load += amount
	}
}

// setReportInterval is called with mu held.
func (w *Worker) setReportInterval(interval time.Duration) {
	if interval == w.reportInterval {
		return
	}
	w.reportInterval = interval
	syncutil.Signal(w.reportChanged)
}

// reportLoads passes the loads to the state in every interval, until ctx ends.
func (w *Worker) reportLoads(ctx context.Context) {
	for {
		w.mu.Lock()
		interval := w.reportInterval
		w.mu.Unlock()
		var due <-chan time.Time
		if interval > 0 {
			due = time.After(interval)
		}
		select {
		case <-ctx.Done():
			return
		case <-w.reportChanged:
			w.takeLoads(0) // what was counted so far belongs to no interval
		case <-due:
			loads := w.takeLoads(interval / 2)
			w.update(func(state *membership.State) { state.SetLoads(loads) })
		}
	}
}

// takeLoads returns pairs of partition and load per minute, and starts counting again. It leaves
// out the partitions that were served for less than shortest, whose rate would be a guess.
func (w *Worker) takeLoads(shortest time.Duration) (pairs []membership.Pair) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := time.Now()
	for partition, h := range w.held {
		if elapsed := now.Sub(h.counted); h.serves() && elapsed >= shortest && elapsed > 0 {
			rate := min(math.Round(h.load/elapsed.Minutes()), maxLoad)
			pairs = append(pairs, membership.Pair{Partition: partition, Value: uint64(rate)})
			h.load, h.counted = 0, now
		}
	}
	return pairs
}
