package endpoint

import (
	"context"
	"fmt"
	"net"
	"time"

	"github.com/coordd/coordd/transport/resp/wire"
)

// Conn is a connection to one door. It is used by one goroutine, and is of no further use after any error.
type Conn struct {
	net.Conn
	// Replies reads from the connection, for a caller that waits for pushes.
	Replies *wire.Replies

	endpoint string
	request  []byte
	chooser  *chooser // set by DialAny, until the first request

	// OnPush, when set, is told what the server sent without being asked. It is called while Do waits.
	OnPush func(wire.Value)
}

// NewConn wraps a connection to an endpoint. It sends no greeting.
func NewConn(endpoint string, raw net.Conn, limits wire.ReplyLimits) *Conn {
	return &Conn{Conn: raw, Replies: wire.NewReplies(raw, limits), endpoint: endpoint}
}

// Endpoint is the address that was dialled.
func (c *Conn) Endpoint() string { return c.endpoint }

// BrokenError is a connection that ended before the answer. The command may or may not have taken effect, unless Unsent.
type BrokenError struct {
	Endpoint string
	Unsent   bool
	Err      error
}

// Error implements error.
func (e *BrokenError) Error() string {
	if e.Unsent {
		return fmt.Sprintf("the connection to %s broke before the command was sent: %v", e.Endpoint, e.Err)
	}
	return fmt.Sprintf("the connection to %s ended before the answer (%v): the command may or may not have taken effect", e.Endpoint, e.Err)
}

// Unwrap gives the reason.
func (e *BrokenError) Unwrap() error { return e.Err }

// Do sends one command and waits for its reply, for as long as ctx lasts. An error reply is a value, not an error; the error is a *BrokenError.
func (c *Conn) Do(ctx context.Context, arguments ...string) (wire.Value, error) {
	replies, err := c.Pipeline(ctx, arguments)
	if err != nil {
		return wire.Value{}, err
	}
	return replies[0], nil
}

// Pipeline is Do for commands that are sent together.
func (c *Conn) Pipeline(ctx context.Context, commands ...[]string) ([]wire.Value, error) {
	chooser := c.chooser
	c.chooser = nil
	replies, err := c.exchange(ctx, commands)
	for chooser != nil && mayRepeat(commands, replies, err) {
		next := chooser.next(ctx)
		if next == nil {
			break
		}
		_ = c.Close()
		c.Conn, c.Replies, c.endpoint = next.Conn, next.Replies, next.endpoint
		replies, err = c.exchange(ctx, commands)
	}
	return replies, err
}

func (c *Conn) exchange(ctx context.Context, commands [][]string) ([]wire.Value, error) {
	// A deadline in the past interrupts the reads and writes that are under way.
	raw := c.Conn
	defer context.AfterFunc(ctx, func() { _ = raw.SetDeadline(time.Unix(1, 0)) })()
	c.request = c.request[:0]
	for _, arguments := range commands {
		c.request = wire.AppendRequest(c.request, arguments...)
	}
	if n, err := c.Write(c.request); err != nil {
		return nil, &BrokenError{c.endpoint, n == 0, reasonFor(ctx, err)}
	}
	replies := make([]wire.Value, 0, len(commands))
	for len(replies) < len(commands) {
		switch reply, err := c.Replies.Read(); {
		case err != nil:
			return nil, &BrokenError{c.endpoint, false, reasonFor(ctx, err)}
		case reply.Type != wire.Push:
			replies = append(replies, reply)
		case c.OnPush != nil:
			c.OnPush(reply)
		}
	}
	return replies, nil
}

// reasonFor prefers the end of the context to the deadline error that it caused.
func reasonFor(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}
