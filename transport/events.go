package transport

import (
	"context"
	"math"
	"slices"
	"sort"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
)

// Event is one thing that the log did, with its place: the same on every node.
type Event struct {
	Position command.Position // log index, and the place among the events of that entry
	At       command.Instant  // the instant of the entry
	fsm.Event
}

// EventPage is a run of events and where to go on.
type EventPage struct {
	Events []Event
	Next   command.Position // everything up to here has been looked at
	// Applied is a log index whose events had all been added before the page was read.
	Applied uint64
}

// A node keeps so many events for those who follow, and fewer when their texts have more than
// MaxEventBytes: a Redis value is told as the holder of its name, and may have 64 KiB.
const (
	MaxEvents     = 65_536
	MaxEventBytes = 64 << 20
)

// Events are kept and forgotten in chunks of so many, or of about so many bytes of text.
const (
	eventsPerChunk = 1024
	bytesPerChunk  = 1 << 20
)

// EventLog keeps the last events of a log, in order, for followers. All methods may be called from any goroutine.
//
// The machine adds while it runs an entry, so nothing may hold it up: events lie in chunks that
// do not change during a read, and a reader holds the lock only to learn which chunks there
// are.
type EventLog struct {
	mu      sync.Mutex
	chunks  [][]Event       // replaced, not changed, except for the length of the last one
	texts   []int           // bytes of text in each chunk
	events  int             // in all chunks
	bytes   int             // of text in all chunks
	copies  strings.Builder // the block that receives the next texts
	floor   command.Position
	whole   bool          // no event has ever had a position up to floor
	waited  bool          // somebody has taken changed to wait for it
	changed chan struct{} // closed when events were added
	readers atomic.Int64  // that are between look and the end of their page
	applied atomic.Uint64 // the index of the last call of Add
}

// NewEventLog makes an empty log that has missed nothing.
func NewEventLog() *EventLog { return &EventLog{changed: make(chan struct{})} }

