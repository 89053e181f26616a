package native

import (
	"cmp"
	"context"
	"errors"
	"runtime"
	"sort"
	"sync"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/syncutil"
	"github.com/coordd/coordd/transport"
)

// Feed delivers events to subscribers that share one encoding. A single goroutine reads the events
// from the node, and encodes those that a subscriber wants; a subscriber holds only a cursor. A
// subscriber that is up to date is woken only for an event that it wants.
//
// The other events are buffered without an encoding, for subscribers that resume. The node may not
// have them by then, because published messages also count toward its limit.
//
// Subscribers take turns in FIFO order, on at most half of the CPUs, so that any number of them
// cannot starve Raft. A subscriber whose client is slow loses its turn.
type Feed struct {
	service   *Service
	encode    func(to []byte, event *transport.Event) []byte
	reads     func(*fsm.Event) bool
	maxBytes  int // buffer size
	maxActive int // subscribers that may have a turn at once

	mu          sync.Mutex
	reading     bool // a goroutine reads events from the node
	floor       command.Position
	events      []encodedEvent // the events after floor; append-only
	bytes       int            // total size of the events
	active      int
	ready       []*subscriber // waiting for a turn, in order
	index       feedIndex
	subscribers int
}

type encodedEvent struct {
	*transport.Event
	text []byte // nil if no subscriber wanted the event
}

// size returns the bytes that the event counts toward the buffer's limit.
func (e encodedEvent) size() int {
	if e.text != nil {
		return len(e.text)
	}
	return bareEventBytes + len(e.Name.Key) + len(e.Holder) + len(e.Owner) + len(e.Metadata) +
		len(e.Actor) + len(e.Why)
}

// Limits of the feed.
const (
	feedPage      = 1024                   // events read from the node at once
	eventBytes    = 448                    // typical size of an encoded event
	maxTurn       = 2 * time.Millisecond   // after this, a slow subscriber loses its turn
	turnBytes     = 32 << 10               // approximate bytes sent per turn
	catchUpEvents = 256                    // events read from the node per turn while behind floor
	retryDelay    = 200 * time.Millisecond // after a failed read from the node
)

// bareEventBytes is about the size of an event without its texts. Every encoding is larger.
const bareEventBytes = 200

// NewFeed returns a feed whose events are appended to a slice by encode. It buffers up to maxBytes
// of them; a subscriber that falls further behind reads from the node.
func (s *Service) NewFeed(
	maxBytes int,
	encode func(to []byte, event *transport.Event) []byte,
) *Feed {
	f := &Feed{
		service: s, encode: encode, reads: isOwnerEvent,
		maxBytes: maxBytes, maxActive: max(runtime.GOMAXPROCS(0)/2, 1),
	}
	s.feeds.Store(f, nil)
	return f
}

// skipUnwanted advances a position past events that a feed knows the filter does not want. Each
// watch of the Go client polls for its position, and would otherwise scan every event.
func (s *Service) skipUnwanted(after command.Position, filter *EventFilter) command.Position {
	for key := range s.feeds.Range {
		f := key.(*Feed)
		f.mu.Lock()
		if f.index.noneAfter(after, filter) {
			after = laterOf(after, f.head())
		}
		f.mu.Unlock()
	}
	return after
}

func laterOf(a, b command.Position) command.Position {
	if a.Compare(b) > 0 {
		return a
	}
	return b
}

// Follow sends the events after a position that match filter, in order. Each call of send gets a
// function that appends the next events to a slice. send must block until the client has accepted
// them, so that little is buffered for a slow client.
//
// Follow returns when ctx ends, send fails, the service stops or the node is cut off. It returns an
// error if the node has discarded the events after the returned position, or if that position is
// ahead of the cluster.
func (f *Feed) Follow(
	ctx context.Context,
	after command.Position,
	filter *EventFilter,
	send func(next func(to []byte) []byte) error,
) (last command.Position, err error) {
	ctx, cancel := f.service.standing(ctx)
	defer cancel()
	if err := f.service.checkPosition(ctx, ctx, after); err != nil {
		return after, err
	}
	sub := f.subscribe(after, filter)
	defer sub.unsubscribe()
	for err == nil && sub.await(ctx) {
		var backlog []byte
		backlog, err = sub.catchUp(ctx)
		failed := send(func(to []byte) []byte { return sub.next(append(to, backlog...)) })
		sub.endTurn()
		if failed != nil || errors.Is(err, errNoMoreEvents) {
			return sub.after, nil
		}
	}
	return sub.after, err
}

