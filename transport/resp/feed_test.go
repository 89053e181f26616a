package resp

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/resp/wire"
	"github.com/coordd/coordd/transport/transporttest"
)

// countingNode counts the calls of Events.
type countingNode struct {
	*transporttest.Node
	calls atomic.Int64
}

func (c *countingNode) Events(
	ctx context.Context, after command.Position, most int, wanted func(*fsm.Event) bool, wait bool,
) (transport.EventPage, error) {
	c.calls.Add(1)
	return c.Node.Events(ctx, after, most, wanted, wait)
}

// acquireMany acquires count distinct locks, each of which causes one event.
func acquireMany(client *guest, prefix string, count int) {
	client.t.Helper()
	var all strings.Builder
	for i := range count {
		all.WriteString(request(fmt.Sprintf("LOCK.ACQUIRE %s%d PX 50000", prefix, i)))
	}
	client.send(all.String())
	for range count {
		client.next()
	}
}

// nextEvent reads an event push and returns its lock name.
func nextEvent(client *guest) string {
	client.t.Helper()
	push := client.next()
	if push.Type != wire.Push || string(push.Elements[0].Text) != "event" {
		client.t.Fatalf("got %s", show(push))
	}
	return textField(client.t, push.Elements[1], "name")
}

// Many subscribers cause about as many reads of the node as one. Each gets every event in order,
// even while others do not read.
func TestSubscribersShareOneEventReader(t *testing.T) {
	const subscribers, locks = 60, 2000
	node := &countingNode{Node: transporttest.NewFrozenNode()}
	d := openDoorOver(t, node.Node, func(config *setup) { config.Node = node })
	readers := make([]*guest, 0, subscribers/2)
	for i := range subscribers {
		client := d.dial()
		client.do("HELLO 3")
		client.do("EVENTS.SUBSCRIBE $")
		if i%2 == 0 {
			readers = append(readers, client)
		}
	}
	acquireMany(d.dial(), "job", locks)
	for _, reader := range readers {
		for i := range locks {
			if got, want := nextEvent(reader), fmt.Sprint("job", i); got != want {
				t.Fatalf("event %d is about %s", i, got)
			}
		}
	}
	if calls := node.calls.Load(); calls > locks+subscribers {
		t.Errorf("Events was called %d times", calls)
	}
}

// A subscription may start before or after the events that the feed has buffered.
func TestSubscribersStartAtAnyPosition(t *testing.T) {
	t.Parallel()
	d := openDoor(t, nil)
	client := d.dial()
	acquireMany(client, "early", 700)
	now := d.dial()
	now.do("HELLO 3")
	now.do("EVENTS.SUBSCRIBE $")
	acquireMany(client, "late", 5)
	for _, from := range []string{"1-0", "0-0"} {
		old := d.dial()
		old.do("HELLO 3")
		old.do("EVENTS.SUBSCRIBE " + from + " PREFIX late PREFIX early69")
		for _, want := range []string{
			"early69", "early690", "early691", "early692", "early693", "early694", "early695",
			"early696", "early697", "early698", "early699", "late0", "late1", "late2", "late3", "late4",
		} {
			if got := nextEvent(old); got != want {
				t.Fatalf("from %s: got %s, want %s", from, got, want)
			}
		}
	}
	for i := range 5 {
		if got, want := nextEvent(now), fmt.Sprint("late", i); got != want {
			t.Fatalf("got %s, want %s", got, want)
		}
	}
}

// The feed's permits are released however a subscription ends.
func TestFeedPermitsAreReleased(t *testing.T) {
	t.Parallel()
	d := openDoor(t, nil)
	busy := d.dial()
	for range 20 {
		client := d.dial()
		client.do("HELLO 3")
		client.do("EVENTS.SUBSCRIBE 0-0")
		client.send(request("EVENTS.UNSUBSCRIBE"))
		acquireMany(busy, "job", 3)
		client.conn.Close()
	}
	eventually(t, "all subscribers have left", func() bool {
		return d.server.Stats().Subscribers == 0
	})
	time.Sleep(5 * time.Millisecond) // let pending timers fire
	last := d.dial()
	last.do("HELLO 3")
	last.do("EVENTS.SUBSCRIBE $")
	acquireMany(busy, "end", 1)
	if got := nextEvent(last); got != "end0" {
		t.Error(got)
	}
}
