//go:build !race

package socket

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"unsafe"
)

// mostBytes is how much one system call moves. Its goroutine cannot be preempted meanwhile.
const mostBytes = 256 << 10

// Direct returns a connection that behaves as conn does, with the same errors and deadlines, and
// that has all methods of a *net.TCPConn. Any other kind of connection is returned as it is.
func Direct(conn net.Conn) net.Conn {
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return conn
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return conn
	}
	c := &direct{TCPConn: tcp, raw: raw}
	c.in.try, c.out.try = c.in.read, c.out.write
	return c
}

type direct struct {
	*net.TCPConn
	raw     syscall.RawConn
	in, out transfer
}

// transfer is the read or the write under way. A closure for each would cost an allocation.
type transfer struct {
	mu     sync.Mutex
	try    func(socket uintptr) (done bool)
	buffer []byte
	moved  int
	errno  syscall.Errno
}

// Read implements net.Conn.
func (c *direct) Read(buffer []byte) (int, error) {
	if len(buffer) == 0 {
		return c.TCPConn.Read(buffer)
	}
	t := &c.in
	t.mu.Lock()
	defer t.mu.Unlock()
	t.buffer, t.moved, t.errno = buffer, 0, 0
	err := c.failure("read", t, c.raw.Read(t.try))
	if t.buffer = nil; err == nil && t.moved == 0 {
		return 0, io.EOF
	}
	return t.moved, err
}

// Write implements net.Conn.
func (c *direct) Write(buffer []byte) (int, error) {
	t := &c.out
	t.mu.Lock()
	defer t.mu.Unlock()
	t.buffer, t.moved, t.errno = buffer, 0, 0
	err := c.failure("write", t, c.raw.Write(t.try))
	t.buffer = nil
	return t.moved, err
}

// failure is the error that package net would return.
func (c *direct) failure(op string, t *transfer, err error) error {
	if err == nil && t.errno == 0 {
		return nil
	}
	if err == nil {
		err = os.NewSyscallError(op, t.errno)
	} else if raw, ok := errors.AsType[*net.OpError](err); ok {
		err = raw.Err
	}
	return &net.OpError{Op: op, Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: err}
}

func (t *transfer) read(socket uintptr) (done bool) {
	return t.call(syscall.SYS_READ, socket)
}

func (t *transfer) write(socket uintptr) (done bool) {
	for t.moved < len(t.buffer) && t.errno == 0 {
		if !t.call(syscall.SYS_WRITE, socket) {
			return false
		}
	}
	return true
}

// call moves bytes once. It reports false when the socket is not ready.
func (t *transfer) call(trap, socket uintptr) (ready bool) {
	rest := t.buffer[t.moved:]
	for {
		moved, _, errno := syscall.RawSyscall(trap, socket,
			uintptr(unsafe.Pointer(&rest[0])), uintptr(min(len(rest), mostBytes)))
		switch errno {
		case 0:
			t.moved += int(moved)
			return true
		case syscall.EAGAIN:
			return false
		case syscall.EINTR:
		default:
			t.errno = errno
			return true
		}
	}
}
