package overload

import (
	"sync/atomic"
	"time"
)

// A node reads and forwards only a limited amount at a time, so most of a long queue never reaches
// the leader. It waits in the node, or with few clients in their connections.
const (
	// maxWork is two and a half full log entries, of which only two can be in flight.
	maxWork = 1700
	// drainedWork does not fill one entry. Falling below it ends a node's backlog.
	drainedWork = maxWork / 4
	// fullReadBytes is what a connection reads at once. A smaller read has left nothing behind, and
	// may hold only what arrived during one slow commit.
	fullReadBytes = 64 << 10
	// recentBytes is how much of a connection's latest requests shows what its queue consists of.
	recentBytes = 4 * fullReadBytes
	// maxReadWait is the longest read that counts. After a longer one, the node was idle.
	maxReadWait = 10 * time.Millisecond

	// A queue is a backlog once it has been seen so many times in a row, and for so long.
	backlogSamples = 3
	backlogTime    = 200 * time.Millisecond
	// backlogMemory is how long a backlog counts after it was last seen. The signal removes it, and
	// clients would otherwise rebuild it within a few round trips.
	backlogMemory = 5 * time.Second
	// peakMemory is how long after a backlog a new queue belongs to the same peak, and so needs no
	// further evidence. It covers the time in which the clients' windows grow again.
	peakMemory = 3 * backlogMemory
)

// streak tells a backlog from a burst. The zero value has seen no queue.
type streak struct {
	samples int
	began   time.Time
}

// observe records whether there is a queue now, and reports whether it is a backlog.
func (s *streak) observe(queued bool, now time.Time) bool {
	if !queued {
		s.samples = 0
		return false
	}
	if s.samples == 0 {
		s.began = now
	}
	s.samples = min(s.samples+1, backlogSamples)
	return s.samples == backlogSamples && now.Sub(s.began) >= backlogTime
}

// Client is the state of one connection that follows the signal. The zero value is ready for use.
// Its methods are for the goroutine that reads from the connection.
type Client struct {
	acquires   atomic.Int64
	names      atomic.Int64
	small      bool // at its last Begin, its acquires were far smaller than the node's average
	mix        mix
	queue      streak
	cancels    int       // since the queue began
	backlogged time.Time // when it last had a backlog
	// The sizes of recent requests; see ObserveRequest.
	lockBytes, otherBytes int
}

// ObserveRequest records the size of a request. lock says that it is an acquire, a release or a
// cancel, which are the requests that the signal reduces.
func (c *Client) ObserveRequest(bytes int, lock bool) {
	if lock {
		c.lockBytes += bytes
	} else {
		c.otherBytes += bytes
	}
	if c.lockBytes+c.otherBytes > 2*recentBytes {
		c.lockBytes, c.otherBytes = c.lockBytes/2, c.otherBytes/2
	}
}

// ObserveAcquire records an acquire of so many names.
func (c *Client) ObserveAcquire(names int, now time.Time) { c.mix.observeAcquire(names, now) }

// ObserveCancel records that a caller has given up an acquire.
func (c *Client) ObserveCancel() {
	c.cancels++
	c.mix.observeCancel(time.Now())
}

// ObserveRead records how many bytes of requests a read from c has found, and when it began and
// ended. It must be called by the goroutine that reads.
func (d *Detector) ObserveRead(c *Client, bytes int, began, now time.Time) {
	full := bytes >= fullReadBytes && now.Sub(began) < maxReadWait
	if !full {
		c.cancels = 0
	}
	if !c.queue.observe(full, now) {
		return
	}
	// A full read does not show how much is left, and reads are often full just below a connection's
	// capacity. Its queue is therefore too long only once callers give up in it.
	if now.Sub(c.backlogged) < peakMemory || (c.cancels >= minQueue && !d.stalls.draining(now)) {
		c.backlogged = now
	}
}

// Backlogged reports whether the client has recently kept sending faster than the node reads, and
// mostly lock requests. In a queue of other commands, the signal would only make acquires fail.
func (c *Client) Backlogged() bool {
	return c.lockBytes >= c.otherBytes && time.Since(c.backlogged) < backlogMemory
}
