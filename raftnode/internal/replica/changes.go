package replica

import (
	"sync/atomic"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
)

// ChangeFeed delivers the events of each entry to one subscriber. It does so before any read can
// observe the entry, so events that arrive after a read are newer than that read. The zero value
// has no subscriber. It is safe for concurrent use.
type ChangeFeed struct {
	subscriber atomic.Pointer[func(node command.SessionID, events []fsm.Event)]
	session    atomic.Pointer[command.SessionID]
}

// Subscribe replaces the subscriber; nil removes it. The subscriber receives this node's latest
// session and the events, which are nil when a snapshot has replaced the state.
func (f *ChangeFeed) Subscribe(subscriber func(node command.SessionID, events []fsm.Event)) {
	if subscriber == nil {
		f.subscriber.Store(nil)
		return
	}
	f.subscriber.Store(&subscriber)
}

// SetSession records the session that this node has opened.
func (f *ChangeFeed) SetSession(session command.SessionID) { f.session.Store(&session) }

// publish reports whether there was a subscriber.
func (f *ChangeFeed) publish(events []fsm.Event) bool {
	subscriber := f.subscriber.Load()
	if subscriber == nil {
		return false
	}
	(*subscriber)(f.ownSession(), events)
	return true
}

// ownSession returns zero until the node has opened a session.
func (f *ChangeFeed) ownSession() command.SessionID {
	if opened := f.session.Load(); opened != nil {
		return *opened
	}
	return command.SessionID{}
}
