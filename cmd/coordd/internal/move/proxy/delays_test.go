package proxy

import (
	"testing"
	"time"

	"github.com/coordd/coordd/cmd/coordd/internal/move/routing"
	"github.com/coordd/coordd/internal/pause"
)

// holdUnlock makes the proxy read an unlock and then pause for three seconds before it may send it.
func (f *fixture) holdUnlock(client *peer, switches bool) {
	previous := f.gate.last
	f.gate.close("the test holds requests")
	client.send("GET other", "DEL lock:a")
	f.redis.receive("GET other").send(":1")
	client.expect(":1")
	f.clock.Add(int64(3 * time.Second))
	record := previous.table.Record
	if switches {
		record.Since++
	}
	next := &permit{table: routing.NewTable(record), remaining: previous.remaining}
	f.gate.open(next, f.pauses.Now())
}

func TestProxyReportsItsPauseToNode(t *testing.T) {
	for _, reply := range []string{"+OK", "-ERR unknown command 'MOVE.DELAYED'"} {
		f := newFixture(t)
		client := f.client()
		f.holdUnlock(client, false)
		f.node.receive("MOVE.DELAYED 3000").send(reply)
		f.node.receive("DEL lock:a").send(":1")
		client.expect(":1")

		client.send("DEL lock:b")
		f.node.receive("MOVE.DELAYED 0").send(reply)
		f.node.receive("DEL lock:b").send(":0")
		client.expect(":0")
		client.roundTrip("DEL lock:c", f.node)
		check(t, client.Close())
	}
}

func TestDelayBeforeSwitchIsNotReported(t *testing.T) {
	f := newFixture(t)
	client := f.client()
	f.holdUnlock(client, true)
	f.node.receive("DEL lock:a").send(":1")
	client.expect(":1")
}

func TestRequestDatesFromItsPacketButLongPauseStaysLong(t *testing.T) {
	const start, ms = time.Minute, time.Millisecond
	for _, c := range []struct{ longPauseEnd, later, want time.Duration }{
		{pause.Never, 400 * ms, 400 * ms},
		{start - time.Second, 400 * ms, 400 * ms},
		{start + 5000*ms, 3000 * ms, 3000 * ms},
		{start + 5000*ms, 4500 * ms, 3800 * ms},
		{start + 1100*ms, 500 * ms, 0},
	} {
		got := reportedArrival(pause.Arrival{At: start, Later: c.later}, c.longPauseEnd)
		if got != start+c.want {
			t.Errorf("%+v: the request dates from %s", c, got-start)
		}
	}
}
