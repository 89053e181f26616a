package conn

import (
	"time"

	"github.com/coordd/coordd/transport/resp/wire"
)

// Call is one attempt at a request, on one connection. It finishes exactly once: with the answer,
// its timeout, the end of the connection, or when its caller abandons it.
type Call struct {
	Request []byte
	Timeout time.Duration // 0: none

	// PushKey, if set, returns the key of the push that an answer announces, or "" for none.
	PushKey func(answer wire.Value) string
	// Arrived, if set, is called by the reader with the answer, even if the call has finished.
	Arrived func(answer wire.Value)
	// Slot may be nil. Once the call is submitted, the connection frees it.
	Slot Slot
	// Finisher is required by [Conn.Submit]. The methods that wait for a call need it to be nil.
	Finisher Finisher

	Repeatable   bool // it may be sent again without waiting for this attempt
	HarmlessLate bool // it does no harm if the node runs it after any later request
	FullGrant    bool // the capability SHORT-GRANTS is switched off for it
	Delayed      bool // it may wait for the next request, for at most MaxWriteDelay
	Urgent       bool // it is written before the calls that are queued

	// The result may be read after the call has finished.
	Reply
	Err  error
	On   *Conn // nil if no connection has accepted the call
	Sent bool  // the request may have reached the node

	// The connection's mutex guards these.
	finished       bool
	deadline       time.Duration // on the connection's clock
	previous, next *Call

	done chan struct{} // gets an element when a call without a Finisher finishes
}

// Reply is a node's answer to a call.
type Reply struct {
	Answer  wire.Value
	Pending *Pending // the push that the answer announces, or nil
}

// Slot counts a call against a limit of unanswered calls. Its methods may be called with the
// connection's mutex held.
type Slot interface {
	// Submitted is called when the call has entered a connection's queue.
	Submitted()
	// Answered frees the slot when the node has served the call, even if its caller has left.
	Answered()
	// Free frees the slot in all other cases. It may be called repeatedly, also before Answered.
	Free()
}

// Finisher takes the result of a call for which no goroutine waits.
type Finisher interface {
	// Finished must not block, because its caller may be the connection's reader.
	Finished()
}

func (c *Call) freeSlot() {
	if c.Slot != nil {
		c.Slot.Free()
	}
}

// notify tells the caller that the call has finished. The connection's mutex must not be held.
func (c *Call) notify() {
	if c.Finisher != nil {
		c.Finisher.Finished()
		return
	}
	c.done <- struct{}{}
}

// callList is a queue of calls that needs no memory of its own. A call is in at most one list.
type callList struct {
	first, last *Call
	length      int
}

func (l *callList) push(c *Call) {
	c.previous = l.last
	if l.last == nil {
		l.first = c
	} else {
		l.last.next = c
	}
	l.last = c
	l.length++
}

func (l *callList) pushFront(c *Call) {
	c.next = l.first
	if l.first == nil {
		l.last = c
	} else {
		l.first.previous = c
	}
	l.first = c
	l.length++
}

func (l *callList) remove(c *Call) {
	if c.previous == nil {
		l.first = c.next
	} else {
		c.previous.next = c.next
	}
	if c.next == nil {
		l.last = c.previous
	} else {
		c.next.previous = c.previous
	}
	c.previous, c.next = nil, nil
	l.length--
}
