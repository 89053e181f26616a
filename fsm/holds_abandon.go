package fsm

import (
	"bytes"

	"github.com/coordd/coordd/fsm/command"
)

// whyAbandoned distinguishes a node's own cancel from that of a client, in events and replies.
const whyAbandoned = "abandoned by its node"

// abandonWait ends a wait, but leaves a hold alone.
func (e *effects) abandonWait(op command.HoldAbandon) command.Reply {
	s := e.m.state
	if a, found := s.acquires.Get(op.Waiter); found && a.stage == stageWaiting && a.has(op.Name) {
		first := len(e.m.entry.events)
		e.dropClaim(op.Waiter, a, ReasonCancelled)
		for i := first; i < len(e.m.entry.events); i++ {
			if event := &e.m.entry.events[i]; event.Type == EventWaiterGone {
				event.Why = whyAbandoned
			}
		}
		return command.OK()
	}
	granted, held := s.outcomeOf(op.Name, op.Waiter)
	if !held {
		return command.Nil()
	}
	e.acquires, e.acquired, e.briefly = op.Waiter, op.Name, true
	return granted
}

// IsAbandoned reports whether a result of [Machine.WaiterOutcome] means that a node ended the wait
// with [command.HoldAbandon]. Another request that shared the wait may then queue again.
func IsAbandoned(outcome command.Reply) bool {
	return outcome.Code == command.CodeCancelled && bytes.HasSuffix(outcome.Text, []byte(whyAbandoned))
}
