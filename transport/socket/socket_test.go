package socket_test

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/transport/socket"
)

// pair connects two sockets on loopback.
func pair(t *testing.T) (near, far *net.TCPConn) {
	t.Helper()
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = listener.Close() }()
	address, _ := listener.Addr().(*net.TCPAddr)
	if near, err = net.DialTCP("tcp", nil, address); err != nil {
		t.Fatal(err)
	}
	if far, err = listener.AcceptTCP(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = near.Close(), far.Close() })
	return near, far
}

func TestMoreBytesThanASocketHoldsArriveWhole(t *testing.T) {
	near, far := pair(t)
	sent := make([]byte, 32<<20)
	_, _ = rand.Read(sent) // it never fails
	written := make(chan error, 1)
	go func() {
		count, err := socket.Direct(near).Write(sent)
		if count != len(sent) {
			err = errors.Join(err, io.ErrShortWrite)
		}
		written <- errors.Join(err, near.CloseWrite())
	}()
	got, err := io.ReadAll(socket.Direct(far))
	if err = errors.Join(err, <-written); err != nil || !bytes.Equal(got, sent) {
		t.Fatalf("%d of %d bytes came: %v", len(got), len(sent), err)
	}
}

func read(conn net.Conn) (int, error) { return conn.Read(make([]byte, 8)) }

// Callers tell a deadline, a reset and a closed connection apart by these errors.
func TestErrorsAreThoseOfPackageNet(t *testing.T) {
	soon := func() time.Time { return time.Now().Add(20 * time.Millisecond) }
	for name, play := range map[string]func(conn net.Conn, far *net.TCPConn) (int, error){
		"end": func(conn net.Conn, far *net.TCPConn) (int, error) {
			_ = far.Close()
			return read(conn)
		},
		"reset": func(conn net.Conn, far *net.TCPConn) (int, error) {
			_, _ = far.SetLinger(0), far.Close()
			return read(conn)
		},
		"write after a reset": func(conn net.Conn, far *net.TCPConn) (int, error) {
			_, _ = far.SetLinger(0), far.Close()
			_, _ = read(conn)
			return conn.Write([]byte("x"))
		},
		"read deadline": func(conn net.Conn, _ *net.TCPConn) (int, error) {
			_ = conn.SetReadDeadline(soon())
			return read(conn)
		},
		"write deadline": func(conn net.Conn, _ *net.TCPConn) (int, error) {
			_ = conn.SetWriteDeadline(soon())
			count, err := conn.Write(make([]byte, 64<<20))
			return count / (64 << 20), err
		},
		"closed while reading": func(conn net.Conn, _ *net.TCPConn) (int, error) {
			time.AfterFunc(time.Until(soon()), func() { _ = conn.Close() })
			return read(conn)
		},
		"no bytes to read":  func(conn net.Conn, _ *net.TCPConn) (int, error) { return conn.Read(nil) },
		"no bytes to write": func(conn net.Conn, _ *net.TCPConn) (int, error) { return conn.Write(nil) },
	} {
		outcome := func(wrap func(net.Conn) net.Conn) string {
			near, far := pair(t)
			count, err := play(wrap(near), far)
			text := fmt.Sprint(count)
			for ; err != nil; err = errors.Unwrap(err) {
				text += fmt.Sprintf(", %T %v", err, err)
			}
			ends := near.LocalAddr().String() + "->" + near.RemoteAddr().String()
			return strings.ReplaceAll(text, ends, "near->far")
		}
		want := outcome(func(conn net.Conn) net.Conn { return conn })
		if got := outcome(socket.Direct); got != want {
			t.Errorf("%s: %s, where package net has %s", name, got, want)
		}
	}
}
