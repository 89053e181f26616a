package native

import (
	"context"

	"github.com/coordd/coordd/fsm/command"
)

// AdvancePosition returns a recent position from which a subscriber can resume on any node without
// missing an event. filter must be the pointer that was passed to Follow, and the subscriber must
// have been sent all its events up to sent. The result is never before sent. It does not block.
func (f *Feed) AdvancePosition(
	ctx context.Context, sent command.Position, filter *EventFilter,
) command.Position {
	sent = laterOf(sent, f.idlePosition(filter))
	// The feed moves only with events of locks and sessions, but published messages and snapshots
	// also make a node refuse older positions.
	page, err := f.service.node.Events(ctx, sent, 1, filter.Wants, false)
	if err != nil || len(page.Events) > 0 {
		return sent
	}
	return laterOf(page.Next, Now(page.Applied))
}

// idlePosition returns the feed's head if the subscriber with the filter is waiting for new events,
// and otherwise the zero position.
func (f *Feed) idlePosition(filter *EventFilter) command.Position {
	topicKey, groupKey := filter.topicKeys()[0], filter.groupKey()
	f.mu.Lock()
	defer f.mu.Unlock()
	if t := f.index.topics[topicKey]; t != nil && t.groups[groupKey] != nil {
		for s := range t.groups[groupKey].members {
			if s.filter == filter && s.idle {
				return f.head()
			}
		}
	}
	return command.Position{}
}
