package fsm

import (
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// work is what one command may still do. The machine runs one command at a time, so what a script
// or a transaction asks for must be bounded as a whole, in rows and not in calls. What would go
// beyond is refused before it begins. From machine version 8 on, effort is the only budget.
type work struct {
	rows int
	// steps is what has a limit of its own: the steps of scripts, and partitions that were looked at.
	steps int
}

// What counts as several rows. These numbers are part of machine version 6.
const (
	rowsPerName     = 8 // that a command changes
	rowsPerOp       = 4 // of a script or transaction
	rowsPerStored   = 7 // member that a command copies to another key
	rowsPerPopped   = 5 // member that is taken out of a set or sorted set, and answered
	rowsPerCut      = 4 // member that is only taken out
	rowsPerMoved    = 2 // item that moves within its list
	rowsPerScore    = 2 // member that is read with its score
	rowsPerCombined = 3 // member of a combination of sorted sets that is answered
	stepsPerRow     = 8

	longCommand = 64 * rowsPerName
	// longEntry is the work of long commands after which an entry runs no other request.
	longEntry = command.MaxRowsPerCommand / 2
)

// weighed is the rows that so many elements count for.
func (s *state) weighed(elements, rowsPerElement int) int {
	if s.atLeast(versions.WeightedRows) {
		return elements * rowsPerElement
	}
	return elements
}

// countWork notes a command that was long, whether or not it stands.
func (e *effects) countWork() {
	rows := min(e.work.rows, command.MaxRowsPerCommand) + e.work.steps/stepsPerRow +
		len(e.changes.list)*rowsPerName + int(e.ops)*rowsPerOp
	rows = max(rows, int(e.m.state.meter.spent/effortOfRow))
	if entry := &e.m.entry; rows >= longCommand {
		entry.long, entry.longWork = append(entry.long, int(e.position.Offset)), entry.longWork+rows
	}
}

// hasDoneEnough reports that a command must wait for another entry. A leader cannot tell how long a
// script runs, and may put hundreds into one entry. Keepalives and housekeeping have no request
// number, and always run.
func (m *Machine) hasDoneEnough(c command.Command) bool {
	return m.entry.longWork >= longEntry && !c.Request.IsZero() &&
		m.state.atLeast(versions.WeightedRows)
}

// charge takes the rows that a read will visit, and refuses the read that goes beyond, and all that
// follow it.
func (w *work) charge(s *state, op command.Op) *command.Reply {
	if s.atLeast(versions.Capacity) {
		return nil // the read counts the effort of the rows that it does visit
	}
	if w.rows <= command.MaxRowsPerCommand {
		w.rows += s.rowsOf(op)
	}
	return w.exceeded()
}

func (w *work) exceeded() *command.Reply {
	if w.rows <= command.MaxRowsPerCommand {
		return nil
	}
	problem := command.Errorf(command.CodeLimit, "a script or transaction may look at %d keys, and "+
		"this one wants more; use SCAN, outside of it", command.MaxRowsPerCommand)
	return &problem
}

// spend takes the rows that a write is about to visit beside those that it names, and refuses the
// write that goes beyond. Nothing of a script that asks for it stays.
func (e *effects) spend(rows int) *command.Reply {
	if s := e.m.state; s.atLeast(versions.Capacity) {
		s.meter.count(effort(rows) * effortOfVisit)
		return nil
	}
	if e.work.rows <= command.MaxRowsPerCommand {
		e.work.rows += rows
	}
	problem := e.work.exceeded()
	if problem != nil && e.m.state.atLeast(versions.WeightedRows) {
		*problem = command.Errorf(command.CodeLimit, "this would visit or change too many elements "+
			"for one command, script or transaction; it was not done: take fewer at a time")
	}
	if problem != nil && e.inScript {
		e.refusal = problem
	}
	return problem
}

// spendOn is spend for a command that looks at whole collections.
func (e *effects) spendOn(names []command.Name) *command.Reply {
	for _, name := range names {
		e.touch(keyOf(name))
	}
	return e.spend(e.m.state.sizeOfAll(names))
}

// Rows is about how many rows a Redis command that only reads would visit now.
func (m *Machine) Rows(op command.Op) int {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.state.rowsOf(op)
}

// rowsOf estimates the rows that a read visits.
func (s *state) rowsOf(op command.Op) int {
	if estimate := handlerOf(op).estimateRows; estimate != nil {
		return estimate(s, op)
	}
	return 1
}

// wanted is how many rows a page of a scan visits, of so many that there are. Until machine version
// 4 it was as many as the page may have.
func (s *state) wanted(count int64, there int) int {
	page := int(min(max(1, count), command.MaxScanCount))
	if s.atLeast(versions.CompactLocks) {
		return min(page, 1+there)
	}
	return page
}

// sizeOf is how many elements the collection of a name has.
func (s *state) sizeOf(name command.Name) int {
	if record, _ := s.names.get(keyOf(name)); record.parts != nil {
		return int(record.parts.size)
	}
	return 0
}

func (s *state) sizeOfAll(names []command.Name) (size int) {
	for _, name := range names {
		size += s.sizeOf(name)
	}
	return size
}

// overdue is about how many rows have ended and are still there, at most so many: DBSIZE looks at
// these, and at no others.
func (s *state) overdue(most int) (rows int) {
	end := func(id command.SessionID) {
		session, _ := s.sessions.get(id)
		rows += 1 + int(session.holds) + int(session.waiters)
	}
	s.deadlines.all(func(due deadlineKey, _ none) bool {
		switch {
		case due.at > s.now:
			return false
		case due.class == deadlineSession:
			end(due.id)
		default:
			rows++
		}
		return rows < most
	})
	s.dying.all(func(id command.SessionID, _ none) bool {
		end(id)
		return rows < most
	})
	return min(rows, most)
}
