package conn

import (
	"context"
	"errors"
	"fmt"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coordd/coordd/internal/dial"
	"github.com/coordd/coordd/transport/resp/wire"
)

// MaxInFlight is how many requests a connection writes without having their answers.
const MaxInFlight = 1024

const (
	maxBatch      = 256      // requests written at once
	maxBatchBytes = 64 << 10 // from this size on a batch is written
)

// Conn is one connection to one node, shared by any number of callers. One goroutine writes all
// queued requests at once. Another reads the answers, which come in the order of the requests, and
// the pushes between them.
type Conn struct {
	endpoint string // the name of target
	target   dial.Target
	socket   net.Conn
	node     nodeInfo      // from the handshake
	reads    atomic.Uint64 // see countingReader
	pushed   PushHandler
	broken   chan struct{} // closed once cause is set
	cause    error
	breaking sync.Once
	serving  sync.WaitGroup
	running  atomic.Int32 // goroutines of serving that have not returned
	retired  atomic.Bool
	leaving  chan struct{} // see Leaving
	pending  pendingSet
	silence  silence

	closed   atomic.Bool // see closeSocket
	mayWait  atomic.Bool // a request may have queued a wait
	quitting *time.Timer // set by quit before broken is closed

	cannotServe func(wire.Value) bool // see Refusals
	refusesInfo bool                  // the user may not run INFO; set by the handshake

	opened time.Time     // the zero of the connection's clock
	wake   chan struct{} // room for one: the writer has work

	mu       sync.Mutex
	queued   callList // not yet written
	inFlight callList // written and not yet answered, including those that have finished
	open     int      // calls that have not finished
	due      bool     // the queue is to be written now
	drained  bool     // the connection has ended and accepts no calls
	watchdog alarm    // for the timeouts of all calls
	flusher  alarm    // for delayed calls
}

// openConnection starts to serve a socket.
func openConnection(
	endpoint string, socket net.Conn, pushed PushHandler, cannotServe func(wire.Value) bool,
) *Conn {
	c := &Conn{
		endpoint: endpoint,
		socket:   socket,
		broken:   make(chan struct{}),
		leaving:  make(chan struct{}),
		opened:   time.Now(),
		wake:     make(chan struct{}, 1),
	}
	c.pushed, c.cannotServe = pushed, cannotServe
	c.watchdog.ring, c.flusher.ring = c.expire, c.Flush
	c.running.Store(2)
	c.serving.Go(c.write)
	c.serving.Go(c.read)
	return c
}

// Do sends a request and waits for its answer. If there is none, sent reports whether the request
// may have reached the node.
func (c *Conn) Do(ctx context.Context, request []byte) (answer wire.Value, sent bool, err error) {
	one := &Call{Request: request}
	c.Carry(ctx, one)
	return one.Answer, one.Sent, one.Err
}

// Carry submits a call and waits until it has finished. It abandons the call when ctx ends.
func (c *Conn) Carry(ctx context.Context, one *Call) {
	c.CarryWithin(ctx, context.Background(), one)
}

// CarryWithin is Carry for a call that also ends with a second context. Joining the two would cost
// several allocations.
func (c *Conn) CarryWithin(ctx, scope context.Context, one *Call) {
	if one.Err = context.Cause(ctx); one.Err != nil {
		return
	}
	if one.PushKey != nil || one.FullGrant { // the latter is an acquire that the program wrote
		c.mayWait.Store(true)
	}
	if one.PushKey != nil {
		c.pending.begin()
		defer func() {
			if !one.Sent { // otherwise the reader ends it, with the answer
				c.pending.end()
			}
		}()
	}
	if c.Start(one) {
		c.await(ctx, scope, one)
	}
}

// Start submits a call, which must then be passed to Await. If the connection accepts no calls, it
// sets the call's error and returns false.
func (c *Conn) Start(one *Call) bool {
	one.done = make(chan struct{}, 1)
	if c.Submit(one) {
		return true
	}
	one.Err = ErrRetired
	if !c.retired.Load() {
		one.Err = c.Failure()
	}
	return false
}

// Await waits until a started call has finished. It abandons the call when ctx ends.
func (c *Conn) Await(ctx context.Context, one *Call) { c.await(ctx, context.Background(), one) }

func (c *Conn) await(ctx, scope context.Context, one *Call) {
	select {
	case <-one.done:
		return
	case <-ctx.Done():
		c.Abandon(one, context.Cause(ctx))
	case <-scope.Done():
		c.Abandon(one, context.Cause(scope))
	}
	<-one.done // the answer may have come first
}

// Abandon finishes a submitted call with an error, unless it has finished before.
func (c *Conn) Abandon(one *Call, err error) { c.finish(one, Reply{}, err) }

// Endpoint returns the name of the node's address.
func (c *Conn) Endpoint() string { return c.endpoint }

// Broken returns a channel that is closed when the connection has ended.
func (c *Conn) Broken() <-chan struct{} { return c.broken }

// Leaving returns a channel that is closed when the connection is retired. A caller that waits for
// a push must then continue on the next connection.
func (c *Conn) Leaving() <-chan struct{} { return c.leaving }

