package transport

import (
	"context"
	"strings"
	"testing"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
)

// The log keeps at least MaxEvents events, can be read from any position, and reports positions
// that are too old.
func TestEventLogKeepsTheLatest(t *testing.T) {
	const entries, perEntry = 70_000, 2
	l := NewEventLog()
	event := fsm.Event{Type: fsm.EventLost}
	for i := range uint64(entries) {
		l.Add(i+1, 0, []fsm.Event{event, event})
	}
	all := func(*fsm.Event) bool { return true }
	read := func(after command.Position) (EventPage, error) {
		return l.Read(context.Background(), after, entries*perEntry, all, false)
	}
	oldest := command.Position{Index: entries - MaxEvents/perEntry, Offset: perEntry - 1}
	for _, after := range []command.Position{oldest, {Index: entries - 1500}, {Index: entries}} {
		page, err := read(after)
		if err != nil {
			t.Fatalf("after %s: %v", after, err)
		}
		want := int(entries-after.Index)*perEntry + perEntry - 1 - int(after.Offset)
		if len(page.Events) != want || page.Next != (command.Position{Index: entries, Offset: 1}) {
			t.Errorf("after %s: %d events up to %s, want %d", after, len(page.Events), page.Next, want)
		}
	}
	if _, err := read(command.Position{Index: 10}); CodeOf(err) != command.CodeTooOld {
		t.Errorf("reading dropped events: got %v, want CodeTooOld", err)
	}
}

// The holder of a Redis key is its value. With large values the log keeps fewer events, and still
// serves those.
func TestEventLogIsLimitedByBytes(t *testing.T) {
	const entries = 5000
	l := NewEventLog()
	holder := strings.Repeat("x", command.MaxValueBytes)
	for i := range uint64(entries) {
		l.Add(i+1, 0, []fsm.Event{{Type: fsm.EventBegan, Holder: holder}})
	}
	all := func(*fsm.Event) bool { return true }
	kept := MaxEventBytes / command.MaxValueBytes
	after := command.Position{Index: entries - uint64(kept)}
	page, err := l.Read(t.Context(), after, entries, all, false)
	if err != nil || len(page.Events) != kept {
		t.Errorf("%d of the newest %d events: %v", len(page.Events), kept, err)
	}
	after.Index -= 2 * bytesPerChunk / command.MaxValueBytes
	if _, err := l.Read(t.Context(), after, 1, all, false); CodeOf(err) != command.CodeTooOld {
		t.Errorf("more than %d bytes of strings are kept: %v", MaxEventBytes, err)
	}
}

// The memory of dropped events is reused, but not while a reader may still access them.
func TestEventLogDoesNotReuseMemoryDuringRead(t *testing.T) {
	l, index := NewEventLog(), uint64(0)
	fill := func() {
		for range MaxEvents + 2*eventsPerChunk {
			index++
			l.Add(index, 0, []fsm.Event{{Type: fsm.EventLost}})
		}
	}
	fill()
	after, overtaken := command.Position{Index: index - 100}, false
	page, err := l.Read(t.Context(), after, 100, func(*fsm.Event) bool {
		if !overtaken {
			overtaken = true
			fill()
		}
		return true
	}, false)
	if err != nil || len(page.Events) != 100 {
		t.Fatalf("%d events: %v", len(page.Events), err)
	}
	for i, event := range page.Events {
		if event.Position.Index != after.Index+uint64(i)+1 {
			t.Fatalf("event %d has position %s", i, event.Position)
		}
	}
	oldest := &l.chunks[0][0]
	for range 2 * eventsPerChunk {
		index++
		l.Add(index, 0, []fsm.Event{{Type: fsm.EventLost}})
	}
	if oldest.Position.Index < index-2*eventsPerChunk {
		t.Error("without a reader, the oldest chunk is not reused")
	}
}

func TestEventLogServesIndexZeroUntilAnEventIsLost(t *testing.T) {
	const start = 22_000_000_000_000
	all := func(*fsm.Event) bool { return true }
	events := []fsm.Event{{Type: fsm.EventLost}}
	for name, loseEvents := range map[string]func(*EventLog){
		"snapshot": func(l *EventLog) { l.Restart(start + 1) },
		"overflow": func(l *EventLog) {
			for i := range uint64(MaxEvents + eventsPerChunk) {
				l.Add(start+2+i, 0, events)
			}
		},
	} {
		l := NewEventLog()
		l.StartAfter(start)
		l.Add(start+1, 0, events)
		if page, err := l.Read(t.Context(), command.Position{}, 1, all, false); len(page.Events) != 1 {
			t.Errorf("before the %s: got %v, %v, want the first event", name, page, err)
		}
		loseEvents(l)
		_, err := l.Read(t.Context(), command.Position{}, 1, all, false)
		if CodeOf(err) != command.CodeTooOld {
			t.Errorf("after the %s: got %v, want CodeTooOld", name, err)
		}
	}
}
