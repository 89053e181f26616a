package client_test

import (
	"context"
	"net"
	"sync"
	"time"
)

// pipeListener accepts connections in memory, which a synctest bubble can wait for.
type pipeListener struct {
	waiting chan net.Conn
	closed  chan struct{}
	once    sync.Once
}

func newPipeListener() *pipeListener {
	return &pipeListener{waiting: make(chan net.Conn), closed: make(chan struct{})}
}

func (l *pipeListener) dial(ctx context.Context) (net.Conn, error) {
	ours, theirs := net.Pipe()
	select {
	case l.waiting <- socketEnd{theirs}:
		return ours, nil
	case <-l.closed:
		return nil, net.ErrClosed
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case accepted := <-l.waiting:
		return accepted, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *pipeListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

func (l *pipeListener) Addr() net.Addr { return &net.UnixAddr{Name: "pipe", Net: "pipe"} }

// socketEnd accepts a deadline after its peer has closed, as a socket does. Otherwise the node
// would not read to the end of the input, and would never find that a client has died.
type socketEnd struct{ net.Conn }

func (c socketEnd) SetReadDeadline(deadline time.Time) error {
	_ = c.Conn.SetReadDeadline(deadline) // it fails only if a read would not block
	return nil
}
