package resp

import (
	"context"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/transporttest"
)

func isAcquire(ops []command.Op) bool {
	_, is := ops[0].(command.HoldAcquire)
	return is
}

func waitersOf(d *door) func(int) func() bool {
	return func(n int) func() bool { return func() bool { return d.node.Status().Waiters == n } }
}

// A disconnect is detected even if queueing the acquire took longer than slowCommand.
func TestDisconnectAfterSlowAcquire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := transporttest.NewFrozenNode()
		node.Intercept = func(_ context.Context, ops []command.Op) error {
			if isAcquire(ops) {
				time.Sleep(slowCommand + 50*time.Millisecond)
			}
			return nil
		}
		d := openInProcess(t, node, nil)
		waiters := waitersOf(d)
		holder, gone := d.dial(), d.dial()
		holder.do("LOCK.ACQUIRE job PX 50000")
		for range 2 { // a later wait reuses the state of the hangup watch
			gone.send(request("LOCK.ACQUIRE job PX 5000 WAIT 1000"))
			eventually(t, "the waiter is queued", waiters(1))
			d.node.Advance(1001 * time.Millisecond)
			gone.next()
		}
		gone.send(request("LOCK.ACQUIRE job PX 5000 WAIT 60000"))
		eventually(t, "the waiter is queued", waiters(1))
		gone.conn.Close()
		eventually(t, "the waiter has left the queue", waiters(0))
	})
}

// slowReplyNode applies an acquire, but returns an unknown outcome if the context ends before its
// delayed reply, as a node with a slow leader does.
type slowReplyNode struct {
	*transporttest.Node
	queued chan struct{}
}

func (l *slowReplyNode) Execute(
	ctx context.Context, lane uint64, ops []command.Op,
) ([]command.Reply, error) {
	replies, err := l.Node.Execute(context.WithoutCancel(ctx), lane, ops)
	if !isAcquire(ops) || l.queued == nil {
		return replies, err
	}
	close(l.queued)
	select {
	case <-ctx.Done():
		return nil, transport.Errorf(command.CodeUnknownOutcome, "canceled")
	case <-time.After(3 * slowCommand):
		return replies, err
	}
}

// A client that disconnects before it learns its queue position is still removed from the queue.
func TestDisconnectBeforeAcquireReply(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := &slowReplyNode{Node: transporttest.NewFrozenNode()}
		d := openInProcess(t, node.Node, func(config *setup) { config.Node = node })
		holder, gone := d.dial(), d.dial()
		holder.do("LOCK.ACQUIRE job PX 50000")
		node.queued = make(chan struct{})
		gone.send(request("LOCK.ACQUIRE job PX 5000 WAIT 60000"))
		<-node.queued
		gone.conn.Close()
		eventually(t, "the waiter has left the queue", waitersOf(d)(0))
	})
}

// A client that fills the read-ahead buffer is not treated as disconnected.
func TestFullReadBufferIsNotADisconnect(t *testing.T) {
	t.Parallel()
	const count = 60
	node := transporttest.NewFrozenNode()
	proceed := make(chan struct{})
	node.Intercept = func(_ context.Context, _ []command.Op) error {
		<-proceed
		return nil
	}
	client := openDoorOver(t, node, nil).dial()
	all := strings.Repeat(request("SET k "+strings.Repeat("v", 60_000)), count)
	go func() { _, _ = client.conn.Write([]byte(all)) }()
	time.Sleep(2 * slowCommand) // let the watch fill the read-ahead buffer
	close(proceed)
	for range count {
		if got := show(client.next()); got != "+OK" {
			t.Fatal(got)
		}
	}
}

func TestDisconnectWithFullReadBuffer(t *testing.T) {
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("only Linux detects a disconnect without reading")
	}
	d := openDoor(t, nil)
	waiters := waitersOf(d)
	holder, gone := d.dial(), d.dial()
	holder.do("LOCK.ACQUIRE job PX 50000")
	gone.send(request("LOCK.ACQUIRE job PX 5000 WAIT 60000"))
	gone.send(strings.Repeat(request("SET k "+strings.Repeat("v", 1000)), 90))
	eventually(t, "the waiter is queued", waiters(1))
	gone.conn.Close()
	eventually(t, "the waiter has left the queue", waiters(0))
}

// Shutdown waits for running commands, but not for those of disconnected clients.
func TestDisconnectDuringShutdown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := transporttest.NewFrozenNode()
		begun := make(chan struct{})
		node.Intercept = func(ctx context.Context, _ []command.Op) error {
			close(begun)
			<-ctx.Done()
			return transport.Errorf(command.CodeNoLeader, "canceled")
		}
		d := openInProcess(t, node, nil)
		client := d.dial()
		client.send(request("SET a 1"))
		<-begun
		time.Sleep(slowCommand + 50*time.Millisecond) // the watch starts reading
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		defer cancel()
		stopped := make(chan error, 1)
		go func() { stopped <- d.server.Shutdown(ctx) }()
		<-d.server.stopping.Done()
		time.Sleep(50 * time.Millisecond) // Shutdown wakes the connections
		client.conn.Close()
		if err := <-stopped; err != nil {
			t.Errorf("shutdown: %v", err)
		}
	})
}

// Config.RequestTimeout applies to each request, even if the buffer is never empty between them.
func TestRequestTimeoutIsPerRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit = 400 * time.Millisecond
		change := func(config *setup) { config.RequestTimeout = limit }
		d := openInProcess(t, transporttest.NewFrozenNode(), change)
		client := d.dial()
		ping := request("PING")
		client.send(ping[:5])
		for begun := time.Now(); time.Since(begun) < 2*limit; time.Sleep(limit / 20) {
			client.send(ping[5:] + ping[:5])
			if got := show(client.next()); got != "+PONG" {
				t.Fatal(got)
			}
		}
		client.wantClosed() // the last request is never completed
	})
}
