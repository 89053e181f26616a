package workload

import (
	"crypto/tls"
	"errors"
	"net"
	"time"

	"github.com/coordd/coordd/transport/resp/wire"
)

// Redis is how an actor opens a connection of its own, as a Redis client that blocks must.
type Redis struct {
	Addresses      []string
	TLS            *tls.Config // nil for plain TCP
	User, Password string
}

// connection is a Redis connection that never retries. A goroutine reads its replies.
type connection struct {
	conn    net.Conn
	address string
	replies chan wire.Value // closed when the connection ends
}

var errClosed = errors.New("the connection was closed")

// dial connects and logs in. It returns nil if the node does not answer within timeout.
func (r Redis) dial(address string, timeout time.Duration) *connection {
	conn, err := net.DialTimeout("tcp", address, timeout)
	if err != nil {
		return nil
	}
	if r.TLS != nil {
		config := r.TLS.Clone()
		if config.ServerName == "" {
			config.ServerName, _, _ = net.SplitHostPort(address)
		}
		conn = tls.Client(conn, config)
	}
	c := &connection{conn: conn, address: address, replies: make(chan wire.Value)}
	go c.read()
	hello := []string{"HELLO", "2"}
	if r.Password != "" {
		user := r.User
		if user == "" {
			user = "default"
		}
		hello = append(hello, "AUTH", user, r.Password)
	}
	c.send(timeout, hello...)
	select {
	case reply := <-c.replies:
		if reply.Type == wire.Array {
			return c
		}
	case <-time.After(timeout):
	}
	c.close()
	return nil
}

func (c *connection) read() {
	defer close(c.replies)
	replies := wire.NewReplies(c.conn, wire.ReplyLimits{})
	for {
		reply, err := replies.Read()
		if err != nil {
			return
		}
		c.replies <- reply
	}
}

// send closes the connection if it cannot write, which ends replies.
func (c *connection) send(timeout time.Duration, arguments ...string) {
	_ = c.conn.SetWriteDeadline(time.Now().Add(timeout)) // if this fails, so does Write
	if _, err := c.conn.Write(wire.AppendRequest(nil, arguments...)); err != nil {
		_ = c.conn.Close()
	}
}

func (c *connection) close() {
	_ = c.conn.Close()
	for open := true; open; {
		_, open = <-c.replies
	}
}
