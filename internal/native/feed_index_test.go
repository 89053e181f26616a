package native

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/transporttest"
)

// eventNode is a node that has only events. It counts those that its readers examine.
type eventNode struct {
	transport.Node
	log               *transport.EventLog
	applied, examined atomic.Uint64
	statuses          atomic.Uint64 // calls of Status
}

func (n *eventNode) Status() transport.Status {
	n.statuses.Add(1)
	return transport.Status{AppliedIndex: n.applied.Load()}
}

func (n *eventNode) Events(
	ctx context.Context, after command.Position, most int, wanted func(*fsm.Event) bool, wait bool,
) (transport.EventPage, error) {
	return n.log.Read(ctx, after, most, func(event *fsm.Event) bool {
		n.examined.Add(1)
		return wanted(event)
	}, wait)
}

// Sync fails, so a position that is ahead of the node may belong to the cluster.
func (n *eventNode) Sync(context.Context) error {
	return transport.Errorf(command.CodeNoLeader, "no leader")
}

func (n *eventNode) apply(events ...fsm.Event) {
	n.log.Add(n.applied.Load()+1, 0, events)
	n.applied.Add(1)
}

func appendPosition(to []byte, event *transport.Event) []byte {
	return fmt.Append(to, event.Position.String(), " ")
}

// withFeed runs a test in a synctest bubble. The user "tenant" may use the prefix "a".
func withFeed(t *testing.T, maxBytes int, test func(*testing.T, *Feed, *eventNode)) {
	synctest.Test(t, func(t *testing.T) {
		node := &eventNode{Node: transporttest.NewFrozenNode(), log: transport.NewEventLog()}
		service := newService(t, node, userWith("tenant", "a*"))
		defer service.Stop()
		test(t, service.NewFeed(maxBytes, appendPosition), node)
	})
}

// testWatcher is a call of Follow. Its fields may be read after synctest.Wait.
type testWatcher struct {
	from     command.Position
	filter   EventFilter
	stop     context.CancelFunc
	turns    atomic.Int64
	received []byte
	last     command.Position
	err      error

	stoppedEarly bool
}

func startWatcher(t *testing.T, f *Feed, from command.Position, filter EventFilter) *testWatcher {
	ctx, stop := context.WithCancel(t.Context())
	w := &testWatcher{from: from, filter: filter, stop: stop}
	go func() {
		w.last, w.err = f.Follow(ctx, from, &filter, func(next func([]byte) []byte) error {
			w.turns.Add(1)
			w.received = append(w.received, next(nil)...)
			return nil
		})
	}()
	return w
}

func TestIdleWatchersDoNoWorkForUnwantedEvents(t *testing.T) {
	withFeed(t, 1<<10, func(t *testing.T, f *Feed, node *eventNode) {
		session := command.SessionID{Index: 7}
		var watchers []*testWatcher
		for _, filter := range []EventFilter{
			{Names: []string{"a1"}}, {Prefixes: []string{"a"}}, {Sessions: []command.SessionID{session}},
			{Lost: true}, {within: f.service.Account("tenant")},
		} {
			watchers = append(watchers, startWatcher(t, f, Now(0), filter))
		}
		synctest.Wait()
		unwanted := make([]fsm.Event, 1000)
		for i := range unwanted {
			unwanted[i] = fsm.Event{Type: fsm.EventBegan, Name: command.Name{Key: "busy"}}
		}
		for range transport.MaxEvents/len(unwanted) + 5 {
			before := Now(node.applied.Load())
			node.apply(unwanted...)
			synctest.Wait()
			node.examined.Store(0)
			for _, w := range watchers[:3] {
				poll := Following{After: before, Filter: w.filter, Count: 1}
				got, _ := poll.wait(t.Context(), f.service, 0, nil).Lookup("position")
				if string(got.Text) != Now(node.applied.Load()).String() || node.examined.Load() > 0 {
					t.Fatalf("a poll after %s examined %d events and returned %s",
						before, node.examined.Load(), got.Text)
				}
			}
		}
		node.apply(unwanted[0],
			fsm.Event{Type: fsm.EventEnded, Name: command.Name{Key: "a1"}, Session: session})
		synctest.Wait()
		want := fmt.Sprint(node.applied.Load(), "-1 ")
		for _, w := range watchers {
			if string(w.received) != want || w.turns.Load() != 1 || w.err != nil {
				t.Errorf("%+v got %q in %d turns: %v", w.filter, w.received, w.turns.Load(), w.err)
			}
		}
	})
}

