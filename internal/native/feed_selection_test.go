package native

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
)

// countEncodings must be called before the feed has a subscriber.
func countEncodings(f *Feed) *atomic.Int64 {
	count := new(atomic.Int64)
	f.encode = func(to []byte, event *transport.Event) []byte {
		count.Add(1)
		return appendPosition(to, event)
	}
	return count
}

func TestFeedEncodesOnlyWantedEvents(t *testing.T) {
	for _, watchers := range []int{1, 60, 600, 6000} {
		withFeed(t, 1<<20, func(t *testing.T, f *Feed, node *eventNode) {
			encodings := countEncodings(f)
			filters := []EventFilter{
				{Names: []string{"a"}}, {Prefixes: []string{"a"}}, {Lost: true},
				{within: f.service.Account("tenant")},
			}
			var all []*testWatcher
			for i := range watchers {
				all = append(all, startWatcher(t, f, Now(0), filters[i%len(filters)]))
			}
			synctest.Wait()
			node.apply(grantsOf("busy", 3000)...)
			synctest.Wait()
			if encodings.Load() > 0 {
				t.Errorf("%d unwanted events were encoded", encodings.Load())
			}

			lost := fsm.Event{Type: fsm.EventEnded, Name: command.Name{Key: "a"}}
			node.apply(append(grantsOf("busy", 1), lost)...)
			synctest.Wait()
			if encodings.Load() != 1 {
				t.Errorf("one wanted event was encoded %d times", encodings.Load())
			}
			for _, w := range all {
				if string(w.received) != "2-1 " {
					t.Fatalf("%+v got %q: %v", w.filter, w.received, w.err)
				}
			}
		})
	}
}

func TestResumedWatcherGetsEventsThatTheFeedSkipped(t *testing.T) {
	for _, missed := range []int{1, catchUpEvents, catchUpEvents + 1, 10 * catchUpEvents} {
		withFeed(t, 8<<20, func(t *testing.T, f *Feed, node *eventNode) {
			startWatcher(t, f, Now(0), EventFilter{Lost: true})
			synctest.Wait()
			node.apply(grantsOf("a", missed)...)
			node.apply(grantsOf("busy", 5000)...)
			synctest.Wait()
			named := startWatcher(t, f, Now(0), EventFilter{Names: []string{"a"}})
			tenant := startWatcher(t, f, Now(0), EventFilter{within: f.service.Account("tenant")})
			synctest.Wait()
			node.apply(grantsOf("a", 1)...)
			synctest.Wait()

			var want strings.Builder
			for i := range missed {
				fmt.Fprint(&want, "1-", i, " ")
			}
			for _, w := range []*testWatcher{named, tenant} {
				if string(w.received) != want.String()+"3-0 " {
					t.Errorf("%+v got %d of %d events: %v",
						w.filter, bytes.Count(w.received, []byte(" ")), missed+1, w.err)
				}
				if turns := w.turns.Load(); turns > int64(missed/catchUpEvents+3) {
					t.Errorf("%+v needed %d turns for %d events", w.filter, turns, missed)
				}
			}
		})
	}
}

func TestUnwantedEventsCountTowardTheBufferLimit(t *testing.T) {
	for _, holder := range []int{0, 1 << 10, 64 << 10} {
		const limit = 32 << 10
		withFeed(t, limit, func(t *testing.T, f *Feed, node *eventNode) {
			startWatcher(t, f, Now(0), EventFilter{Lost: true})
			synctest.Wait()
			event := fsm.Event{Type: fsm.EventBegan, Holder: strings.Repeat("h", holder)}
			node.apply(slices.Repeat([]fsm.Event{event}, 500)...)
			synctest.Wait()
			size := bareEventBytes + holder
			if _, got := f.Size(); got != limit/size*size || len(f.events) != limit/size {
				t.Errorf("%d events of %d bytes are buffered, and count %d", len(f.events), size, got)
			}
		})
	}
}

// Published messages push lock events out of the node's log, but not out of the feed's buffer.
func TestResumedWatcherGetsEventsThatTheNodeDiscarded(t *testing.T) {
	for _, messages := range []int{transport.MaxEvents / 10, 2 * transport.MaxEvents} {
		withFeed(t, 1<<20, func(t *testing.T, f *Feed, node *eventNode) {
			startWatcher(t, f, Now(0), EventFilter{Names: []string{"other"}})
			synctest.Wait()
			node.apply(grantsOf("a", 2)...)
			synctest.Wait()
			published := slices.Repeat([]fsm.Event{{Type: fsm.EventPublished}}, 1024)
			for range messages / len(published) {
				node.apply(published...)
				synctest.Wait()
			}
			for name, want := range map[string]string{"a": "1-0 1-1 ", "quiet": ""} {
				w := startWatcher(t, f, Now(0), EventFilter{Names: []string{name}})
				synctest.Wait()
				if string(w.received) != want || w.err != nil {
					t.Errorf("after %d messages, %s got %q: %v", messages, name, w.received, w.err)
				}
			}
		})
	}
}

// The feed does not hold its mutex while it encodes, so a watcher can start after the feed has
// decided to skip an event, and before it has recorded that event.
func TestWatcherStartsWhileTheFeedEncodes(t *testing.T) {
	withFeed(t, 1<<20, func(t *testing.T, f *Feed, node *eventNode) {
		proceed := make(chan struct{})
		f.encode = func(to []byte, event *transport.Event) []byte {
			<-proceed
			return appendPosition(to, event)
		}
		startWatcher(t, f, Now(0), EventFilter{Names: []string{"a"}})
		synctest.Wait()
		node.apply(append(grantsOf("a", 1), grantsOf("b", 1)...)...)
		synctest.Wait()
		late := startWatcher(t, f, Now(0), EventFilter{Names: []string{"b"}})
		synctest.Wait()
		close(proceed)
		synctest.Wait()
		if string(late.received) != "1-1 " {
			t.Errorf("the watcher got %q: %v", late.received, late.err)
		}
	})
}

func TestProbeOfWatchDoesNotReadTheStatus(t *testing.T) {
	withFeed(t, 1<<10, func(t *testing.T, f *Feed, node *eventNode) {
		node.apply(grantsOf("busy", 1)...)
		for from, want := range map[string]uint64{"0-0": 0, "$": 1} {
			node.statuses.Store(0)
			argv := bytes.Fields([]byte("EVENTS.READ " + from + " NAME a COUNT 1"))
			who := Caller{Account: f.service.Account("tenant")}
			call, refusal := parseEventsRead(request{service: f.service, who: who, argv: argv})
			if refusal != nil {
				t.Fatal(refusal)
			}
			wantPosition(t, f.service.Await(t.Context(), 0, call.Wait, nil), Now(1))
			if got := node.statuses.Load(); got != want {
				t.Errorf("a read from %s called Status %d times, want %d", from, got, want)
			}
		}
	})
}
