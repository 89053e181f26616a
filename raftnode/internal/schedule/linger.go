package schedule

import "time"

const (
	// maxLinger is the longest that an idle log waits for an expected release.
	maxLinger = 5 * time.Millisecond
	// If a release is late, the next skippedHandOvers batches expect none, unless the last
	// steadyHandOvers batches all handed the lock over. Holders may work for long, or the release
	// may be behind the acquire on one connection.
	skippedHandOvers = 16
	steadyHandOvers  = 3
)

// linger is the only batching delay of an idle log. The new holder of a contended lock is expected
// to release it within about three commit latencies. An acquire that can only join that lock's
// queue loses nothing by sharing the release's entry, which halves the commits.
type linger struct {
	appliedAt time.Duration // of the last batch
	latency   time.Duration // of the last batch, from proposal to result
	lock      string        // whose release is expected, or empty
	handOvers int           // consecutive batches that handed a lock over
	skip      int           // batches that will expect no release
}

// applied records a batch.
func (l *linger) applied(now, latency time.Duration, handedOver string) {
	l.appliedAt, l.latency, l.lock = now, latency, handedOver
	if l.skip > 0 {
		l.lock, l.skip = "", l.skip-1
	}
	if l.handOvers++; l.lock == "" {
		l.handOvers = 0
	}
}

// delay returns how much longer acquires should wait for the release.
func (l *linger) delay(now time.Duration) time.Duration {
	delay := max(l.appliedAt+min(3*l.latency, maxLinger)-now, 0)
	if delay == 0 && l.handOvers < steadyHandOvers {
		l.skip = skippedHandOvers
	}
	return delay
}
