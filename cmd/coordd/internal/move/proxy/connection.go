package proxy

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"math"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coordd/coordd/cmd/coordd/internal/move/routing"
	"github.com/coordd/coordd/internal/syncutil"
	"github.com/coordd/coordd/transport/resp/wire"
)

// The limits follow the defaults of Redis, whose longest value has 512 MiB.
const (
	maxRequestBytes = 512 << 20
	maxOutputBytes  = 1 << 30
	// maxMessageBytes is how much unread output a subscriber may have.
	maxMessageBytes = 32 << 20
)

const (
	// closingWait is how long a connection that its client has ended waits for outstanding replies.
	closingWait = 10 * time.Second
	// flushTimeout is how long the client then has to read them.
	flushTimeout = 10 * time.Second
	// lingerTimeout is how long a stopping proxy waits for the client to close its end.
	lingerTimeout = time.Second
	// longWait is the interval at which a waiting connection checks on its client and on Redis.
	longWait = 100 * time.Millisecond
)

var (
	requestLimits = wire.RequestLimits{Arguments: math.MaxInt32, RequestBytes: maxRequestBytes}
	// interrupted is a deadline that has passed.
	interrupted = time.Unix(1, 0)
	errStopping = errors.New("the connection is being closed")
)

// connection serves one client. Unless noted, its fields belong to the goroutine that runs serve.
type connection struct {
	proxy    *Proxy
	client   net.Conn
	requests *wire.Requests
	delays   delays
	// output never blocks. A client that writes a long pipeline before it reads would otherwise
	// deadlock with the wait for earlier replies, and a slow client would delay a switch.
	output *wire.Output

	lasting  context.Context // of the proxy
	ctx      context.Context // ends when the connection must close
	cancel   context.CancelFunc
	input    context.Context // ends when a wait has seen the end of the client's input
	endInput context.CancelFunc
	stopping atomic.Bool
	watching bool // see watchClient
	polling  bool // see poll
	helpers  sync.WaitGroup

	redis, coordd *upstream // nil until needed
	coorddState   coorddState
	// last is the only upstream that may owe replies, which keeps them in order.
	last *upstream
	// sharedRedis is redis for other goroutines.
	sharedRedis atomic.Pointer[upstream]
	usesMoved   atomic.Bool
	needsCoordd bool        // of the current request; see dropSilentRedis
	hasBlocked  atomic.Bool // it has sent a blocking command to Redis

	table *routing.Table
	// adopted is the revision of the prefixes by which all outstanding requests were classified.
	adopted atomic.Int64

	clientState
	tx            *transaction // nil outside MULTI
	watch         watchState
	subscriptions subscriptions
	servesOthers  bool // it has sent a command that is not in subscriberCommands
}

func newConnection(ctx context.Context, p *Proxy, client net.Conn) *connection {
	c := &connection{proxy: p, client: client, lasting: ctx}
	c.ctx, c.cancel = context.WithCancel(ctx)
	c.input, c.endInput = context.WithCancel(c.ctx)
	c.delays = newDelays(p.pauses, client)
	c.requests = wire.NewRequests(c.delays.reader, requestLimits)
	c.output = wire.NewOutput(client, maxOutputBytes)
	c.setProtocol(wire.RESP2)
	return c
}

func (c *connection) serve() {
	context.AfterFunc(c.ctx, c.stopReading)
	context.AfterFunc(c.input, func() {
		syncutil.Sleep(c.ctx, closingWait) // the client may have gone altogether
		c.cancel()
	})
	if secure, is := c.client.(*tls.Conn); is && secure.Handshake() != nil {
		c.cancel() // an interrupted handshake cannot be resumed
		_ = c.client.Close()
		return
	}
	err := c.readRequests()
	if protocol, is := errors.AsType[*wire.ProtocolError](err); is {
		_ = c.refuse("ERR " + protocol.Error()) // the connection closes anyway
	}
	c.awaitLastReplies()
	linger := c.ctx.Err() == nil || c.proxy.draining.Load()
	c.cancel()
	c.helpers.Wait()
	_ = c.client.SetWriteDeadline(time.Now().Add(flushTimeout))
	if c.output.Flush() == nil && linger && closeWrite(c.client) {
		// Closing a socket that has unread requests resets it, which discards the last replies.
		limit := lingerTimeout
		if len(c.subscriptions.missed) > 0 && !c.proxy.draining.Load() {
			limit = flushTimeout // see closeForResubscription; the client does not expect this close
		}
		timer := time.AfterFunc(limit, func() { _ = c.client.Close() })
		defer timer.Stop()
		for err = os.ErrDeadlineExceeded; c.woken(err); {
			_, err = io.Copy(io.Discard, c.client)
		}
	}
	_ = c.client.Close()
}

