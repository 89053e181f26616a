package proxy

import (
	"context"
	"errors"
	"io"
	"math"
	"net"
	"sync"
	"sync/atomic"
	"time"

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
	// closingWait is how long a connection that ends waits for outstanding replies.
	closingWait = 2 * time.Second
	// flushTimeout is how long its client then has to read them.
	flushTimeout = 10 * time.Second
	// longWait is the time after which a waiting connection checks whether its client has gone.
	longWait = 100 * time.Millisecond
)

// connection serves one client. Unless noted, its fields belong to the goroutine that runs serve.
type connection struct {
	proxy    *Proxy
	client   net.Conn
	requests *wire.Requests
	// output never blocks. A client that writes a long pipeline before it reads would otherwise
	// deadlock with the wait for earlier replies, and a slow client would delay a switch.
	output *wire.Output

	lasting  context.Context // of the proxy
	ctx      context.Context // ends when the connection must close
	cancel   context.CancelFunc
	stopping atomic.Bool
	watching bool // see watchClient
	helpers  sync.WaitGroup

	redis, coordd *upstream // nil until needed
	coorddState   *coorddState
	// last is the only upstream that may owe replies, which keeps them in order.
	last *upstream
	// blocking is set while a request that can wait for ever may be outstanding.
	blocking bool

	clientState
	tx            *transaction // nil outside MULTI
	watch         watchState
	subscriptions subscriptions
}

func newConnection(ctx context.Context, p *Proxy, client net.Conn) *connection {
	c := &connection{proxy: p, client: client, lasting: ctx}
	c.ctx, c.cancel = context.WithCancel(ctx)
	c.requests = wire.NewRequests(client, wire.RequestLimits{
		Arguments: math.MaxInt32, RequestBytes: maxRequestBytes,
	})
	c.output = wire.NewOutput(client, maxOutputBytes)
	c.setProtocol(wire.RESP2)
	return c
}

func (c *connection) serve() {
	context.AfterFunc(c.ctx, c.stopReading)
	err := c.readRequests()
	if protocol, is := errors.AsType[*wire.ProtocolError](err); is {
		_ = c.refuse("ERR " + protocol.Error()) // the connection closes anyway
	}
	if c.last != nil && !c.blocking && c.last.flush() == nil {
		select {
		case <-c.last.drained():
		case <-c.ctx.Done():
		case <-time.After(closingWait):
		}
	}
	c.cancel()
	c.helpers.Wait()
	_ = c.client.SetWriteDeadline(time.Now().Add(flushTimeout))
	_ = c.output.Flush() // nothing more can be told to a client that fails here
	c.client.Close()
}

// stopReading makes serve finish the outstanding requests and return. Any goroutine may call it.
func (c *connection) stopReading() {
	c.stopping.Store(true)
	_ = c.client.SetReadDeadline(time.Unix(1, 0))
}

func (c *connection) readRequests() error {
	for {
		argv, err := c.requests.Next()
		switch {
		case err == nil:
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
	if err := c.last.flush(); err != nil {
		return err
	}
	if c.stopping.Load() {
		return io.EOF
	}
	if err := c.requests.Fill(); err != nil || c.redis != nil {
		return err
	}
	conn, err := c.proxy.Redis.Open(c.ctx)
	if err != nil {
		return err
	}
	c.redis = c.newUpstream(conn, nil)
	return c.identify()
}

// drain waits until all earlier requests are answered.
func (c *connection) drain() error {
	if c.last != nil {
		if err := c.last.flush(); err != nil {
			return err
		}
		c.await(c.last.drained(), nil)
	}
	c.blocking = false
	return c.ctx.Err()
}

// await waits for done, the timeout or the end of the connection. It reports whether done came.
func (c *connection) await(done <-chan struct{}, timeout <-chan time.Time) bool {
	select {
	case <-done:
		return true
	default:
	}
	long := time.NewTimer(longWait)
	defer long.Stop()
	stop := func() {}
	defer func() { stop() }()
	for {
		select {
		case <-done:
			return true
		case <-timeout:
			return false
		case <-c.ctx.Done():
			return false
		case <-long.C:
			stop = c.watchClient()
		}
	}
}

// watchClient ends the connection if the client disconnects before stop is called. The arguments
// of the current request stay valid.
func (c *connection) watchClient() (stop func()) {
	if c.watching {
		return func() {}
	}
	c.watching = true
	var stopped atomic.Bool
	done := make(chan struct{})
	go func() {
		defer close(done)
		var err error
		for err == nil {
			err = c.requests.Extend()
		}
		if !errors.Is(err, wire.ErrAhead) && !stopped.Load() {
			c.cancel()
		}
	}()
	return func() {
		stopped.Store(true)
		_ = c.client.SetReadDeadline(time.Unix(1, 0))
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
