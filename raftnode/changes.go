package raftnode

import (
	"sync/atomic"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
)

var _ transport.Changer = (*Node)(nil)

// changes tells a door what entries did, while it wants to know.
type changes struct {
	tell    atomic.Pointer[func(node command.SessionID, events []fsm.Event)]
	session atomic.Pointer[command.SessionID] // the last that this node opened
}

// TellChanges implements transport.Changer.
func (n *Node) TellChanges(tell func(node command.SessionID, events []fsm.Event)) {
	if tell == nil {
		n.changes.tell.Store(nil)
		return
	}
	n.changes.tell.Store(&tell)
}

// Setting implements transport.Changer.
func (n *Node) Setting(key string) string { return n.machine.Setting(key) }

// ran tells the events of an entry. It must be called before anybody learns that the entry was run:
// who reads afterwards then knows that what is told later is newer.
// It reports whether they were told.
func (c *changes) ran(events []fsm.Event) bool { return len(events) > 0 && c.pass(events) }

// replaced tells that the state is another one.
func (c *changes) replaced() { c.pass(nil) }

func (c *changes) pass(events []fsm.Event) bool {
	tell := c.tell.Load()
	if tell == nil {
		return false
	}
	session := command.SessionID{}
	if opened := c.session.Load(); opened != nil {
		session = *opened
	}
	(*tell)(session, events)
	return true
}
