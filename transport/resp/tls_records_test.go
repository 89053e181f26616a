//go:build linux || darwin || freebsd

package resp

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/pause"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/resp/wire"
	"github.com/coordd/coordd/transport/transporttest"
)

// tlsSetup is one way to serve TLS.
type tlsSetup struct {
	version     uint16
	ownListener bool // the program passes a TLS listener, instead of setting Config.TLS
}

func forEachTLSSetup(t *testing.T, test func(*testing.T, tlsSetup)) {
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		for _, own := range []bool{false, true} {
			t.Run(fmt.Sprint(tls.VersionName(version), ",own listener=", own), func(t *testing.T) {
				test(t, tlsSetup{version, own})
			})
		}
	}
}

// recordedBatch is a batch as the node received it.
type recordedBatch struct {
	ops     int
	arrival time.Duration
}

// recordingNode records its batches. Its clock for pauses moves only when the test moves it.
type recordingNode struct {
	*transporttest.Node
	pauses     *pause.Monitor
	started    chan struct{} // gets an element when a batch starts, unless it has one
	proceed    chan struct{} // batches wait until it is closed
	commitTime atomic.Int64  // of each batch, in nanoseconds

	mu      sync.Mutex
	clock   time.Duration
	batches []recordedBatch
}

func newRecordingNode() *recordingNode {
	n := &recordingNode{
		Node:    transporttest.NewFrozenNode(),
		started: make(chan struct{}, 1),
		proceed: make(chan struct{}),
	}
	n.pauses = pause.NewMonitor(func() time.Duration {
		n.mu.Lock()
		defer n.mu.Unlock()
		return n.clock
	})
	n.Intercept = func(ctx context.Context, ops []command.Op) error {
		arrival, _ := pause.ArrivalFrom(ctx)
		n.mu.Lock()
		n.batches = append(n.batches, recordedBatch{len(ops), arrival.At})
		n.mu.Unlock()
		select {
		case n.started <- struct{}{}:
		default:
		}
		select {
		case <-n.proceed:
			time.Sleep(time.Duration(n.commitTime.Load()))
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return n
}

func (n *recordingNode) Pauses() *pause.Monitor { return n.pauses }

// Load reports an idle node. Without this method, the server would offer no overload signal.
func (n *recordingNode) Load() transport.Load { return transport.Load{} }

// skip moves the clock in one step, which is a pause if it exceeds pause.Threshold.
func (n *recordingNode) skip(d time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.clock += d
}

func (n *recordingNode) recorded() []recordedBatch {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.batches)
}

// recordClient writes each command in a TLS record of its own, as ioredis and Lettuce do.
type recordClient struct {
	*guest
	secured *tls.Conn
	socket  *capturingConn
	server  *Server
	node    *recordingNode
	counter int // the value that the last INCR has returned
}

func (s tlsSetup) connect(t *testing.T) *recordClient {
	t.Helper()
	node := newRecordingNode()
	serverTLS := &tls.Config{Certificates: []tls.Certificate{selfSigned(t)}}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	if s.ownListener {
		listener, serverTLS = tls.NewListener(listener, serverTLS), nil
	}
	d := openInProcess(t, node.Node, func(config *setup) {
		config.Node, config.TLS = node, serverTLS
	})
	go func() { _ = d.server.Serve(listener) }()
	c := dialRecords(t, listener, s.version)
	c.server, c.node = d.server, node
	return c
}

func dialRecords(t *testing.T, listener net.Listener, version uint16) *recordClient {
	t.Helper()
	dialed, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { resetConnection(t, dialed) })
	socket := &capturingConn{Conn: dialed}
	secured := tls.Client(socket, &tls.Config{InsecureSkipVerify: true, MaxVersion: version})
	c := &recordClient{guest: newGuest(t, secured), secured: secured, socket: socket}
	c.want("PING", "+PONG")
	return c
}

// increments returns so many records with one INCR each.
func (c *recordClient) increments(count int) []byte {
	return c.socket.capture(func() {
		for range count {
			c.send(request("INCR counter"))
		}
	})
}

func (c *recordClient) sendRecords(records []byte) {
	c.t.Helper()
	if _, err := c.socket.Write(records); err != nil {
		c.t.Fatal(err)
	}
}

