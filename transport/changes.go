package transport

import (
	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
)

// Changer is a Node that reports every change of a key, including those that Events omits.
type Changer interface {
	Node

	// TellChanges registers a callback that receives the events of each entry as soon as this node has
	// applied it, in log order. nil removes the callback and its cost. The callback runs on the
	// goroutine that applies the log, so it must return immediately and must not modify the events. A
	// call without events means that a snapshot replaced the state and anything may have changed.
	//
	// node is the session that owns this node's lanes; see fsm.Cause.
	TellChanges(callback func(node command.SessionID, events []fsm.Event))

	// Setting returns this node's current value of a replicated setting; see command.Setting.
	Setting(key string) string
}
