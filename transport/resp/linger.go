package resp

import (
	"crypto/tls"
	"errors"
	"net"
	"os"
	"time"

	"github.com/coordd/coordd/internal/pause"
	"github.com/coordd/coordd/transport/internal/handshake"
)

// lingerTime is how long a client has to read its last replies and disconnect.
const lingerTime = 500 * time.Millisecond

// closeOrLinger ends the connection after its last reply. One that drains or leaves a request
// unanswered lingers in the background, because its client may still be sending.
func (c *connection) closeOrLinger() {
	if (!c.draining() && !c.unanswered) || !canHalfClose(c.net) {
		_ = c.net.Close()
		return
	}
	c.lingers.Store(true)
	if c.sink.blockedFor() > 0 {
		c.sink.abort() // Drain waits for this push, and with TLS a half-close does not interrupt it
	}
	c.lingering.Go(func() {
		linger(c.net)
		_ = c.net.Close()
	})
}

// linger sends the end of the stream, and discards input until the client disconnects or lingerTime
// has passed. The caller then closes conn.
//
// Input for a closed socket resets the connection. A client whose write fails that way drops the
// replies that it has not read yet, and may send their commands again.
func linger(conn net.Conn) {
	socket := socketOf(conn)
	// A deadline would not do: crypto/tls sets its own for the closing alert, and wake moves it.
	defer time.AfterFunc(lingerTime, func() { _ = socket.Close() }).Stop()
	if closeWrite(conn) != nil {
		return
	}
	if belowTLS(conn) != conn {
		_ = closeWrite(socket) // some TLS clients act only on the end of the TCP stream
	}
	discarded := make([]byte, 4<<10)
	for {
		_, err := socket.Read(discarded)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			err = socket.SetReadDeadline(time.Time{})
		}
		if err != nil {
			return
		}
	}
}

// socketOf returns the connection that the listener has accepted.
func socketOf(conn net.Conn) net.Conn { return pause.Unwrap(belowTLS(conn)) }

// belowTLS returns the connection below TLS, or conn itself.
func belowTLS(conn net.Conn) net.Conn {
	if secured, ok := conn.(*tls.Conn); ok {
		return handshake.Raw(secured)
	}
	return conn
}

func closeWrite(conn net.Conn) error {
	if half, ok := conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return errors.ErrUnsupported
}