func (c *recordClient) wantIncrements(count int) {
	c.t.Helper()
	for range count {
		c.counter++
		if got, want := show(c.answer()), fmt.Sprint(":", c.counter); got != want {
			c.t.Fatalf("got %s, want %s", got, want)
		}
	}
}

func TestWaitingTLSRecordsShareBatches(t *testing.T) {
	t.Parallel()
	forEachTLSSetup(t, func(t *testing.T, setup tlsSetup) {
		for _, capability := range []string{"OVERLOAD", "CONCURRENT"} {
			for _, count := range []int{6, 60, 600, 6000} {
				c := setup.connect(t)
				close(c.node.proceed)
				c.want("CLIENT CAPA "+capability, "+OK")
				c.sendRecords(c.increments(count))
				c.wantIncrements(count)
				// A few records fit in the first read from the socket. For more, a busy machine may
				// use up recordsTimeout, or deliver them in several parts.
				most := 1 + count/15
				if got := len(c.node.recorded()); got > most {
					t.Errorf("%s: %d records ran in %d batches, want at most %d",
						capability, count, got, most)
				}
			}
		}
	})
}

// The buffer of crypto/tls holds at most two of these records, so the others wait in the socket.
func TestLargeWaitingTLSRecordsShareBatches(t *testing.T) {
	t.Parallel()
	forEachTLSSetup(t, func(t *testing.T, setup tlsSetup) {
		const count = 14
		c := setup.connect(t)
		close(c.node.proceed)
		c.sendRecords(c.socket.capture(func() {
			for range count {
				c.send(request("SET key " + strings.Repeat("x", 4000)))
			}
		}))
		for range count {
			c.wantNext("+OK")
		}
		if got := len(c.node.recorded()); got > count/2 {
			t.Errorf("%d records ran in %d batches", count, got)
		}
	})
}

func TestHalfTLSRecordDoesNotHoldBackEarlierCommands(t *testing.T) {
	t.Parallel()
	forEachTLSSetup(t, func(t *testing.T, setup tlsSetup) {
		c := setup.connect(t)
		close(c.node.proceed)
		// The larger record does not fit in the buffer of crypto/tls, so its half waits in the socket.
		for _, size := range []int{1, 12 << 10} {
			text := strings.Repeat("x", size)
			whole := c.increments(3)
			last := c.socket.capture(func() { c.send(request("ECHO " + text)) })
			c.sendRecords(append(whole, last[:len(last)/2]...))
			c.wantIncrements(3)
			c.sendRecords(last[len(last)/2:])
			if got := c.next(); string(got.Text) != text {
				t.Errorf("got %.40s, want the echo of %d bytes", show(got), size)
			}
		}
	})
}

func TestCommandsBeforeTheEndOfATLSStreamGetReplies(t *testing.T) {
	t.Parallel()
	forEachTLSSetup(t, func(t *testing.T, setup tlsSetup) {
		for _, end := range []string{"close_notify", "half-close"} {
			for _, count := range []int{3, 300} {
				c := setup.connect(t)
				records := c.increments(count)
				var err error
				if end == "close_notify" {
					records = append(records, c.socket.capture(func() { err = c.secured.CloseWrite() })...)
					_ = c.socket.SetWriteDeadline(time.Time{}) // CloseWrite leaves an expired one
					c.sendRecords(records)
				} else {
					c.sendRecords(records)
					err = closeWrite(c.socket.Conn)
				}
				if err != nil {
					t.Fatal(err)
				}
				<-c.node.started
				time.Sleep(slowCommand + slowCommand/5) // the hangup watch reads the end too
				close(c.node.proceed)
				c.wantIncrements(count)
				c.wantClosed()
			}
		}
	})
}

// Collecting records leaves an expired read deadline, which must end none of the later reads.
func TestTLSConnectionReadsAgainAfterCollectingRecords(t *testing.T) {
	t.Parallel()
	forEachTLSSetup(t, func(t *testing.T, setup tlsSetup) {
		c := setup.connect(t)
		c.sendRecords(c.increments(2))
		<-c.node.started
		c.sendRecords(c.increments(2))
		time.Sleep(slowCommand + slowCommand/5) // the hangup watch reads ahead
		close(c.node.proceed)
		c.wantIncrements(4)
		c.want("BLPOP empty 0.01", "nil")
		c.send(request("BLPOP empty 0"))
		// Otherwise the end of the stream is collected together with the command.
		eventually(t, "the pop waits", func() bool {
			return c.server.clientsByID()[0].blocked.Load() != nil
		})
		if err := c.secured.CloseWrite(); err != nil {
			t.Fatal(err)
		}
		c.wantClosed()
	})
}

