package resp

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coordd/coordd/internal/access"
	"github.com/coordd/coordd/internal/pause"
	"github.com/coordd/coordd/transport/transporttest"
)

const withdrawCapability = "CLIENT CAPA WITHDRAW-WAITS"

// queue adds a wait for the lock job in a new session, and returns its waiter ID.
func (g *guest) queue() string {
	g.t.Helper()
	place := g.do("LOCK.ACQUIRE job SESSION " + g.session("PX 60000") + " WAIT 9000 ASYNC")
	return textField(g.t, place, "waiter")
}

func (g *guest) closeWithReset() {
	if err := g.conn.(*net.TCPConn).SetLinger(0); err != nil {
		g.t.Fatal(err)
	}
	g.conn.Close()
}

// wantWaitersAfterClose waits until only the holder is connected, and for every withdrawal.
func (d *door) wantWaitersAfterClose(want int) {
	d.t.Helper()
	eventually(d.t, "the connection has ended", func() bool { return d.server.Stats().Clients == 1 })
	if want == 0 {
		eventually(d.t, "the queue is empty", func() bool { return d.node.Status().Waiters == 0 })
		return
	}
	time.Sleep(50 * time.Millisecond) // a withdrawal would have started by now
	if got := d.node.Status().Waiters; got != want {
		d.t.Errorf("%d waiters remain, want %d", got, want)
	}
}

func TestWaitsAreWithdrawnOnlyIfTheClientHasDied(t *testing.T) {
	t.Parallel()
	const waits = 3
	for name, test := range map[string]struct {
		capability string
		end        func(client, holder *guest)
		remaining  int
	}{
		"close":         {withdrawCapability, func(g, _ *guest) { g.conn.Close() }, 0},
		"reset":         {withdrawCapability, func(g, _ *guest) { g.closeWithReset() }, 0},
		"no capability": {"CLIENT CAPA OTHER", func(g, _ *guest) { g.conn.Close() }, waits},
		"half a request": {withdrawCapability, func(g, _ *guest) {
			g.send("*2\r\n$4\r\nECHO")
			g.conn.Close()
		}, 0},
		"RESET": {withdrawCapability, func(g, _ *guest) {
			g.want("RESET", "+RESET")
			g.conn.Close()
		}, waits},
		"QUIT": {withdrawCapability, func(g, _ *guest) {
			g.send(request("QUIT"))
			g.conn.Close()
		}, waits},
		"QUIT behind replies that cannot be sent": {withdrawCapability, func(g, _ *guest) {
			g.send(strings.Repeat(request("INCR n"), 1500) + request("QUIT"))
			g.conn.Close()
		}, waits},
		"closed by the node": {withdrawCapability, func(g, holder *guest) {
			holder.want("CLIENT KILL ID "+strings.TrimPrefix(show(g.do("CLIENT ID")), ":"), ":1")
		}, waits},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := openDoor(t, nil)
			holder, client := d.dial(), d.dial().hello3()
			holder.grant("LOCK.ACQUIRE job PX 50000")
			client.want(test.capability, "+OK")
			for range waits {
				client.queue()
			}
			test.end(client, holder)
			d.wantWaitersAfterClose(test.remaining)
		})
	}
}

func TestWithdrawalOfManyWaits(t *testing.T) {
	t.Parallel()
	for _, waits := range []int{127, 128, 129, 1280} {
		d := openDoor(t, nil)
		holder, client := d.dial(), d.dial() // with pushes, the fake node would be slow
		holder.grant("LOCK.ACQUIRE job PX 50000")
		client.want(withdrawCapability, "+OK")
		session := client.session("PX 60000")
		acquire := request("LOCK.ACQUIRE job SESSION " + session + " WAIT 9000 ASYNC")
		client.send(strings.Repeat(acquire, waits))
		for range waits {
			client.next()
		}
		if queued := d.node.Status().Waiters; queued != waits {
			t.Fatalf("%d of %d waits are queued", queued, waits)
		}
		client.conn.Close()
		d.wantWaitersAfterClose(0)
	}
}

