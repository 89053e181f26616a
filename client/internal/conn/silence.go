package conn

import (
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"
)

// silence notices that a connection with requests in flight receives nothing. Times are on the
// connection's clock.
type silence struct {
	readingSince atomic.Int64 // when the reader began its current or last read
	reported     atomic.Bool  // the watcher was told, and nothing has arrived since

	// The connection's mutex guards the rest.
	watcher      *silenceWatcher // nil if the connection is not watched
	node         nodeInfo        // what its node has last reported
	jitter       float64         // from 0 to 1
	waitingSince time.Duration   // since when requests have been unanswered without a break
	alarm        alarm
}

// watchSilence makes the connection report silence to the watcher.
func (c *Conn) watchSilence(watcher *silenceWatcher) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.silence.watcher, c.silence.jitter = watcher, rand.Float64()
	c.silence.alarm.ring = c.checkSilence
}

// lastReport returns what the connection's node has last reported.
func (c *Conn) lastReport() nodeInfo {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.silence.node
}

func (c *Conn) setReport(node nodeInfo) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.silence.node = node
}

// expectAnswerLocked is called before a request is queued. While answers arrive, the alarm rings
// once per limit, however many requests there are.
func (c *Conn) expectAnswerLocked(now time.Duration) {
	s := &c.silence
	if c.inFlight.length+c.queued.length == 0 {
		s.waitingSince = now
	}
	if s.alarm.at == 0 && s.watcher != nil && s.node.hasPeers {
		s.alarm.setBy(now+s.watcher.limit(s.node, s.jitter), now)
	}
}

func (c *Conn) checkSilence() {
	if watcher := c.markSilent(); watcher != nil {
		watcher.start()
	}
}

// markSilent sets the alarm again. It returns the watcher if the connection is silent.
func (c *Conn) markSilent() *silenceWatcher {
	c.mu.Lock()
	defer c.mu.Unlock()
	s, now := &c.silence, time.Since(c.opened)
	s.alarm.stop()
	if c.drained || c.inFlight.length+c.queued.length == 0 {
		return nil
	}
	limit, reads := s.watcher.limit(s.node, s.jitter), c.reads.Load()
	if due := max(s.waitingSince, time.Duration(s.readingSince.Load())) + limit; due > now {
		s.alarm.setBy(due, now)
		return nil
	}
	s.alarm.setBy(now+limit, now)
	if reads%2 == 0 { // the reader waits for a slow consumer, not for the node
		return nil
	}
	s.reported.Store(true)
	if c.reads.Load() != reads { // the reader may have missed the flag
		s.reported.Store(false)
		return nil
	}
	return s.watcher
}

// endSilence is called by the reader after each read.
func (c *Conn) endSilence() {
	if c.silence.reported.Load() && c.silence.reported.Swap(false) {
		c.silence.watcher.resumed.Store(true)
		c.silence.watcher.interrupt()
	}
}

// isStuck reports whether the connection is silent, and leaving its node would help a request.
func (c *Conn) isStuck() bool {
	if !c.silence.reported.Load() || c.isBroken() {
		return false
	}
	return !c.retired.Load() || len(c.movableCalls()) > 0
}

// movableCalls returns the unfinished calls that may go to another node before their timeout.
func (c *Conn) movableCalls() []*Call {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.DeleteFunc(c.unfinished(), func(one *Call) bool { return !one.HarmlessLate })
}

// countingReader increments Conn.reads before and after each read. A count that stays odd
// means a silent node, and one that stays even means a slow consumer of pushes.
type countingReader struct{ c *Conn }

// Read implements io.Reader.
func (r countingReader) Read(buffer []byte) (int, error) {
	r.c.silence.readingSince.Store(int64(time.Since(r.c.opened)))
	r.c.reads.Add(1)
	defer r.c.endSilence()
	defer r.c.reads.Add(1)
	return r.c.socket.Read(buffer)
}
