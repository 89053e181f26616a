package native

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
)

type connectedClient struct{}

func (connectedClient) Listen() error { return nil }
func (connectedClient) Gone() bool    { return false }

// startPoll reads one event of a name, and blocks for up to a second.
func startPoll(t *testing.T, s *Service, after command.Position, name string) chan command.Reply {
	reply := make(chan command.Reply, 1)
	poll := Following{After: after, Filter: EventFilter{Names: []string{name}}, Count: 1, BlockMs: 1e3}
	go func() { reply <- poll.wait(t.Context(), s, 0, connectedClient{}) }()
	return reply
}

func wantPosition(t *testing.T, reply command.Reply, want command.Position) {
	t.Helper()
	if got, _ := reply.Lookup("position"); string(got.Text) != want.String() {
		t.Fatalf("got the position %q, want %s; %s", got.Text, want, reply.Text)
	}
}

func grantsOf(name string, count int) []fsm.Event {
	events := make([]fsm.Event, count)
	for i := range events {
		events[i] = fsm.Event{Type: fsm.EventBegan, Name: command.Name{Key: name}}
	}
	return events
}

func TestBlockedReadsDoNoWorkForUnwantedEvents(t *testing.T) {
	const batch, batches = 1000, transport.MaxEvents/1000 + 5
	for _, polls := range []int{1, 150, 1500} {
		withFeed(t, 1<<10, func(t *testing.T, f *Feed, node *eventNode) {
			node.apply(grantsOf("busy", 1)...)
			node.apply()
			var idle []chan command.Reply
			for range polls {
				idle = append(idle, startPoll(t, f.service, Now(0), "idle"))
			}
			woken, began := startPoll(t, f.service, Now(0), "a"), time.Now()
			synctest.Wait()
			for range batches {
				node.apply(grantsOf("busy", batch)...)
				synctest.Wait()
			}
			node.apply(append(grantsOf("busy", 1), grantsOf("a", 2)...)...)
			wantPosition(t, <-woken, command.Position{Index: node.applied.Load(), Offset: 1})
			if late := time.Since(began); late > 0 {
				t.Errorf("the event came %v late", late)
			}
			for _, reply := range idle {
				wantPosition(t, <-reply, Now(node.applied.Load()))
			}
			if got := node.examined.Load(); got > batch*batches*11/10 {
				t.Errorf("%d reads examined %d events, of %d", polls+1, got, batch*batches)
			}
		})
	}
}

// Each event comes just before, while or after its read starts.
func TestBlockedReadMissesNoEvent(t *testing.T) {
	withFeed(t, 1<<10, func(t *testing.T, f *Feed, node *eventNode) {
		after, began := Now(0), time.Now()
		for i := range 2000 {
			reply := startPoll(t, f.service, after, "a")
			for range i % 50 {
				node.apply(grantsOf("busy", i%3)...)
			}
			if i%7 == 0 {
				synctest.Wait()
			}
			node.apply(grantsOf("a", 1)...)
			after = command.Position{Index: node.applied.Load()}
			wantPosition(t, <-reply, after)
		}
		if late := time.Since(began); late > 0 {
			t.Errorf("the events came %v late", late)
		}
	})
}

func TestBlockedReadReportsMissedEvents(t *testing.T) {
	withFeed(t, 1<<10, func(t *testing.T, f *Feed, node *eventNode) {
		reply, began := startPoll(t, f.service, Now(0), "a"), time.Now()
		synctest.Wait()
		node.applied.Store(9)
		node.log.Restart(9)
		if got := <-reply; got.Code != command.CodeTooOld || time.Since(began) > 0 {
			t.Errorf("after %v: %+v", time.Since(began), got)
		}
	})
}

// Published messages displace older events, although no filter wants them.
func TestBlockedReadAdvancesPastPublishedMessages(t *testing.T) {
	withFeed(t, 1<<10, func(t *testing.T, f *Feed, node *eventNode) {
		woken, idle := startPoll(t, f.service, Now(0), "a"), startPoll(t, f.service, Now(0), "b")
		message := fsm.Event{Type: fsm.EventPublished, Name: command.Name{Key: "a"}}
		for range transport.MaxEvents/1000 + 5 {
			synctest.Wait()
			node.apply(slices.Repeat([]fsm.Event{message}, 1000)...)
		}
		node.apply(grantsOf("a", 1)...)
		wantPosition(t, <-woken, command.Position{Index: node.applied.Load()})
		wantPosition(t, <-idle, Now(node.applied.Load()))
	})
}
