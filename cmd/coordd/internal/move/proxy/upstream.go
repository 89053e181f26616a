package proxy

import (
	"bytes"
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/coordd/coordd/cmd/coordd/internal/move"
	"github.com/coordd/coordd/transport/resp/wire"
)

const (
	// coorddTimeout is how long a node may be silent while it owes a reply. Nodes answer sooner even
	// without a leader.
	coorddTimeout = 5 * time.Second
	// keptBufferBytes is the largest buffer that is kept for the next request or reply.
	keptBufferBytes = 256 << 10
)

// expectation says what to do with the reply to a request.
type expectation struct {
	// permit is the one under which the request was sent, or nil.
	permit *permit
	// hidden replies do not reach the client.
	hidden bool
	// edit, if set, sees the reply and returns what replaces it. It must not keep the slice.
	edit func(reply []byte) []byte
	// change is set for a request that is answered with confirmations of subscriptions.
	change *subscriptionChange
}

// upstream is one client's connection to Redis or coordd.
type upstream struct {
	c      *connection
	conn   net.Conn
	buffer []byte // requests that are not written yet; used by the client's goroutine
	// unreliable is nil for Redis. For coordd it is called when the node should be avoided.
	unreliable func()

	mu      sync.Mutex
	pending []expectation // pending[head:] are outstanding
	head    int
	idle    chan struct{} // if not nil, closed when nothing is outstanding
	broken  bool
}

var errBroken = errors.New("the upstream connection has ended")

func (c *connection) newUpstream(conn net.Conn, unreliable func()) *upstream {
	u := &upstream{c: c, conn: conn, unreliable: unreliable}
	stop := context.AfterFunc(c.ctx, func() { conn.Close() })
	c.helpers.Go(func() {
		defer stop()
		defer u.fail()
		u.readReplies()
	})
	return u
}

// enqueue buffers a request. It takes over the expectation's permit, also if it fails. Requests are
// encoded anew, so that the service cannot parse them differently from the proxy.
func (u *upstream) enqueue(argv [][]byte, e expectation) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.broken {
		u.release(e)
		return errBroken
	}
	if u.unreliable != nil && u.head == len(u.pending) {
		_ = u.conn.SetDeadline(time.Now().Add(coorddTimeout))
	}
	u.pending = append(u.pending, e)
	u.buffer = wire.AppendRequest(u.buffer, argv...)
	return nil
}

// flush writes the buffered requests. u may be nil.
func (u *upstream) flush() error {
	if u == nil || len(u.buffer) == 0 {
		return nil
	}
	_, err := u.conn.Write(u.buffer)
	if u.buffer = u.buffer[:0]; cap(u.buffer) > keptBufferBytes {
		u.buffer = nil
	}
	return err
}

// usable reports whether u exists and has not failed.
func (u *upstream) usable() bool {
	if u == nil {
		return false
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	return !u.broken
}

// owes reports whether replies are outstanding. u may be nil.
func (u *upstream) owes() bool {
	if u == nil {
		return false
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.head < len(u.pending)
}

// drained returns a channel that is closed when no reply is outstanding.
func (u *upstream) drained() <-chan struct{} {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.idle == nil {
		u.idle = make(chan struct{})
	}
	idle := u.idle
	if u.head == len(u.pending) {
		close(idle)
		u.idle = nil
	}
	return idle
}

func (u *upstream) release(e expectation) {
	if e.permit != nil {
		u.c.proxy.gate.leave(e.permit)
	}
}

// fail closes the client if outcomes are unknown or its state in Redis is lost. An idle connection
// to coordd is replaced when it is needed again.
func (u *upstream) fail() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.conn.Close()
	u.broken = true
	owed := u.pending[u.head:]
	if u.unreliable != nil && len(owed) > 0 && u.c.ctx.Err() == nil {
		u.unreliable()
	}
	if u.unreliable == nil || len(owed) > 0 {
		u.c.cancel()
	}
	for _, e := range owed {
		u.release(e)
	}
	u.pending, u.head = nil, 0
}

func (u *upstream) readReplies() {
	replies := wire.NewReplies(u.conn, move.Unlimited)
	var reply []byte
	for {
		var err error
		if reply, err = replies.ReadRaw(reply[:0]); err != nil || u.deliver(reply) != nil {
			return
		}
		if replies.Buffered() == 0 && u.c.output.Push(func(to []byte) []byte { return to }) != nil {
			return
		}
		if cap(reply) > keptBufferBytes {
			reply = nil
		}
	}
}

var errLateReply = errors.New("a reply arrived after the end of its permit")

// deliver passes on one reply or message.
func (u *upstream) deliver(reply []byte) error {
	c := u.c
	u.mu.Lock()
	var e expectation
	expected := u.head < len(u.pending)
	if expected {
		e = u.pending[u.head]
	}
	u.mu.Unlock()
	switch {
	case e.change != nil && isConfirmation(reply):
		if last, err := c.confirm(e.change, reply); err != nil || !last {
			return err
		}
	case !expected || u.unreliable == nil && c.isMessage(reply):
		return c.appendMessage(reply)
	case e.permit != nil && !e.permit.certain():
		// A switch may have copied the keys before the request ran, so its effect may be lost.
		c.proxy.metrics.lateReplies.Inc()
		return errLateReply
	default:
		if u.unreliable != nil && bytes.HasPrefix(reply, []byte("-LOADING")) {
			u.unreliable()
		}
		if e.edit != nil {
			reply = e.edit(reply)
		}
		if !e.hidden {
			if err := c.appendOutput(reply); err != nil {
				return err
			}
		}
	}
	u.complete(e)
	return nil
}

// complete removes the oldest expectation.
func (u *upstream) complete(e expectation) {
	u.release(e)
	u.mu.Lock()
	defer u.mu.Unlock()
	u.pending[u.head] = expectation{}
	if u.head++; u.head > len(u.pending)/2 {
		kept := copy(u.pending, u.pending[u.head:])
		clear(u.pending[kept:])
		u.pending, u.head = u.pending[:kept], 0
	}
	if u.unreliable != nil {
		var deadline time.Time
		if len(u.pending) > 0 {
			deadline = time.Now().Add(coorddTimeout)
		}
		_ = u.conn.SetDeadline(deadline)
	}
	if len(u.pending) == 0 && u.idle != nil {
		close(u.idle)
		u.idle = nil
	}
}

func (c *connection) appendOutput(reply []byte) error {
	return c.output.Append(func(to []byte) []byte { return append(to, reply...) })
}

// appendMessage is appendOutput for what the client has not asked for, and may never read.
func (c *connection) appendMessage(message []byte) error {
	if c.output.Waiting() > maxMessageBytes && c.subscriptions.active() {
		return wire.ErrOutputFull
	}
	return c.appendOutput(message)
}

func isError(reply []byte) bool { return reply[0] == '-' || reply[0] == '!' }