func TestIdleWatcherLearnsOfMissedEvents(t *testing.T) {
	withFeed(t, 1<<10, func(t *testing.T, f *Feed, node *eventNode) {
		w := startWatcher(t, f, Now(0), EventFilter{Names: []string{"a"}})
		synctest.Wait()
		node.apply(fsm.Event{Type: fsm.EventBegan, Name: command.Name{Key: "busy"}})
		synctest.Wait()
		startWatcher(t, f, Now(9), w.filter) // it outlives the gap, and keeps the name in the index
		synctest.Wait()
		node.applied.Store(9)
		node.log.Restart(9)
		synctest.Wait()
		if transport.CodeOf(w.err) != command.CodeTooOld || w.last.Index != 1 {
			t.Errorf("the watcher is at %s: %v", w.last, w.err)
		}
		if got := f.service.skipUnwanted(w.last, &w.filter); got != w.last {
			t.Errorf("a read skips the missed events up to %s", got)
		}
	})
}

func TestWatcherStartsBeforePublishedMessage(t *testing.T) {
	withFeed(t, 1<<10, func(t *testing.T, f *Feed, node *eventNode) {
		node.apply(fsm.Event{Type: fsm.EventPublished})
		w := startWatcher(t, f, Now(0), EventFilter{})
		synctest.Wait()
		node.apply(fsm.Event{Type: fsm.EventBegan})
		synctest.Wait()
		if string(w.received) != "2-0 " {
			t.Errorf("the watcher got %q: %v", w.received, w.err)
		}
	})
}

// Whatever the filters, start positions and buffer size, the index agrees with a scan of the log.
func TestFeedIndexAgreesWithScan(t *testing.T) {
	for seed := range uint64(30) {
		withFeed(t, 1<<(seed%15), func(t *testing.T, f *Feed, node *eventNode) {
			random := rand.New(rand.NewPCG(seed, 0))
			name := func() string { return []string{"", "a", "ab", "abc", "b", "ba"}[random.IntN(6)] }
			session := func() command.SessionID { return command.SessionID{Index: random.Uint64N(9)} }
			position := func() command.Position { return Now(random.Uint64N(node.applied.Load() + 3)) }
			scan := func(after command.Position, filter *EventFilter) (text string) {
				page, _ := node.log.Read(t.Context(), after, transport.MaxEvents, filter.Wants, false)
				for i := range page.Events {
					text += string(appendPosition(nil, &page.Events[i]))
				}
				return text
			}
			var watchers []*testWatcher
			for range 60 {
				filter := EventFilter{Lost: random.IntN(4) == 0}
				for range random.IntN(4) {
					switch random.IntN(4) {
					case 0:
						filter.Names = append(filter.Names, name())
					case 1:
						filter.Prefixes = append(filter.Prefixes, name())
					case 2:
						filter.Sessions = append(filter.Sessions, session())
					default:
						filter.within = f.service.Account("tenant")
					}
				}
				watchers = append(watchers, startWatcher(t, f, position(), filter))
				events := make([]fsm.Event, random.IntN(4))
				for i := range events {
					events[i] = fsm.Event{
						Type: []fsm.EventType{fsm.EventBegan, fsm.EventEnded, fsm.EventPublished}[random.IntN(3)],
						Name: command.Name{Database: uint8(random.IntN(5) / 4), Key: name()}, Session: session(),
					}
				}
				node.apply(events...)
				time.Sleep(time.Duration(random.IntN(2))) // otherwise the feed runs concurrently
				w, after := watchers[random.IntN(len(watchers))], position()
				skipped := f.service.skipUnwanted(after, &w.filter)
				if scan(skipped, &w.filter) != scan(after, &w.filter) {
					t.Errorf("seed %d: %+v skips from %s to %s", seed, w.filter, after, skipped)
				}
				if random.IntN(3) == 0 {
					w.stop()
					w.stoppedEarly = true
				}
			}
			time.Sleep(retryDelay) // a watcher that began ahead of the node checks its position again
			synctest.Wait()
			for _, w := range watchers {
				w.stop()
				synctest.Wait()
				got := string(w.received)
				if w.stoppedEarly {
					got += scan(w.last, &w.filter)
				}
				if want := scan(w.from, &w.filter); got != want || w.err != nil {
					t.Errorf("seed %d: %+v got %q (%v), want %q", seed, w.filter, got, w.err, want)
				}
			}
			if left := len(f.index.topics) + f.index.prefixes.Len(); left > 0 {
				t.Errorf("seed %d: the index keeps %d entries", seed, left)
			}
		})
	}
}