func (c *connection) awaitLastReplies() {
	if c.last == nil {
		return
	}
	c.last.flush()
	var timeout <-chan time.Time // a shutdown has its own
	if !c.stopping.Load() || !c.proxy.draining.Load() {
		timeout = time.After(closingWait)
		if c.last.blocked() { // Redis must not pop an element for a client that has gone
			c.last.closeWrite()
		}
	}
	select {
	case <-c.last.drained():
	case <-c.ctx.Done():
	case <-timeout:
	}
}

func closeWrite(conn net.Conn) bool {
	half, can := conn.(interface{ CloseWrite() error })
	return can && half.CloseWrite() == nil
}

// stopReading makes serve finish the outstanding requests and return. Any goroutine may call it.
func (c *connection) stopReading() {
	c.stopping.Store(true)
	c.wake()
}

// wake interrupts a read from the client. Any goroutine may call it.
func (c *connection) wake() { _ = c.client.SetReadDeadline(interrupted) }

// woken reports whether a read has failed because of wake, and then allows further reads.
func (c *connection) woken(err error) bool {
	return errors.Is(err, os.ErrDeadlineExceeded) && c.client.SetReadDeadline(time.Time{}) == nil
}

func (c *connection) readRequests() error {
	for {
		argv, err := c.requests.Next()
		switch {
		case err == nil:
			arrival := c.delays.reader.Date(c.requests.Buffered())
			c.delays.arrival = reportedArrival(arrival, c.proxy.pauses.ResumedFromLongAt())
			err = c.handle(argv)
		case errors.Is(err, wire.ErrIncomplete):
			err = c.fill()
		}
		if err != nil {
			return err
		}
	}
}

// fill sends what was routed and reads more. It connects to Redis only when the client has sent
// something, so that TCP health checks do not appear there as unnamed connections.
func (c *connection) fill() error {
	if err := c.retryName(); err != nil {
		return err
	}
	c.last.flush()
	if c.stopping.Load() {
		return errStopping
	}
	if err := c.closeForResubscription(); err != nil {
		return err
	}
	c.adoptRevision()
	if err := c.requests.Fill(); c.woken(err) {
		return nil
	} else if err != nil || c.redis != nil {
		return err
	}
	return c.connectRedis()
}

// drain waits until all earlier requests are answered.
func (c *connection) drain() error {
	if c.last != nil {
		c.last.flush()
		c.await(c.last.drained(), nil)
	}
	return c.ctx.Err()
}

// await waits for done, the timeout or the end of the connection. It reports whether done came.
func (c *connection) await(done <-chan struct{}, timeout <-chan time.Time) bool {
	select {
	case <-done:
		return true
	default:
	}
	long := time.NewTicker(longWait)
	defer long.Stop()
	stop := func() {}
	defer func() { stop() }()
	for ended := c.input.Done(); ; {
		select {
		case <-done:
			return true
		case <-timeout:
			return false
		case <-c.ctx.Done():
			return false
		case <-ended:
			ended = nil
			if c.last.blocked() || c.polling && c.last.owes() {
				c.last.closeWrite()
			}
		case <-long.C:
			if !c.watching {
				stop = c.watchClient()
			}
			c.dropSilentRedis()
		}
	}
}

// watchClient notices the end of the client's input until stop is called. A client that has only
// closed its sending side still gets its replies. The arguments of the current request stay valid.
func (c *connection) watchClient() (stop func()) {
	c.watching = true
	var stopped atomic.Bool
	done := make(chan struct{})
	go func() {
		defer close(done)
		var err error
		for err == nil || c.woken(err) && !stopped.Load() {
			err = c.requests.Extend()
		}
		if errors.Is(err, io.EOF) {
			c.endInput()
		} else if !errors.Is(err, wire.ErrAhead) && !stopped.Load() {
			c.cancel()
		}
	}()
	return func() {
		stopped.Store(true)
		c.wake()
		<-done
		_ = c.client.SetReadDeadline(time.Time{})
		c.watching = false
	}
}

// answer replies to a request without asking a service.
func (c *connection) answer(reply []byte) error {
	if err := c.drain(); err != nil || c.muted {
		return err
	}
	return c.output.Push(func(to []byte) []byte { return append(to, reply...) })
}

func (c *connection) refuse(text string) error { return c.answer(wire.AppendError(nil, text)) }
