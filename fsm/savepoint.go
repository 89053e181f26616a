package fsm

import (
	"github.com/coordd/coordd/fsm/command"
)

// begin starts recording the changes of a command.
func (s *state) begin() {
	s.journal.Begin()
	s.beganAt = s.revision
}

// keep ends the recording and keeps the changes.
func (s *state) keep() { s.journal.End() }

// rollBack ends the recording and undoes the changes.
func (s *state) rollBack() {
	s.rollBackTo(0, s.beganAt)
	s.journal.End()
}

func (s *state) rollBackTo(mark int, revision uint64) {
	s.journal.RollBackTo(mark)
	s.hints.forget()
	s.revision = revision
}

// savepoint marks a point in the running command to which it can be rolled back.
type savepoint struct {
	steps    int
	revision uint64
	events   int
	freed    int
	changes  changesMark
	acquires command.WaiterID
	acquired string
	briefly  bool
	members  int
	traced   int
}

func (e *effects) savepoint() savepoint {
	s := e.m.state
	return savepoint{
		steps: s.journal.Mark(), revision: s.revision, events: len(e.m.entry.events),
		freed: len(e.freed), changes: e.changes.mark(), acquires: e.acquires, acquired: e.acquired,
		briefly: e.briefly, members: len(e.members), traced: len(e.m.tracer.Steps),
	}
}

// undoTo undoes what the command did after the savepoint.
func (e *effects) undoTo(p savepoint) {
	e.m.state.rollBackTo(p.steps, p.revision)
	clear(e.m.entry.events[p.events:])
	e.m.entry.events, e.freed = e.m.entry.events[:p.events], e.freed[:p.freed]
	e.acquires, e.acquired, e.briefly = p.acquires, p.acquired, p.briefly
	e.members = e.members[:p.members]
	e.changes.backTo(p.changes)
	e.m.tracer.truncate(p.traced)
}
