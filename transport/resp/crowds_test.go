package resp

import (
	"context"
	"net"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport/resp/admission"
	"github.com/coordd/coordd/transport/transporttest"
)

// jam puts so many in line at a door's gate that the next one has to wait, and keeps them there
// until the test ends.
func jam(t *testing.T, d *door) {
	t.Helper()
	var all sync.WaitGroup
	ctx, cancel := context.WithCancel(t.Context())
	t.Cleanup(func() { cancel(); all.Wait() })
	before, size := d.server.gate.Waited(), 12*runtime.GOMAXPROCS(0)
	for range size {
		all.Go(func() {
			for ctx.Err() == nil {
				d.server.gate.Enter()
			}
		})
	}
	eventually(t, "there is a line", func() bool {
		return d.server.gate.Waited() > before+int64(size)
	})
}

// delayedBy reports whether a command has waited at a gate that has a line.
func delayedBy(t *testing.T, prepare func(*guest), line string) bool {
	t.Helper()
	node := transporttest.NewFrozenNode()
	var d *door
	var delayed atomic.Bool
	ready := make(chan struct{})
	node.Intercept = func(context.Context, []command.Op) error {
		<-ready
		delayed.Store(d.server.clientsByID()[0].delayed) // on the goroutine of that connection
		return nil
	}
	d = openDoorOver(t, node, nil)
	close(ready)
	g := d.dial()
	prepare(g)
	jam(t, d)
	g.do(line)
	return delayed.Load()
}

func TestWhoWaitsAtTheGate(t *testing.T) {
	if !delayedBy(t, func(g *guest) { g.do("PING") }, "SET k v") {
		t.Error("the first command of a connection does not wait")
	}
	rest := func(g *guest) { g.do("SET k v"); time.Sleep(restTime + 100*time.Millisecond) }
	if !delayedBy(t, rest, "LOCK.ACQUIRE job PX 1000 WAIT 1000") {
		t.Error("a connection that has rested does not wait")
	}
	if delayedBy(t, func(*guest) {}, "SESSION.RENEW 1-0 0123456789abcdef0123456789abcdef") {
		t.Error("a renewal waits")
	}
}

// Its place in the queue would cost two commits, and a free lock would go to nobody.
func TestAWaitIsNotBegunForAClientThatLeftAtTheGate(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux tells that a client has gone without reading")
	}
	node := transporttest.NewFrozenNode()
	left := make(chan struct{})
	node.Intercept = func(context.Context, []command.Op) error {
		<-left
		return nil
	}
	d := openDoorOver(t, node, nil)
	jam(t, d)
	g := d.dial()
	g.send(request("SET k v") + request("LOCK.ACQUIRE job PX 60000 WAIT 60000"))
	socket, _ := g.conn.(*net.TCPConn)
	if err := socket.CloseWrite(); err != nil {
		t.Fatal(err)
	}
	close(left)
	if got := show(g.next()); got != "+OK" {
		t.Errorf("SET is answered with %s", got)
	}
	g.wantClosed()
	d.dial().want("EXISTS k job", ":1")
}

func TestNobodyWaitsWithoutBackoff(t *testing.T) {
	d := openDoor(t, func(config *Config) { config.NoBulkBackoff = true })
	d.dial().want("SET k v", "+OK")
	if d.server.gate != nil || d.server.Stats().ConnectionsDelayed != 0 {
		t.Error("the door has a gate")
	}
}

// The leader cannot tell the parts of such a pipeline from single commands.
func TestAPipelineOfManyPartsPausesWhileCommandsAreSlow(t *testing.T) {
	node := &piecemeal{Node: transporttest.NewFrozenNode(), next: make(chan struct{})}
	close(node.next)
	var slow atomic.Pointer[admission.Gate]
	node.Intercept = func(context.Context, []command.Op) error {
		slow.Load().Observe(time.Second) // a nil gate takes no notice
		return nil
	}
	d := openDoorOver(t, node.Node, func(config *Config) { config.Node = node })
	d.server.gate.Observe(time.Millisecond)
	g := d.dial()
	paced := func(parts int) int64 {
		before := d.server.Stats().PipelinePauses
		g.send(strings.Repeat(request("SET k v"), parts))
		for range parts {
			g.next()
		}
		return d.server.Stats().PipelinePauses - before
	}
	if n := paced(40); n != 0 {
		t.Errorf("%d pauses while nothing is slow", n)
	}
	slow.Store(d.server.gate)
	if n := paced(freeParts + 1); n != 0 {
		t.Errorf("a short pipeline has paused %d times", n)
	}
	if paced(40) == 0 {
		t.Error("a long pipeline has not paused")
	}
}
