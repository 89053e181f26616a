package native

import (
	"context"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
)

// newPollFeed returns the feed that wakes blocked reads. They take their events from the node, so
// it encodes an event as one byte and keeps only the newest.
func (s *Service) newPollFeed() *Feed {
	f := s.NewFeed(1, func(to []byte, _ *transport.Event) []byte { return append(to, 0) })
	// Positions must also advance past published messages, or the node would discard them.
	f.reads = func(*fsm.Event) bool { return true }
	return f
}

// awaitWanted blocks until there may be an event after a position that the filter wants, or until
// ctx ends. It returns the position from which to read, and leaves errors to that read. A read that
// blocks in the node would be woken for every event.
func (f *Feed) awaitWanted(
	ctx context.Context, after command.Position, filter *EventFilter,
) command.Position {
	sub := f.subscribe(after, filter) // first, so that the index covers what the scan does not
	defer sub.unsubscribe()
	page, err := f.service.node.Events(ctx, after, 1, filter.Wants, false)
	if err != nil || len(page.Events) > 0 {
		return after
	}
	sub.after = laterOf(page.Next, Now(page.Applied))
	sub.await(ctx)
	return sub.after
}
