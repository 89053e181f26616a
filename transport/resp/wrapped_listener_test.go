//go:build linux || darwin || freebsd

package resp

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"testing"
	"time"
)

// wrappingListener is a program's own listener, which wraps its sockets.
type wrappingListener struct {
	net.Listener
	read func(socket net.Conn, buffer []byte) (int, error)
}

type wrappedConn struct {
	net.Conn
	read func(socket net.Conn, buffer []byte) (int, error)
}

func (l *wrappingListener) Accept() (net.Conn, error) {
	socket, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return wrappedConn{socket, l.read}, nil
}

func (c wrappedConn) Read(buffer []byte) (int, error) { return c.read(c.Conn, buffer) }

func readWithIdleTimeout(socket net.Conn, buffer []byte) (int, error) {
	if err := socket.SetReadDeadline(time.Now().Add(time.Hour)); err != nil {
		return 0, err
	}
	return socket.Read(buffer)
}

// After such an error, crypto/tls refuses all further reads.
func readWithOwnErrors(socket net.Conn, buffer []byte) (int, error) {
	n, err := socket.Read(buffer)
	if err != nil && err != io.EOF {
		err = fmt.Errorf("reading from %s: %w", socket.RemoteAddr(), err)
	}
	return n, err
}

func TestTLSOverWrappedSocketsGetsReplies(t *testing.T) {
	t.Parallel()
	for name, read := range map[string]func(net.Conn, []byte) (int, error){
		"unchanged":    net.Conn.Read,
		"idle timeout": readWithIdleTimeout,
		"own errors":   readWithOwnErrors,
	} {
		for _, ownTLS := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ",own TLS=", ownTLS), func(t *testing.T) {
				listener, err := net.Listen("tcp", "127.0.0.1:0")
				if err != nil {
					t.Fatal(err)
				}
				listener = &wrappingListener{listener, read}
				serverTLS := &tls.Config{Certificates: []tls.Certificate{selfSigned(t)}}
				if ownTLS {
					listener, serverTLS = tls.NewListener(listener, serverTLS), nil
				}
				node := newRecordingNode()
				close(node.proceed)
				d := openInProcess(t, node.Node, func(config *setup) {
					config.Node, config.TLS = node, serverTLS
				})
				go func() { _ = d.server.Serve(listener) }()
				c := dialRecords(t, listener, tls.VersionTLS13)
				for range 3 {
					c.sendRecords(c.increments(6))
					c.wantIncrements(6)
				}
				if got := len(node.recorded()); !ownTLS && got != 3 {
					t.Errorf("3 writes ran in %d batches", got)
				}
			})
		}
	}
}
