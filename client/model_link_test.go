package client_test

import (
	"context"
	"io"
	"net"
	"sync/atomic"
	"time"
)

// modelLink is the network between the subject of TestSessionModel and the node.
type modelLink struct {
	dial func(context.Context, string) (net.Conn, error)

	late  faultPeriod // replies arrive at its end
	lossy faultPeriod // a reply breaks its connection instead of arriving
	cut   faultPeriod // nothing arrives, and the connections that were used break at its end
}

// faultPeriod is the time for which a fault is active.
type faultPeriod struct{ endUnixNano atomic.Int64 }

func (p *faultPeriod) extend(length time.Duration) {
	p.endUnixNano.Store(max(p.endUnixNano.Load(), time.Now().Add(length).UnixNano()))
}

func (p *faultPeriod) remaining() time.Duration {
	return time.Until(time.Unix(0, p.endUnixNano.Load()))
}

// await waits for the end of the fault or of ctx, and reports whether the fault was active.
func (p *faultPeriod) await(ctx context.Context) bool {
	if p.remaining() <= 0 {
		return false
	}
	select {
	case <-time.After(p.remaining()):
	case <-ctx.Done():
	}
	return true
}

func (l *modelLink) Dial(ctx context.Context, endpoint string) (net.Conn, error) {
	l.cut.await(ctx)
	conn, err := l.dial(ctx, endpoint)
	if err != nil {
		return nil, err
	}
	open, cancel := context.WithCancel(context.Background())
	return &modelConn{Conn: conn, link: l, open: open, cancel: cancel}, nil
}

type modelConn struct {
	net.Conn
	link   *modelLink
	open   context.Context
	cancel context.CancelFunc
}

func (c *modelConn) Write(request []byte) (int, error) {
	if c.link.cut.await(c.open) {
		return 0, io.ErrClosedPipe
	}
	return c.Conn.Write(request)
}

func (c *modelConn) Read(reply []byte) (int, error) {
	n, err := c.Conn.Read(reply)
	c.link.late.await(c.open)
	if c.link.cut.await(c.open) || c.link.lossy.remaining() > 0 {
		return 0, io.ErrUnexpectedEOF
	}
	return n, err
}

func (c *modelConn) Close() error {
	c.cancel()
	return c.Conn.Close()
}
