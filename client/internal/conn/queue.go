package conn

import (
	"context"
	"math"
	"time"

	"github.com/coordd/coordd/internal/syncutil"
)

// MaxWriteDelay is how long a delayed call waits for another request to be written with.
const MaxWriteDelay = time.Millisecond

// Submit queues a call. It returns false if the connection has ended or is retired; the call then
// never finishes.
func (c *Conn) Submit(one *Call) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.drained || c.retired.Load() {
		return false
	}
	one.On = c
	c.open++
	now := time.Since(c.opened)
	c.expectAnswerLocked(now)
	switch {
	case one.FullGrant:
		c.queued.push(&Call{Request: fullGrants, finished: true})
		c.queued.push(one)
		c.queued.push(&Call{Request: capabilities, finished: true})
	case one.Urgent:
		first := c.queued.first
		c.queued.pushFront(one)
		if first != nil && first.finished { // the capabilities decide how a keepalive is run
			c.queued.remove(first)
			c.queued.pushFront(first)
		}
	default:
		c.queued.push(one)
	}
	if one.Timeout != 0 {
		one.deadline = now + min(one.Timeout, math.MaxInt64-now)
		c.watchdog.setBy(one.deadline, now)
	}
	if !one.Delayed {
		c.flushLocked()
	} else if !c.due {
		c.flusher.setBy(now+MaxWriteDelay, now)
	}
	if one.Slot != nil {
		one.Slot.Submitted()
	}
	return true
}

// post queues a request whose answer is discarded.
func (c *Conn) post(request []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.queued.push(&Call{Request: request, finished: true})
	c.flushLocked()
}

// Flush has the queue written now, including its delayed calls.
func (c *Conn) Flush() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.flushLocked()
}

func (c *Conn) flushLocked() {
	c.flusher.stop()
	if !c.due && c.queued.length > 0 {
		c.due = true
		syncutil.Signal(c.wake)
	}
}

// gather appends the next batch of requests to the buffer, and queues them for their answers. The
// mutex decides the race with a caller that gives up: a call that is not marked as sent when it
// finishes is never written.
func (c *Conn) gather(buffer []byte) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.due || c.isBroken() {
		return buffer
	}
	room := min(maxBatch, MaxInFlight-c.inFlight.length, c.queued.length)
	for ; room > 0 && len(buffer) < maxBatchBytes; room-- {
		next := c.queued.first
		c.queued.remove(next)
		c.inFlight.push(next)
		next.Sent = true
		buffer = append(buffer, next.Request...)
	}
	c.due = c.queued.length > 0
	return buffer
}

// nextAnswered removes the call that the next answer belongs to. It returns nil if there is none.
func (c *Conn) nextAnswered() *Call {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.inFlight.length == MaxInFlight {
		syncutil.Signal(c.wake)
	}
	one := c.inFlight.first
	if one != nil {
		c.inFlight.remove(one)
	}
	return one
}

// finish gives a submitted call its result and notifies the caller. It returns false if the call
// has finished before.
func (c *Conn) finish(one *Call, result Reply, err error) bool {
	c.mu.Lock()
	if one.finished {
		c.mu.Unlock()
		return false
	}
	one.finished, one.Reply, one.Err = true, result, err
	if !one.Sent {
		c.queued.remove(one)
		one.freeSlot()
	}
	c.open--
	unused := c.open == 0 && c.retired.Load() // until it is retired, it may get another call
	c.mu.Unlock()
	one.notify()
	if unused {
		c.quit(ErrRetired)
	}
	return true
}

// unfinished returns the calls that have not finished. The mutex must be held.
func (c *Conn) unfinished() (calls []*Call) {
	for _, list := range []callList{c.inFlight, c.queued} {
		for one := list.first; one != nil; one = one.next {
			if !one.finished {
				calls = append(calls, one)
			}
		}
	}
	return calls
}

// expire fails the calls whose timeout has passed, and sets the watchdog for the next one. While
// answers come in time, it runs once per timeout, however many calls there are. An overdue request
// retires the connection even if its caller has stopped waiting, or callers with short deadlines
// would stay with a hung node.
func (c *Conn) expire() {
	var expired []*Call
	c.mu.Lock()
	now := time.Since(c.opened)
	c.watchdog.stop()
	for _, list := range []callList{c.inFlight, c.queued} {
		for one := list.first; one != nil; one = one.next {
			switch {
			case one.Timeout == 0:
			case one.deadline <= now:
				expired = append(expired, one)
			case !c.drained:
				c.watchdog.setBy(one.deadline, now)
			}
		}
	}
	if len(expired) > 0 {
		for _, one := range c.unfinished() {
			if one.Repeatable { // its answer would come after the overdue one
				expired = append(expired, one)
			}
		}
	}
	c.mu.Unlock()
	if len(expired) > 0 {
		c.retire()
	}
	for _, one := range expired {
		c.finish(one, Reply{}, context.DeadlineExceeded)
	}
}

// drain fails the open calls of a connection that has ended.
func (c *Conn) drain() {
	c.mu.Lock()
	c.drained = true
	c.watchdog.stop()
	c.flusher.stop()
	c.silence.alarm.stop()
	c.freeSlotsLocked()
	open := c.unfinished()
	c.mu.Unlock()
	for _, one := range open {
		c.finish(one, Reply{}, c.Failure())
	}
}

// freeSlotsLocked keeps the calls at a failed node from holding back those for the next one.
func (c *Conn) freeSlotsLocked() {
	for _, list := range []callList{c.inFlight, c.queued} {
		for one := list.first; one != nil; one = one.next {
			one.freeSlot()
		}
	}
}

// alarm is one timer for many deadlines. The connection's mutex guards it.
type alarm struct {
	ring  func() // must call stop, and tolerate a call that is no longer needed
	timer *time.Timer
	at    time.Duration // 0: not set
}

// setBy makes the alarm ring at the deadline or earlier.
func (a *alarm) setBy(deadline, now time.Duration) {
	if a.at != 0 && a.at <= deadline {
		return
	}
	a.at = deadline
	if a.timer == nil {
		a.timer = time.AfterFunc(deadline-now, a.ring)
	} else {
		a.timer.Reset(deadline - now)
	}
}

func (a *alarm) stop() {
	if a.at != 0 {
		a.at = 0
		a.timer.Stop()
	}
}