func TestTLSClientThatNeverStopsSendingGetsReplies(t *testing.T) {
	t.Parallel()
	forEachTLSSetup(t, func(t *testing.T, setup tlsSetup) {
		c := setup.connect(t)
		close(c.node.proceed)
		stop := c.sendForever(func(int) string { return "INCR counter" })
		defer stop()
		for range 20 {
			c.wantIncrements(500)
			if got := c.server.Stats().RequestBytes; got > smallRequestBytes {
				t.Fatalf("the request buffer has %d bytes", got)
			}
		}
	})
}

// sendForever sends one record for each line, numbered from 1, until stop is called.
func (c *recordClient) sendForever(line func(n int) string) (stop func()) {
	var sender sync.WaitGroup
	sender.Go(func() {
		for n := 1; ; n++ {
			if _, err := io.WriteString(c.secured, request(line(n))); err != nil {
				return
			}
		}
	})
	return func() {
		_ = c.socket.SetWriteDeadline(time.Unix(1, 0))
		sender.Wait()
	}
}

// The node has no overload of its own here, so only full reads can start the signal.
func TestBackloggedTLSConnectionGetsOverloadSignals(t *testing.T) {
	t.Parallel()
	forEachTLSSetup(t, func(t *testing.T, setup tlsSetup) {
		c := setup.connect(t)
		c.hello3()
		c.want("CLIENT CAPA OVERLOAD", "+OK")
		c.node.commitTime.Store(int64(20 * time.Millisecond)) // so that a queue builds up
		close(c.node.proceed)
		session := c.session("PX 60000")
		name := strings.Repeat("n", 400) // a read then has few records, and is quick
		stop := c.sendForever(func(n int) string {
			if n%2 == 0 {
				return fmt.Sprintf("LOCK.CANCEL %s OWNER me SESSION %s", name, session)
			}
			return fmt.Sprintf("LOCK.ACQUIRE %s OWNER me SESSION %s", name, session)
		})
		defer stop()
		for end := time.Now().Add(3 * patience); time.Now().Before(end); {
			got := c.next()
			if got.Type == wire.Error {
				t.Fatal(show(got))
			}
			if got.Type == wire.Push && string(got.Elements[0].Text) == "overloaded" {
				return
			}
		}
		t.Error("no signal came")
	})
}

func TestWaitingTLSRecordsDateFromTheStartOfAPause(t *testing.T) {
	t.Parallel()
	const pauseStart, length = 100 * time.Millisecond, time.Minute
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		for _, waiting := range []int{3, 30, 300} {
			c := tlsSetup{version: version}.connect(t)
			close(c.node.proceed)
			c.node.skip(pauseStart)
			c.node.pauses.Now()
			c.node.skip(length)
			c.sendRecords(c.increments(waiting))
			c.wantIncrements(waiting)
			c.sendRecords(c.increments(5))
			c.wantIncrements(5)
			got := map[time.Duration]int{}
			for _, batch := range c.node.recorded() {
				got[batch.arrival] += batch.ops
			}
			if got[pauseStart] != waiting || got[pauseStart+length] != 5 {
				t.Errorf("%d waiting: the commands by their arrival are %v", waiting, got)
			}
		}
	}
}

// With slow commits, the hangup watch reads new commands before the backlog has been parsed.
func TestCommandAfterAReplyDoesNotDateFromAPause(t *testing.T) {
	t.Parallel()
	const waiting, length = 2*maxBatchOps + 10, time.Minute
	c := tlsSetup{version: tls.VersionTLS13}.connect(t)
	c.node.commitTime.Store(int64(slowCommand + slowCommand/2))
	close(c.node.proceed)
	records := c.increments(waiting)
	c.node.skip(length)
	c.sendRecords(records)
	c.wantIncrements(1)
	c.sendRecords(c.increments(1))
	c.wantIncrements(waiting)
	if batches := c.node.recorded(); batches[len(batches)-1] != (recordedBatch{1, length}) {
		t.Errorf("only the new command must date from after the pause; the batches are %v", batches)
	}
}
