package dial

import (
	"context"
	"iter"
	"net"
	"slices"
	"syscall"
	"testing"
	"time"
)

// listenOnLoopback returns the address of a listener that never accepts. With a full backlog, it
// drops further connections as a dead machine does.
func listenOnLoopback(t *testing.T, full bool) string {
	t.Helper()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	address := listener.Addr().String()
	if !full {
		return address
	}
	socket, err := listener.(syscall.Conn).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	_ = socket.Control(func(fd uintptr) { err = syscall.Listen(int(fd), 0) })
	if err != nil {
		t.Fatal(err)
	}
	// Without SYN cookies, the backlog may be full already.
	filler, err := (&net.Dialer{Timeout: 2 * time.Second}).DialContext(t.Context(), "tcp", address)
	if err == nil {
		t.Cleanup(func() { _ = filler.Close() })
	}
	return address
}

func TestOnlyASilentAddressStartsTheNextAttempt(t *testing.T) {
	t.Parallel()
	const delay = time.Second // enough to begin a connection on a busy machine
	for _, silent := range []bool{false, true} {
		addresses := []string{listenOnLoopback(t, silent), listenOnLoopback(t, false)}
		round := func(context.Context) iter.Seq2[Target, error] {
			return func(yield func(Target, error) bool) {
				_ = slices.ContainsFunc(addresses, func(address string) bool {
					return !yield(Target{Name: address, Endpoint: address}, nil)
				})
			}
		}
		open := func(ctx context.Context, to Target) (net.Conn, error) {
			conn, err := to.Dial(ctx, nil)
			if to.Name == addresses[0] {
				time.Sleep(2 * delay) // the goroutine waits for the CPU
			}
			return conn, err
		}
		want := addresses[0]
		if silent {
			want = addresses[1]
		}
		for first := range staggered(t.Context(), round, time.Minute, delay, open) {
			if first.Err != nil {
				t.Fatal(first.Err)
			}
			_ = first.Conn.Close()
			if first.Name != want {
				t.Errorf("silent=%t: connected to %s of %v", silent, first.Name, addresses)
			}
			break
		}
	}
}
