package proxy

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coordd/coordd/cmd/coordd/internal/move"
	"github.com/coordd/coordd/cmd/coordd/internal/move/routing"
	"github.com/coordd/coordd/internal/syncutil"
	"github.com/coordd/coordd/transport/resp/wire"
)

const (
	// coorddTimeout is how long a node may be silent while it owes a reply. Nodes answer sooner even
	// without a leader.
	coorddTimeout = 5 * time.Second
	// keptBufferBytes is the largest buffer that is kept for the next request or reply.
	keptBufferBytes = 256 << 10
	// backlogBytes is the unread output at which the proxy stops reading a client's replies.
	backlogBytes = 1 << 20
)

// expectation says what to do with the reply to a request.
type expectation struct {
	// permit is the one under which the request was sent, or nil.
	permit *permit
	// own, if set, takes the reply in place of the client.
	own *ownReply
	// muted is set by send if the client has turned replies off.
	muted bool
	// edit, if set, sees the reply and returns what replaces it. It must not keep the slice.
	edit func(reply []byte) []byte
	// change is set for a request that is answered with confirmations of subscriptions.
	change *subscriptionChange
	// stateless is set if the connection can go on when the request's outcome is unknown.
	stateless bool
	// optional is set if a node may refuse the request without any effect on the client.
	optional bool
	// blocking is a copy of a request that can wait for ever.
	blocking [][]byte
	// ifAccepted is reported if Redis answers without an error.
	ifAccepted *routing.Problem
	revision   int64 // of the prefixes by which the request was classified
}

// upstream is one client's connection to Redis or coordd.
type upstream struct {
	c        *connection
	conn     net.Conn
	buffer   []byte       // requests that are not written yet; used by the client's goroutine
	node     *node        // nil for Redis
	standIn  bool         // conn leads to a standIn
	askedID  atomic.Bool  // CLIENT ID need not be sent again
	unnamed  atomic.Bool  // CLIENT SETNAME must be sent again
	inMulti  atomic.Bool  // the proxy's DISCARD has not succeeded
	clientID atomic.Int64 // in Redis; 0 if unknown
	// hurry is notified when replies must be read although the client does not read them.
	hurry   chan struct{}
	flushed chan struct{} // closed when the client has read its backlog; used by the reader

	mu      sync.Mutex
	pending []expectation // pending[head:] are outstanding
	head    int
	idle    chan struct{} // if not nil, closed when nothing is outstanding
	broken  bool          // it takes no more requests
	// outdated is set if the connection must end after its blocking pops.
	outdated bool
	// These count the outstanding requests that have a permit, that can block, and that can block
	// and pop.
	permits, blockers, pops int
}

var errBroken = errors.New("the upstream connection has ended")

// start begins to read the replies of a new upstream.
func (c *connection) start(u *upstream) *upstream {
	u.c, u.hurry = c, make(chan struct{}, 1)
	stop := context.AfterFunc(c.ctx, func() { _ = u.conn.Close() })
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
	if u.node != nil && u.head == len(u.pending) {
		_ = u.conn.SetDeadline(time.Now().Add(coorddTimeout))
	}
	u.pending = append(u.pending, e)
	u.count(e, 1)
	if e.permit != nil {
		syncutil.Signal(u.hurry)
	}
	u.buffer = wire.AppendRequest(u.buffer, argv...)
	return nil
}

func (u *upstream) count(e expectation, change int) {
	if e.permit != nil {
		u.permits += change
	}
	if e.blocking != nil {
		u.blockers += change
	}
	if e.blocking != nil && !is(e.blocking, 0, "wait") && !is(e.blocking, 0, "waitaof") {
		u.pops += change
	}
}

// flush writes the buffered requests. u may be nil.
func (u *upstream) flush() {
	if u == nil || len(u.buffer) == 0 {
		return
	}
	_, _ = u.conn.Write(u.buffer) // the reader fails too, after the replies that have arrived
	if u.buffer = u.buffer[:0]; cap(u.buffer) > keptBufferBytes {
		u.buffer = nil
	}
}

// retire closes an upstream that owes nothing, without closing the client. u may be nil.
func (u *upstream) retire() {
	if u == nil {
		return
	}
	u.mu.Lock()
	u.broken = true
	u.mu.Unlock()
	_ = u.conn.Close()
}

// interrupt makes the reader fail. Closing a TLS connection instead could block.
func (u *upstream) interrupt() { _ = u.conn.SetDeadline(interrupted) }

// closeWrite passes on the end of the client's input. The service then ends a blocked command
// without popping an element, and still answers one that need not block.
func (u *upstream) closeWrite() {
	u.flush()
	u.mu.Lock()
	u.broken = true
	u.mu.Unlock()
	closeWrite(u.conn)
}

