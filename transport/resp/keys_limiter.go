package resp

import (
	"sync"
	"time"
)

const (
	// stalledWriteTimeout is how long a client may read nothing of a KEYS reply while another client
	// waits for its permit.
	stalledWriteTimeout = 3 * time.Second
	// stallCheckInterval is how often a waiting client checks for that.
	stallCheckInterval = 250 * time.Millisecond
)

// keysLimiter limits concurrent KEYS replies, which may list every key. A client that does not read
// its reply is disconnected, but only if another client needs its permit.
type keysLimiter struct {
	semaphore

	mu      sync.Mutex
	holders map[*connection]struct{}
}

func newKeysLimiter() *keysLimiter {
	return &keysLimiter{semaphore: newSemaphore(maxKeysReplies), holders: map[*connection]struct{}{}}
}

// acquire waits for a permit. It returns false if the connection's context ends first.
func (l *keysLimiter) acquire(c *connection) bool {
	done := make(chan struct{})
	go l.watch(done) // polling here would move the waiter to the end of the queue
	defer close(done)
	if !l.semaphore.acquire(c.ctx) {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.holders[c] = struct{}{}
	return true
}

// watch disconnects stalled clients until done is closed.
func (l *keysLimiter) watch(done <-chan struct{}) {
	ticker := time.NewTicker(stallCheckInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			l.abortStalled()
		case <-done:
			return
		}
	}
}

func (l *keysLimiter) release(c *connection) {
	l.mu.Lock()
	delete(l.holders, c)
	l.mu.Unlock()
	l.semaphore.release()
}

// abortStalled aborts the write that has been blocked longest, if it exceeds stalledWriteTimeout.
func (l *keysLimiter) abortStalled() {
	l.mu.Lock()
	defer l.mu.Unlock()
	var stalled *connection
	longest := stalledWriteTimeout
	for c := range l.holders {
		if blocked := c.sink.blockedFor(); blocked >= longest {
			stalled, longest = c, blocked
		}
	}
	if stalled != nil {
		stalled.sink.abort()
	}
}