// Failure returns why the connection has ended. It may be called only after that.
func (c *Conn) Failure() error { return fmt.Errorf("connection to %s: %w", c.endpoint, c.cause) }

// Go starts a goroutine that Close waits for.
func (c *Conn) Go(f func()) { c.serving.Go(f) }

// Alive reports whether new requests may be given to the connection.
func (c *Conn) Alive() bool { return !c.isBroken() && !c.retired.Load() }

func (c *Conn) isBroken() bool {
	select {
	case <-c.broken:
		return true
	default:
		return false
	}
}

// stopped reports whether the connection's goroutines have returned.
func (c *Conn) stopped() bool { return c.running.Load() == 0 }

// ErrRetired is the error of a call on a connection that the client has left or closed.
var ErrRetired = errors.New("switched to another endpoint")

// retire lets the connection end once the requests under way have been answered or given up.
func (c *Conn) retire() {
	c.mu.Lock()
	if !c.retired.Swap(true) {
		close(c.leaving)
		c.freeSlotsLocked()
	}
	idle := c.open == 0
	c.mu.Unlock()
	if idle {
		c.quit(ErrRetired)
	}
}

// close ends the connection, and the node withdraws its waits. The writer then fails the open
// calls, so close may be called with the Manager's mutex held.
func (c *Conn) close(cause error) {
	c.breaking.Do(func() {
		c.cause = cause
		c.closeSocket()
		close(c.broken)
	})
	if c.quitting != nil {
		c.closeSocket()
	}
}

// closeSocket does not wait for an earlier call, which TLS can block with its last message.
func (c *Conn) closeSocket() {
	if !c.closed.Swap(true) {
		_ = c.socket.Close() // it is given up; an error would not change that
	}
}

// quitTimeout is how long a socket stays open for a QUIT that cannot be written.
const quitTimeout = time.Second

var quitRequest = wire.AppendRequest(nil, "QUIT")

// quit is close for a client that lives on. The writer first sends QUIT, so that the waits keep
// their places however late the node reads it. quit does not wait for that.
func (c *Conn) quit(cause error) {
	if !c.mayWait.Load() {
		c.close(cause)
		return
	}
	c.breaking.Do(func() {
		c.cause, c.quitting = cause, time.AfterFunc(quitTimeout, c.closeSocket)
		close(c.broken)
	})
}

// sendQuit completes quit. The connection must have ended.
func (c *Conn) sendQuit() {
	if c.quitting != nil {
		_, _ = c.socket.Write(quitRequest) // after a failure, the waits may have to queue again
		c.quitting.Stop()
		c.closeSocket()
	}
}

// Close ends a connection that is not needed, and waits for its goroutines.
func (c *Conn) Close() {
	c.close(ErrRetired)
	c.serving.Wait()
}

// CloseWrite tells the node that no more requests follow, and waits until the node has closed its
// side or ctx has ended. Answers still arrive meanwhile. It does nothing if the socket cannot be
// closed in one direction.
func (c *Conn) CloseWrite(ctx context.Context) {
	socket, can := c.socket.(interface{ CloseWrite() error })
	if !can {
		return
	}
	defer context.AfterFunc(ctx, func() { c.close(ErrRetired) })() // TLS has to write for this
	if socket.CloseWrite() == nil {
		<-c.broken
	}
}

func (c *Conn) write() {
	defer c.running.Add(-1)
	defer c.sendQuit()
	defer c.drain()
	var buffer []byte
	for {
		select {
		case <-c.wake:
			runtime.Gosched() // callers that were answered together ask again together
		case <-c.broken:
			return
		}
		for buffer = c.gather(buffer[:0]); len(buffer) > 0; buffer = c.gather(buffer[:0]) {
			if _, err := c.socket.Write(buffer); err != nil {
				c.close(err)
				return
			}
		}
		if cap(buffer) > 4*maxBatchBytes {
			buffer = nil
		}
	}
}

var errUnasked = errors.New("the node sent an unexpected reply")

func (c *Conn) read() {
	defer c.running.Add(-1)
	replies := wire.NewReplies(countingReader{c}, wire.ReplyLimits{})
	for {
		value, err := replies.Read()
		if err != nil {
			c.close(err)
			return
		}
		if err := c.dispatch(value); err != nil {
			c.quit(err)
			return
		}
	}
}

// dispatch hands a value to whom it is for.
func (c *Conn) dispatch(value wire.Value) error {
	if value.Type == wire.Push {
		return c.pushed(c, value)
	}
	one := c.nextAnswered()
	if one == nil {
		return errUnasked
	}
	refused := value.Type == wire.Error && c.cannotServe(value)
	if refused {
		one.freeSlot()
	} else if one.Slot != nil {
		one.Slot.Answered()
	}
	if one.Arrived != nil {
		one.Arrived(value)
	}
	result := Reply{Answer: value}
	if one.PushKey != nil {
		result.Pending = c.pending.settle(c, one.PushKey(value))
	}
	switch {
	case c.finish(one, result, nil):
	case result.Pending != nil:
		result.Pending.Forget()
	case one.Timeout != 0 && refused:
		c.retire() // the caller would have done so, had it waited
	}
	return nil
}
