// Package respclient is a small Redis client for tests. It never retries or reconnects, and it
// returns error replies as values. Any error that it returns leaves the connection unusable.
package respclient

import (
	"net"
	"strings"
	"time"

	"github.com/coordd/coordd/transport/resp/wire"
)

// Conn is a connection. It is not safe for concurrent use, except for Close.
type Conn struct {
	net.Conn
	// Replies reads from the connection without setting a deadline.
	Replies *wire.Replies
	timeout time.Duration
}

// New wraps a socket. The timeout applies to each write, and to each reply.
func New(socket net.Conn, timeout time.Duration) *Conn {
	return &Conn{socket, wire.NewReplies(socket, wire.ReplyLimits{BulkBytes: 64 << 20}), timeout}
}

// Dial connects over TCP. The timeout applies to that, and then as in [New].
func Dial(address string, timeout time.Duration) (*Conn, error) {
	socket, err := net.DialTimeout("tcp", address, timeout)
	if err != nil {
		return nil, err
	}
	return New(socket, timeout), nil
}

// Once sends one command on a connection of its own.
func Once(address string, timeout time.Duration, command ...string) (wire.Value, error) {
	c, err := Dial(address, timeout)
	if err != nil {
		return wire.Value{}, err
	}
	defer func() { _ = c.Close() }()
	return c.Do(command...)
}

// Do sends one command and returns its reply.
func (c *Conn) Do(command ...string) (wire.Value, error) {
	if err := c.send(wire.AppendRequest(nil, command...)); err != nil {
		return wire.Value{}, err
	}
	return c.Receive()
}

// Pipeline sends commands in one write and returns their replies.
func (c *Conn) Pipeline(commands ...[]string) (replies []wire.Value, err error) {
	var request []byte
	for _, command := range commands {
		request = wire.AppendRequest(request, command...)
	}
	if err := c.send(request); err != nil {
		return nil, err
	}
	replies = make([]wire.Value, len(commands))
	for i := range replies {
		if replies[i], err = c.Receive(); err != nil {
			return nil, err
		}
	}
	return replies, nil
}

// DoLines splits each line at white space, pipelines the commands, and returns the last reply.
func (c *Conn) DoLines(lines ...string) (wire.Value, error) {
	commands := make([][]string, len(lines))
	for i, line := range lines {
		commands[i] = strings.Fields(line)
	}
	replies, err := c.Pipeline(commands...)
	if len(replies) == 0 {
		return wire.Value{}, err
	}
	return replies[len(replies)-1], nil
}

// SendInline writes inline commands, which the server splits and unquotes. It reads no replies.
func (c *Conn) SendInline(lines ...string) error {
	return c.send([]byte(strings.Join(lines, "\r\n") + "\r\n"))
}

// Receive returns the next reply or push message.
func (c *Conn) Receive() (wire.Value, error) {
	if err := c.SetDeadline(time.Now().Add(c.timeout)); err != nil {
		return wire.Value{}, err
	}
	return c.Replies.Read()
}

func (c *Conn) send(request []byte) error {
	if err := c.SetDeadline(time.Now().Add(c.timeout)); err != nil {
		return err
	}
	_, err := c.Write(request)
	return err
}