// Without RESP3 no push follows the grant, so the node still takes the hold for a wait.
func TestWithdrawalEndsNoHold(t *testing.T) {
	t.Parallel()
	d := openDoor(t, nil)
	holder, client := d.dial(), d.dial()
	first := holder.grant("LOCK.ACQUIRE job PX 50000")
	client.want(withdrawCapability, "+OK")
	granted := client.queue()
	client.queue()
	holder.want(fmt.Sprintf("LOCK.RELEASE job %d", field(t, first, "token")), "+OK")
	client.conn.Close()
	d.wantWaitersAfterClose(0)
	if check := holder.do("FENCE.CHECK job " + granted); field(t, check.Elements[0], "valid") != 1 {
		t.Errorf("the hold has ended: %s", show(check))
	}
}

func TestResumedWaitIsWithdrawnOnlyWithItsSecret(t *testing.T) {
	t.Parallel()
	for hasSecret, remaining := range map[bool]int{true: 0, false: 1} {
		d := openDoor(t, func(config *setup) {
			config.Users = []access.User{{
				Name: "least", Passwords: []string{"p"},
				Commands: []string{"session.open", "lock.acquire", "lock.await"},
			}}
		})
		holder, client := d.dial(), d.dial()
		holder.want("AUTH least p", "+OK")
		holder.grant("LOCK.ACQUIRE job PX 50000")
		resume := "LOCK.ACQUIRE job SESSION " + holder.session("PX 60000") + " OWNER a WAIT 9000 ASYNC"
		waiter := textField(t, holder.do(resume), "waiter")
		if !hasSecret {
			resume = "LOCK.AWAIT job " + waiter + " ASYNC"
		}
		client.do("HELLO 3 AUTH least p")
		client.want(withdrawCapability, "+OK")
		if place := client.do(resume); textField(t, place, "waiter") != waiter {
			t.Fatalf("the wait was not resumed: %s", show(place))
		}
		client.conn.Close()
		d.wantWaitersAfterClose(remaining)
	}
}

// pausingNode has a process whose clock the test moves.
type pausingNode struct {
	*transporttest.Node
	monitor *pause.Monitor
}

func (n pausingNode) Pauses() *pause.Monitor { return n.monitor }

func TestNodeThatStoodStillKeepsWaitsUntilItHearsTheClient(t *testing.T) {
	t.Parallel()
	for isHeard, remaining := range map[bool]int{true: 0, false: 1} {
		var clock atomic.Int64
		monitor := pause.NewMonitor(func() time.Duration { return time.Duration(clock.Load()) })
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go monitor.Run(ctx, nil)
		d := openDoor(t, func(config *setup) {
			config.Node = pausingNode{config.Node.(*transporttest.Node), monitor}
		})
		holder, client := d.dial(), d.dial().hello3()
		holder.grant("LOCK.ACQUIRE job PX 50000")
		client.want(withdrawCapability, "+OK")
		client.queue()
		clock.Add(int64(time.Minute))
		if isHeard {
			client.want("PING", "+PONG") // this one may have waited through the pause
			client.want("PING", "+PONG")
		}
		client.closeWithReset()
		d.wantWaitersAfterClose(remaining)
	}
}

// The readers wait only because of the writer before them. All belong to the dead client.
func TestWithdrawalGrantsNothingToTheDeadClient(t *testing.T) {
	t.Parallel()
	for _, readers := range []int{13, 127, 128, 1280} {
		d := openDoor(t, nil)
		holder, client := d.dial(), d.dial()
		holder.grant("LOCK.ACQUIRE job SHARED PX 50000")
		client.want(withdrawCapability, "+OK")
		client.queue()
		session := client.session("PX 60000")
		read := request("LOCK.ACQUIRE job SHARED SESSION " + session + " WAIT 9000 ASYNC")
		client.send(strings.Repeat(read, readers))
		for range readers {
			client.next()
		}
		client.conn.Close()
		d.wantWaitersAfterClose(0)
		if got := field(t, holder.do("LOCK.INFO job"), "holders_total"); got != 1 {
			t.Errorf("%d of %d dead readers hold the lock", got-1, readers)
		}
	}
}
