//go:build linux || darwin || freebsd

package pause

import (
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coordd/coordd/internal/testkit"
)

// fixture has real sockets, and a clock that only the test moves.
type fixture struct {
	*Monitor
	t               *testing.T
	clock           atomic.Int64
	inner, listener net.Listener
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{t: t}
	f.Monitor = NewMonitor(func() time.Duration { return time.Duration(f.clock.Load()) })
	// The kernel's times do not follow that clock.
	f.packetAge = func(net.Conn) (time.Duration, bool) { return 0, false }
	inner, err := net.Listen("tcp", "127.0.0.1:0")
	f.check(err)
	t.Cleanup(func() { _ = inner.Close() })
	f.inner, f.listener = inner, f.Listen(inner)
	return f
}

func (f *fixture) check(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// skipTime moves the clock in one step, and returns its previous reading.
func (f *fixture) skipTime(d time.Duration) time.Duration {
	before := f.Now()
	f.clock.Add(int64(d))
	return before
}

// runFor moves the clock in steps that are no pauses.
func (f *fixture) runFor(d time.Duration) {
	for range d / Interval {
		f.skipTime(Interval)
	}
}

func (f *fixture) await(condition func() bool) {
	f.t.Helper()
	testkit.Eventually(f.t, time.Minute, "the condition", condition)
}

func (f *fixture) dial() net.Conn {
	client, err := net.Dial("tcp", f.inner.Addr().String())
	f.check(err)
	f.t.Cleanup(func() { _ = client.Close() })
	return client
}

func (f *fixture) accept() (net.Conn, *Reader) {
	server, err := f.listener.Accept()
	f.check(err)
	f.t.Cleanup(func() { _ = server.Close() })
	return server, f.NewReader(server, server)
}

func (f *fixture) write(to net.Conn, size int) {
	_, err := io.WriteString(to, strings.Repeat("x", size))
	f.check(err)
}

func (f *fixture) wantArrival(r *Reader, size int, want time.Duration) {
	f.t.Helper()
	_, err := io.ReadFull(r, make([]byte, size))
	f.check(err)
	if got := r.LastArrival(0); got != want {
		f.t.Errorf("the input dates from %s, want %s", got, want)
	}
}

func TestOnlyGapAboveThresholdIsPause(t *testing.T) {
	f := newFixture(t)
	f.skipTime(Threshold)
	if now := f.Now(); f.ResumedAt() == now {
		t.Error("a gap of the threshold is a pause")
	}
	f.skipTime(Threshold + 1)
	if now := f.Now(); f.ResumedAt() != now {
		t.Error("a longer gap is not a pause")
	}
}

func TestOnlyBacklogDatesFromPause(t *testing.T) {
	for _, size := range []int{2, 20_000} {
		f := newFixture(t)
		client := f.dial()
		server, reader := f.accept()
		start := f.skipTime(time.Minute)
		f.write(client, size)
		f.await(func() bool { return countUnread(Unwrap(server)) == size })
		f.skipTime(time.Minute) // a second pause must not make the input younger
		f.write(server, 1)
		f.write(client, 5) // the response to that reply
		f.wantArrival(reader, 1, start)
		f.skipTime(Threshold)
		_, err := io.ReadFull(reader, make([]byte, size-1+5))
		f.check(err)
		old, recent := reader.LastArrival(5), reader.LastArrival(4)
		if old != start || recent != f.Now() {
			t.Errorf("the backlog dates from %s, and the byte after it from %s", old, recent)
		}
	}
}

func TestHasMoreInputUntilAllIsRead(t *testing.T) {
	f := newFixture(t)
	client := f.dial()
	server, reader := f.accept()
	f.write(client, 10)
	f.await(func() bool { return HasMoreInput(server) })
	for _, step := range []struct {
		size int
		more bool
	}{{9, true}, {1, false}} {
		f.wantArrival(reader, step.size, f.Now())
		if got := HasMoreInput(server); got != step.more {
			t.Errorf("after a read of %d bytes, HasMoreInput is %t", step.size, got)
		}
	}
}

func TestIdleConnectionIsNotAffectedByPause(t *testing.T) {
	f := newFixture(t)
	go f.Run(t.Context(), nil)
	client := f.dial()
	server, reader := f.accept()
	result := make(chan error)
	pauseDuringRead := func() {
		go func() {
			_, err := reader.Read(make([]byte, 1))
			result <- err
		}()
		isReading := func() bool {
			f.Now()
			c := asConn(server)
			c.mu.Lock()
			defer c.mu.Unlock()
			return c.reading && c.handled.next.Load() == nil
		}
		f.await(isReading)
		f.skipTime(time.Minute)
		f.await(isReading)
	}
	pauseDuringRead()
	f.write(client, 1)
	f.check(<-result)
	if got := reader.LastArrival(0); got != f.Now() {
		t.Errorf("input from after the pause dates from %s", got)
	}
	f.check(server.SetReadDeadline(time.Now().Add(time.Hour)))
	pauseDuringRead()
	f.check(server.SetDeadline(time.Unix(1, 0)))
	if err := <-result; !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("the read ended with %v, want a timeout", err)
	}
	f.check(server.Close())
	if len(f.listConns()) != 0 {
		t.Error("the monitor keeps a closed connection")
	}
}

// inputListener returns a connection only when it has input.
type inputListener struct {
	*net.TCPListener
	f *fixture
}

func (l inputListener) Accept() (net.Conn, error) {
	socket, err := l.TCPListener.Accept()
	l.f.await(func() bool { return err != nil || countUnread(socket) > 0 })
	return socket, err
}

func TestOnlyWaitingConnectionsDateFromPause(t *testing.T) {
	f := newFixture(t)
	f.listener = f.Listen(inputListener{f.inner.(*net.TCPListener), f})
	wantNext := func(arrival time.Duration) {
		t.Helper()
		_, reader := f.accept()
		f.wantArrival(reader, 1, arrival)
	}
	f.skipTime(time.Minute)
	f.runFor(acceptTime)
	f.write(f.dial(), 1)
	wantNext(f.Now())

	start := f.skipTime(time.Minute)
	f.write(f.dial(), 1)
	wantNext(start)
	f.write(f.dial(), 1)
	wantNext(f.Now())

	start = f.skipTime(time.Minute)
	for range 3 {
		f.write(f.dial(), 1)
	}
	for range 3 {
		wantNext(start)
		f.runFor(acceptTime)
	}
}

func TestResponseToReplyDuringReadIsNew(t *testing.T) {
	f := newFixture(t)
	client := f.dial()
	server, reader := f.accept()
	for range 50 {
		done := make(chan error)
		go func() {
			_, err := reader.Read(make([]byte, 1))
			done <- err
		}()
		f.await(func() bool {
			c := asConn(server)
			c.mu.Lock()
			defer c.mu.Unlock()
			return c.reading
		})
		f.skipTime(time.Minute)
		f.write(server, 1)
		f.write(client, 1)
		f.check(<-done)
		if got := reader.LastArrival(0); got != f.Now() {
			t.Fatalf("input from after the pause dates from %s", got)
		}
	}
}