// blocked reports whether a request that can wait for ever is outstanding. u may be nil.
func (u *upstream) blocked() bool {
	if u == nil {
		return false
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.blockers > 0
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
	syncutil.Signal(u.hurry)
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

var replyUnknown = wire.AppendError(nil,
	"ERR coordd proxy lost its connection to Redis; the request may or may not have run")

// fail closes the client, unless it can go on with a new upstream connection.
func (u *upstream) fail() {
	c := u.c
	_ = u.conn.Close()
	u.mu.Lock()
	defer u.mu.Unlock()
	owed := u.pending[u.head:]
	survives := len(owed) == 0
	if u.node == nil && !u.broken {
		survives = c.outlivesRedis() &&
			!slices.ContainsFunc(owed, func(e expectation) bool { return !e.stateless })
	} else if !u.broken && !survives && c.ctx.Err() == nil {
		u.node.avoid()
	}
	if !survives {
		c.cancel()
	}
	for _, e := range owed {
		u.release(e)
		if c.ctx.Err() == nil && c.pushReply(e, replyUnknown) != nil {
			c.cancel()
		}
	}
	if c.startWriting() != nil {
		c.cancel()
	}
	u.broken, u.pending, u.head = true, nil, 0
	u.permits, u.blockers, u.pops = 0, 0, 0
	if u.idle != nil {
		close(u.idle)
		u.idle = nil
	}
}

func (u *upstream) readReplies() {
	replies := wire.NewReplies(u.conn, move.Unlimited)
	var reply []byte
	for {
		var err error
		if reply, err = replies.ReadRaw(reply[:0]); err != nil {
			return
		}
		if u.deliver(reply) != nil || replies.Buffered() == 0 && u.c.startWriting() != nil {
			u.c.cancel()
			return
		}
		if u.node == nil && !u.standIn {
			u.awaitClient()
		}
		if cap(reply) > keptBufferBytes {
			reply = nil
		}
	}
}

// awaitClient leaves the replies for a slow client in Redis, where its output limits apply. It does
// not wait while a switch or the client's next request depends on those replies.
func (u *upstream) awaitClient() {
	for u.c.output.Waiting() > backlogBytes {
		u.mu.Lock()
		needed := u.permits > 0 || u.idle != nil
		u.mu.Unlock()
		if needed {
			return
		}
		if u.flushed == nil {
			flushed := make(chan struct{})
			u.flushed = flushed
			go func() {
				defer close(flushed)
				_ = u.c.output.Flush() // the next reply fails in the same way
			}()
		}
		select {
		case <-u.flushed:
			u.flushed = nil
		case <-u.hurry:
		case <-u.c.ctx.Done():
			return
		}
	}
}

var errLateReply = errors.New("a reply arrived after the end of its permit")

// deliver passes on one reply or message.
func (u *upstream) deliver(reply []byte) error {
	c := u.c
	u.mu.Lock()
	var e expectation
	expected, only := u.head < len(u.pending), u.head+1 == len(u.pending)
	if expected {
		e = u.pending[u.head]
	}
	u.mu.Unlock()
	switch {
	case e.change != nil && isConfirmation(reply):
		if last, err := c.confirm(e.change, reply); err != nil || !last {
			return err
		}
	case !expected || u.node == nil && c.isMessage(reply):
		return c.appendMessage(reply)
	case e.permit != nil && !e.permit.certain():
		// A switch may have copied the keys before the request ran, so its effect may be lost.
		c.proxy.metrics.lateReplies.Inc()
		return errLateReply
	case e.blocking != nil && only && c.stopping.Load() && isNil(reply):
		return errStopping // the shutdown has ended the wait, which is not a timeout
	default:
		if u.node != nil && isError(reply) && !e.optional {
			u.node.noteError(reply)
		} else if u.node == nil && !isError(reply) {
			c.proxy.report(e.ifAccepted)
		}
		if err := c.pushReply(e, reply); err != nil {
			return err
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
	u.count(e, -1)
	if u.outdated && u.pops == 0 {
		u.interrupt()
	}
	u.pending[u.head] = expectation{}
	u.head++
	if u.head > len(u.pending)/2 {
		kept := copy(u.pending, u.pending[u.head:])
		clear(u.pending[kept:])
		u.pending, u.head = u.pending[:kept], 0
	}
	if u.node != nil {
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

func (c *connection) pushReply(e expectation, reply []byte) error {
	if e.own != nil {
		e.own.take(reply)
		return nil
	}
	if e.edit != nil {
		reply = e.edit(reply)
	}
	if e.muted {
		return nil
	}
	return c.appendOutput(reply)
}

func (c *connection) startWriting() error {
	return c.output.Push(func(to []byte) []byte { return to })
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

func isNil(reply []byte) bool {
	return string(reply) == "_\r\n" || string(reply[1:]) == "-1\r\n" && reply[0] != ':'
}
