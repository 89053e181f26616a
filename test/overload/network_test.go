package overload

import (
	"context"
	"net"
	"sync"
	"sync/atomic"

	"github.com/coordd/coordd/transport/peer/memnet"
)

// clientNetwork lets a node read all that a client has written, as TCP does. A read of memnet
// returns only one write, so each request would be a batch of its own and no entry would fill up.
type clientNetwork struct {
	*memnet.Network
	unread sync.Map // the client's address to its bytes, as *atomic.Int64
}

func (n *clientNetwork) unreadBytes(client net.Addr) *atomic.Int64 {
	count, _ := n.unread.LoadOrStore(client.String(), new(atomic.Int64))
	return count.(*atomic.Int64)
}

func (n *clientNetwork) dial(ctx context.Context, address string) (net.Conn, error) {
	conn, err := n.Host("clients").Dial(ctx, address)
	if err != nil {
		return nil, err
	}
	return clientConn{conn, n.unreadBytes(conn.LocalAddr())}, nil
}

type clientConn struct {
	net.Conn
	unread *atomic.Int64
}

func (c clientConn) Write(data []byte) (int, error) {
	n, err := c.Conn.Write(data)
	c.unread.Add(int64(n))
	return n, err
}

type nodeListener struct {
	net.Listener
	network *clientNetwork
}

func (l nodeListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return nodeConn{conn, l.network.unreadBytes(conn.RemoteAddr())}, nil
}

type nodeConn struct {
	net.Conn
	unread *atomic.Int64
}

func (c nodeConn) Read(buffer []byte) (total int, err error) {
	for {
		n, err := c.Conn.Read(buffer[total:])
		if total += n; total == 0 {
			return 0, err
		}
		if c.unread.Add(-int64(n)) <= 0 || total == len(buffer) || err != nil {
			return total, nil // the next read repeats the error
		}
	}
}