// subscriber is a cursor into the feed. Its goroutine in Follow owns all fields that mu does not
// guard.
type subscriber struct {
	feed   *Feed
	after  command.Position // guarded by feed.mu during await
	filter *EventFilter
	turn   chan struct{} // capacity 1; signals the start of a turn
	timer  *time.Timer   // ends the turn after maxTurn

	idle   bool // it wants no event up to the feed's head; guarded by feed.mu
	active bool // guarded by feed.mu
	closed bool // guarded by feed.mu
}

// subscribe adds a subscriber that starts after a position. The caller must call unsubscribe.
func (f *Feed) subscribe(after command.Position, filter *EventFilter) *subscriber {
	s := &subscriber{feed: f, after: after, filter: filter, turn: make(chan struct{}, 1)}
	s.timer = time.AfterFunc(time.Hour, s.endTurn)
	s.timer.Stop()
	f.mu.Lock()
	defer f.mu.Unlock()
	f.subscribers++
	if !f.reading && f.service.enter() {
		f.reading = true
		f.restart()
		go f.read()
	}
	f.index.add(s, f.head())
	return s
}

func (s *subscriber) unsubscribe() {
	s.timer.Stop()
	f := s.feed
	f.mu.Lock()
	defer f.mu.Unlock()
	s.closed = true
	f.subscribers--
	f.index.remove(s)
	f.endTurn(s)
}

// await blocks until there may be new events and it is s's turn. It returns false if ctx ends.
func (s *subscriber) await(ctx context.Context) bool {
	f := s.feed
	f.mu.Lock()
	s.idle = s.after.Compare(f.head()) >= 0 || f.index.noneAfter(s.after, s.filter)
	if !s.idle {
		f.ready = append(f.ready, s)
	}
	f.grantTurns()
	f.mu.Unlock()
	select {
	case <-s.turn:
		s.timer.Reset(maxTurn)
		return true
	case <-ctx.Done():
		f.mu.Lock()
		defer f.mu.Unlock()
		if s.idle {
			s.idle, s.after = false, laterOf(s.after, f.head())
		}
		return false
	}
}

// head returns the position up to which the feed has read. mu must be held.
func (f *Feed) head() command.Position {
	if len(f.events) == 0 {
		return f.floor
	}
	return f.events[len(f.events)-1].Position
}

// endTurn ends the subscriber's turn, if it has one, and starts the next.
func (s *subscriber) endTurn() {
	s.feed.mu.Lock()
	defer s.feed.mu.Unlock()
	s.feed.endTurn(s)
}

// endTurn requires that mu is held.
func (f *Feed) endTurn(s *subscriber) {
	if s.active {
		s.active = false
		f.active--
		f.grantTurns()
	}
}

// grantTurns starts turns for ready subscribers, up to maxActive. mu must be held.
func (f *Feed) grantTurns() {
	for f.active < f.maxActive && len(f.ready) > 0 {
		next := f.ready[0]
		f.ready[0] = nil
		f.ready = f.ready[1:]
		if !next.closed {
			next.active = true
			f.active++
			next.turn <- struct{}{}
		}
	}
}

// next appends the subscriber's next events to a slice and advances its cursor.
func (s *subscriber) next(to []byte) []byte {
	events, _ := s.feed.since(s.after)
	for i := range events {
		if len(to) >= turnBytes {
			break
		}
		s.after = events[i].Position
		if !s.filter.Wants(&events[i].Event.Event) {
			continue
		}
		if redacted := s.filter.redact(events[i].Event); redacted != nil || events[i].text == nil {
			to = s.feed.encode(to, cmp.Or(redacted, events[i].Event))
		} else {
			to = append(to, events[i].text...)
		}
	}
	return to
}

// catchUp reads the next events from the node if they are older than the feed's buffer. It fails if
// the node has discarded them or has stopped.
func (s *subscriber) catchUp(ctx context.Context) ([]byte, error) {
	if _, known := s.feed.since(s.after); known {
		return nil, nil
	}
	node := s.feed.service.node
	page, err := node.Events(ctx, s.after, catchUpEvents, isOwnerEvent, false)
	if err == nil && len(page.Events) == 0 {
		s.endTurn() // do not hold the turn while blocked
		page, err = node.Events(ctx, page.Next, catchUpEvents, isOwnerEvent, true)
	}
	switch {
	case err != nil:
		return nil, err
	case len(page.Events) == 0:
		return nil, errNoMoreEvents
	}
	s.after = page.Next
	var backlog []byte
	for i := range page.Events {
		if event := &page.Events[i]; s.filter.Wants(&event.Event) {
			backlog = s.feed.encode(backlog, cmp.Or(s.filter.redact(event), event))
		}
	}
	return backlog, nil
}

