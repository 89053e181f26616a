package resp

import (
	"fmt"
	"strings"
	"testing"

	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/internal/overload"
	"github.com/coordd/coordd/transport/resp/wire"
)

type nodeWithLoad struct {
	transport.Node
	load transport.Load
}

func (n nodeWithLoad) Load() transport.Load { return n.load }

// withLoad makes a server's node report a fixed load.
func withLoad(load transport.Load) func(*setup) {
	return func(c *setup) { c.Node = nodeWithLoad{c.Node, load} }
}

// queueAcquires counts one acquire in progress for each of 1,000 other clients.
func queueAcquires(s *Server) {
	for range 1000 {
		s.overload.Begin(&overload.Client{}, overload.Batch{Acquires: 1, Names: 1, Work: 1})
	}
}

func TestOverloadIsSignaledOnlyBeforeAcquiresOfClientsThatAsk(t *testing.T) {
	t.Parallel()
	for _, capabilities := range []string{"OVERLOAD", "CONCURRENT OVERLOAD", "CONCURRENT"} {
		for _, short := range []bool{true, false} {
			d := openDoor(t, withLoad(transport.Load{ShortOfCPU: short}))
			queueAcquires(d.server)
			g := d.dial().hello3()
			session := " SESSION " + g.session("PX 60000")
			g.want("CLIENT CAPA "+capabilities, "+OK")
			signals := int64(0)
			for line, acquires := range map[string]bool{
				"LOCK.ACQUIRE a PX 1000":                                  true,
				"LOCK.ACQUIRE b" + session + " REQUEST 1":                 true,
				"LOCK.ACQUIRE c" + session + " REQUEST 2 WAIT 1000 ASYNC": true,
				"LOCK.MACQUIRE 2 d e" + session:                           true,
				"SEMAPHORE.ACQUIRE f 2" + session:                         true,
				"ELECTION.CAMPAIGN g VALUE v" + session:                   true,
				"SESSION.OPEN PX 1000":                                    false,
				"SET key me NX PX 1000":                                   false,
			} {
				g.send(request(line))
				got := g.next()
				signaled := got.Type == wire.Push && string(got.Elements[0].Text) == "overloaded"
				if signaled {
					signals++
					got = g.next()
				}
				want := acquires && short && strings.Contains(capabilities, "OVERLOAD")
				if signaled != want || strings.HasPrefix(show(got), "-") {
					t.Errorf("%s, %s: signaled %t, want %t; %s",
						capabilities, line, signaled, want, show(got))
				}
			}
			g.want("RESET", "+RESET")
			g.hello3().grant("LOCK.ACQUIRE h PX 1000")
			if got := d.server.Stats().OverloadSignals; got != signals {
				t.Errorf("%d signals were counted, want %d", got, signals)
			}
		}
	}
}

func TestBacklogIsNotSignaledToAcquiresOfLessThanHalfTheAverageSize(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]bool{"LOCK.ACQUIRE a": false, "LOCK.MACQUIRE 2 a b": true} {
		load := transport.Load{Backlogged: true, Applied: 1}
		d := openDoor(t, withLoad(load))
		for range 1000 {
			d.server.overload.Begin(&overload.Client{}, overload.Batch{Acquires: 1, Names: 3, Work: 3})
		}
		if !d.server.overload.Overloaded() { // before the first reply can look like a stall's end
			t.Fatal("the node is not overloaded")
		}
		g := d.dial().hello3()
		g.want("CLIENT CAPA OVERLOAD", "+OK")
		g.send(request(line + " PX 1000"))
		if got := g.next(); (got.Type == wire.Push) != want || strings.HasPrefix(show(got), "-") {
			t.Errorf("%s: got %s, want a signal: %t", line, show(got), want)
		}
	}
}

func TestOverloadIsNotSignaledInRESP2(t *testing.T) {
	t.Parallel()
	d := openDoor(t, withLoad(transport.Load{ShortOfCPU: true}))
	queueAcquires(d.server)
	g := d.dial()
	g.want("CLIENT CAPA OVERLOAD", "+OK")
	if got := g.do("LOCK.ACQUIRE a PX 1000"); got.Type != wire.Array {
		t.Errorf("got %s", show(got))
	}
}

// A count that leaked would end or prevent all signals, or start them at an ever lower load.
func TestFinishedCommandsAreNotCounted(t *testing.T) {
	t.Parallel()
	for _, capabilities := range []string{"OVERLOAD", "OVERLOAD CONCURRENT", "CONCURRENT"} {
		d := openDoor(t, withLoad(transport.Load{}))
		queueAcquires(d.server)
		g := d.dial().hello3()
		session := g.session("PX 60000")
		g.want("CLIENT CAPA "+capabilities, "+OK")
		for n := 1; n <= 200; n++ {
			g.grant(fmt.Sprintf("LOCK.ACQUIRE job%d SESSION %s REQUEST %[1]d", n, session))
		}
		g.want("PING", "+PONG") // the last batch has ended
		if acquires, others := d.server.overload.InProgress(); acquires != 1000 || others != 0 {
			t.Errorf("%s: %d acquires and %d other commands are counted", capabilities, acquires, others)
		}
	}
}
