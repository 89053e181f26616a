package schedule

import "time"

const (
	// maxLinger is the longest that an idle log waits for expected requests.
	maxLinger = 5 * time.Millisecond
	// minConcurrency is the number of concurrent commands below which none are expected. Fewer
	// commands do not use up the CPU, even in small entries.
	minConcurrency = 32
	// concurrencyDecay is about how many batches a peak of concurrency is remembered for.
	concurrencyDecay = 8
	// If a release is late, the next skippedHandOvers batches expect none, unless the last
	// steadyHandOvers batches all handed the lock over. Holders may work for long, or the release
	// may be behind the acquire on one connection.
	skippedHandOvers = 16
	steadyHandOvers  = 3
)

// linger is the batching rule of an idle log. An entry costs far more than a command, so a batch
// waits briefly for the requests that the previous batch is expected to cause:
//
//   - Many clients that were just answered send their next commands, within about one commit
//     latency.
//   - The new holder of a contended lock releases it, within about three. An acquire that can only
//     join that lock's queue loses nothing by sharing the release's entry. The open of a session
//     shares it too, because the lock packages open one for each acquire.
//
// The zero value expects nothing. No wait ends later than maxLinger after the last batch was
// applied. Only applied changes the fields, except that delay sets skip when a release is late.
type linger struct {
	concurrency float64       // recent peak of commands in flight and waiting
	appliedAt   time.Duration // of the last batch
	latency     time.Duration // of the last batch, from proposal to result
	lock        string        // whose release is expected, or empty
	handOvers   int           // consecutive batches that handed a lock over
	skip        int           // batches that will expect no release
}

// applied records a batch, and the commands that were queued when it completed.
func (l *linger) applied(now, latency time.Duration, queued int, handedOver string) {
	l.appliedAt, l.latency, l.lock = now, latency, handedOver
	l.concurrency = max(float64(queued), l.concurrency-l.concurrency/concurrencyDecay)
	if l.skip > 0 {
		l.lock, l.skip = "", l.skip-1
	}
	l.handOvers++
	if l.lock == "" {
		l.handOvers = 0
	}
}

// expectedCommands returns the recent concurrency if it is high, or else 0.
func (l *linger) expectedCommands() int {
	if l.concurrency < minConcurrency {
		return 0
	}
	return int(l.concurrency)
}

// delay returns how much longer the waiting commands should wait for others.
func (l *linger) delay(now time.Duration, waiting int, awaitsRelease bool) time.Duration {
	const enough = 7.0 / 8 // some clients think before they send again
	var expected time.Duration
	switch {
	case awaitsRelease:
		expected = 3 * l.latency
	case float64(waiting) < float64(l.expectedCommands())*enough:
		expected = l.latency
	}
	delay := max(l.appliedAt+min(expected, maxLinger)-now, 0)
	if awaitsRelease && delay == 0 && l.handOvers < steadyHandOvers {
		l.skip = skippedHandOvers
	}
	return delay
}