// errNoMoreEvents means that the subscription has ended or the node has stopped.
var errNoMoreEvents = errors.New("no more events")

func isOwnerEvent(event *fsm.Event) bool { return event.Type.OfOwners() }

// since returns the buffered events after a position. known is false if some are not buffered.
func (f *Feed) since(after command.Position) (events []encodedEvent, known bool) {
	f.mu.Lock()
	events, floor := f.events, f.floor
	f.mu.Unlock()
	if after.Compare(floor) < 0 {
		return nil, false
	}
	from := sort.Search(len(events), func(i int) bool { return events[i].Position.Compare(after) > 0 })
	return events[from:], true
}

// Size returns the number of subscribers and the bytes buffered for them.
func (f *Feed) Size() (subscribers, bytes int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.subscribers, f.bytes
}

// restart empties the buffer and moves floor to the node's current position. Subscribers read
// the skipped events from the node. mu must be held.
func (f *Feed) restart() {
	head := f.head()
	f.events, f.bytes = nil, 0
	f.floor = Now(f.service.node.Status().AppliedIndex)
	f.index.recordGap(f.floor, func(s *subscriber) { f.wake(s, head) })
	f.grantTurns()
}

// read copies events from the node until no subscriber is left or the service stops.
func (f *Feed) read() {
	defer f.service.running.Done()
	f.mu.Lock()
	after := f.floor
	f.mu.Unlock()
	for {
		page, err := f.service.node.Events(f.service.stopping, after, feedPage, f.reads, true)
		switch {
		case err != nil && f.service.stopping.Err() == nil:
			after = f.skipAhead()
			syncutil.Sleep(f.service.stopping, retryDelay) // the error may repeat
		case len(page.Events) == 0:
			f.end()
			return // the service or the node has stopped
		default:
			after = page.Next
			if !f.add(page.Events) {
				return
			}
		}
	}
}

// encodeWanted returns all events and their total size. Only those that a subscriber wants are
// encoded.
func (f *Feed) encodeWanted(events []transport.Event) (encoded []encodedEvent, size int) {
	encoded = make([]encodedEvent, len(events))
	var wanted []int
	f.mu.Lock()
	for i := range events {
		encoded[i].Event = &events[i]
		if f.index.wants(&events[i]) {
			wanted = append(wanted, i)
		}
	}
	f.mu.Unlock()
	all := make([]byte, 0, eventBytes*len(wanted))
	for _, i := range wanted {
		from := len(all)
		all = f.encode(all, &events[i])
		encoded[i].text = all[from:len(all):len(all)]
	}
	for _, event := range encoded {
		size += event.size()
	}
	return encoded, size
}

// add buffers events, and wakes the subscribers that want them. It returns false if no subscriber
// is left.
func (f *Feed) add(events []transport.Event) (subscribed bool) {
	encoded, size := f.encodeWanted(events)
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.subscribers == 0 {
		f.reading = false
		f.events, f.bytes = nil, 0
		return false
	}
	f.index.record(events, func(s *subscriber, first int) {
		if first == 0 {
			f.wake(s, f.head())
		} else {
			f.wake(s, events[first-1].Position)
		}
	})
	f.events = append(f.events, encoded...)
	f.bytes += size
	for len(f.events) > transport.MaxEvents || f.bytes > f.maxBytes {
		f.floor = f.events[0].Position
		f.bytes -= f.events[0].size()
		f.events = f.events[1:]
	}
	f.grantTurns()
	return true
}

// wake queues a subscriber for a turn if it is idle, and moves its cursor past the events that it
// did not want, which may have been discarded. mu must be held.
func (f *Feed) wake(s *subscriber, unwanted command.Position) {
	if s.idle {
		s.idle, s.after = false, laterOf(s.after, unwanted)
		f.ready = append(f.ready, s)
	}
}

// skipAhead continues at the node's current position after the node has discarded the next events.
// Subscribers get the error when they try to catch up.
func (f *Feed) skipAhead() command.Position {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.restart()
	return f.floor
}

// end records that the reading goroutine has exited.
func (f *Feed) end() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.reading = false
}