// Add keeps the events of one entry. Redis writes that change no owner are left out: they would drive everything else from the log.
func (l *EventLog) Add(index uint64, at command.Instant, events []fsm.Event) {
	defer l.applied.Store(index)
	if len(events) == 0 {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range events {
		if events[i].Type != fsm.EventChanged {
			l.push(&Event{command.Position{Index: index, Offset: uint32(i)}, at, events[i]})
		}
	}
	l.wake()
}

func (l *EventLog) push(event *Event) {
	last := len(l.chunks) - 1
	if last < 0 || len(l.chunks[last]) == eventsPerChunk || l.texts[last] >= bytesPerChunk {
		chunk := l.forget()
		if chunk == nil || l.readers.Load() > 0 {
			chunk = make([]Event, 0, eventsPerChunk)
		} else {
			clear(chunk) // or its texts would stay in memory, uncounted
			chunk = chunk[:0]
		}
		l.chunks = append(slices.Clip(l.chunks), chunk) // clipped, so it copies
		l.texts = append(l.texts, 0)
		last = len(l.chunks) - 1
	}
	l.copyTexts(&event.Event)
	size := textBytes(&event.Event)
	l.chunks[last] = append(l.chunks[last], *event)
	l.texts[last] += size
	l.events, l.bytes = l.events+1, l.bytes+size
}

// copyTexts keeps an event from holding pages of the state in memory, which MaxEventBytes would not
// count.
func (l *EventLog) copyTexts(event *fsm.Event) {
	const blockBytes = 32 << 10
	event.Metadata = slices.Clone(event.Metadata)
	for _, text := range [...]*string{
		&event.Name.Key, &event.Owner, &event.Mode, &event.Reason, &event.Actor, &event.Why,
	} {
		if *text == "" {
			continue
		}
		if l.copies.Len()+len(*text) > l.copies.Cap() {
			l.copies.Reset()
			l.copies.Grow(blockBytes)
		}
		l.copies.WriteString(*text)
		*text = l.copies.String()[l.copies.Len()-len(*text):]
	}
}

// forget drops the oldest chunks that are not needed to keep as much as a log should. It
// returns one of them, or nil.
func (l *EventLog) forget() (oldest []Event) {
	for len(l.chunks) > 0 && (l.events-len(l.chunks[0]) >= MaxEvents || l.bytes > MaxEventBytes) {
		oldest = l.chunks[0]
		l.floor, l.whole = oldest[len(oldest)-1].Position, false
		l.events, l.bytes = l.events-len(oldest), l.bytes-l.texts[0]
		l.chunks, l.texts = l.chunks[1:], l.texts[1:]
	}
	return oldest
}

// textBytes counts the texts of an event that have no small limit.
func textBytes(event *fsm.Event) int {
	return len(event.Name.Key) + len(event.Holder) + len(event.Owner) + len(event.Metadata) +
		len(event.Actor) + len(event.Why)
}

func (l *EventLog) wake() {
	if l.waited {
		close(l.changed)
		l.changed, l.waited = make(chan struct{}), false
	}
}

// Restart forgets everything, because the state was replaced by that of a snapshot at an index.
func (l *EventLog) Restart(index uint64) { l.reset(index, false) }

// StartAfter is like Restart, for a cluster whose first entry follows index. No event is lost then,
// so readers may start at index 0. Other positions before index come from an earlier cluster, and
// are too old.
func (l *EventLog) StartAfter(index uint64) { l.reset(index, true) }

func (l *EventLog) reset(index uint64, whole bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.chunks, l.texts, l.events, l.bytes = nil, nil, 0, 0
	l.floor, l.whole = command.Position{Index: index, Offset: math.MaxUint32}, whole
	l.wake()
}

// Read answers the wanted events after a position, at most so many. With wait it waits for the first of them, until ctx ends; then the page is empty. When events after the
// position are no longer there it returns an *Error with CodeTooOld.
func (l *EventLog) Read(ctx context.Context, after command.Position, most int, wanted func(*fsm.Event) bool, wait bool) (EventPage, error) {
	for {
		applied := l.applied.Load()
		known, changed, err := l.look(after, wait)
		if err != nil {
			return EventPage{}, err
		}
		page := known.page(after, most, wanted)
		page.Applied = applied
		l.readers.Add(-1)
		if len(page.Events) > 0 || !wait {
			return page, nil
		}
		after = page.Next
		select {
		case <-changed:
		case <-ctx.Done():
			return page, nil
		}
	}
}

// look gives the events that are there, and with wait also how to learn that there are more.
func (l *EventLog) look(after command.Position, wait bool) (knownEvents, <-chan struct{}, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	fromStart := l.whole && after.Index == 0
	if !fromStart && after.Compare(l.floor) < 0 {
		told := command.Errorf(command.CodeTooOld, "events after %s are no longer retained; list the "+
			"locks again and continue from the position of that list", after).
			With(new(command.Details).Text("oldest", l.floor.String()))
		text := string(told.Text[len(command.CodeTooOld.Prefix())+1:])
		return knownEvents{}, nil, &Error{Code: command.CodeTooOld, Text: text}
	}
	l.waited = l.waited || wait
	l.readers.Add(1)
	if len(l.chunks) == 0 {
		return knownEvents{}, l.changed, nil
	}
	last := len(l.chunks) - 1
	return knownEvents{l.chunks[:last], l.chunks[last]}, l.changed, nil
}

// knownEvents are those that a log had when it was asked. They do not change while it counts
// their reader.
type knownEvents struct {
	full [][]Event
	last []Event
}

func (k knownEvents) chunk(i int) []Event {
	if i == len(k.full) {
		return k.last
	}
	return k.full[i]
}

// page takes the wanted events after a position.
func (k knownEvents) page(
	after command.Position, most int, wanted func(*fsm.Event) bool,
) EventPage {
	page := EventPage{Next: after}
	isAfter := func(event *Event) bool { return event.Position.Compare(after) > 0 }
	first := sort.Search(len(k.full), func(i int) bool {
		return isAfter(&k.full[i][len(k.full[i])-1])
	})
	for i := first; i <= len(k.full); i++ {
		events := k.chunk(i)
		if i == first {
			events = events[sort.Search(len(events), func(i int) bool { return isAfter(&events[i]) }):]
		}
		for j := range events {
			if len(page.Events) >= most {
				return page
			}
			page.Next = events[j].Position
			if wanted(&events[j].Event) {
				page.Events = append(page.Events, events[j])
			}
		}
	}
	return page
}
