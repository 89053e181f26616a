package client

import (
	"sync"
	"time"
)

// latencyPeriod is how long a measured latency counts.
const latencyPeriod = 2 * time.Second

// queueLatency tracks the longest recent round trip of an acquire that was queued.
type queueLatency struct {
	mu                sync.Mutex
	period            int64         // the number of the current period
	current, previous time.Duration // the maxima of this period and the one before
}

func (l *queueLatency) observe(sent, now time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.advance(now)
	l.current = max(l.current, now-sent)
}

// margin returns how long before its caller's deadline a wait must leave the cluster's queue: the
// time for the request to arrive and for a grant to return. In an overloaded FIFO queue the first
// waiter is always the one that is about to time out, so without a margin every grant would come
// too late for its caller.
func (l *queueLatency) margin(now, left time.Duration) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.advance(now)
	return min(2*max(l.current, l.previous), left/2)
}

func (l *queueLatency) advance(now time.Duration) {
	switch period := int64(now / latencyPeriod); {
	case period == l.period+1:
		l.period, l.current, l.previous = period, 0, l.current
	case period > l.period:
		l.period, l.current, l.previous = period, 0, 0
	}
}
