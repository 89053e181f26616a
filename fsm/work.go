package fsm

import (
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// work tracks what one command has done. The machine runs one command at a time, so a script or
// transaction must be bounded as a whole, in rows rather than calls. An op that would exceed the
// limit is rejected before it starts. From machine version 8 on, effort is the only budget.
type work struct {
	rows int
	// steps counts work that has its own limit: script steps and visited partitions.
	steps int
}

// Weights in rows. These constants are part of machine version 6.
const (
	rowsPerName     = 8 // per changed name
	rowsPerOp       = 4 // per op in a script or transaction
	rowsPerStored   = 7 // per member copied to another key
	rowsPerPopped   = 5 // per member popped from a set or sorted set
	rowsPerCut      = 4 // per member removed but not returned
	rowsPerMoved    = 2 // per item moved within its list
	rowsPerScore    = 2 // per member read with its score
	rowsPerCombined = 3 // per returned member of a combination of sorted sets
	stepsPerRow     = 8

	longCommand = 64 * rowsPerName
	// longEntry is the total work of long commands after which an entry runs no further request.
	longEntry = command.MaxRowsPerCommand / 2
)

// weightedRows converts a number of elements to rows.
func (s *reader) weightedRows(elements, rowsPerElement int) int {
	if s.atLeast(versions.WeightedRows) {
		return elements * rowsPerElement
	}
	return elements
}

// countWork records the command if it was long, even if it is undone.
func (e *effects) countWork() {
	rows := min(e.work.rows, command.MaxRowsPerCommand) + e.work.steps/stepsPerRow +
		len(e.changes.list)*rowsPerName + int(e.ops)*rowsPerOp
	s := e.m.state
	if s.atLeast(versions.Isolation) {
		s.meter.spent = max(s.meter.spent, s.meter.measured)
	}
	rows = max(rows, int(s.meter.spent/effortOfRow))
	entry := &e.m.entry
	if rows >= longCommand {
		entry.long, entry.longWork = append(entry.long, int(e.position.Offset)), entry.longWork+rows
	}
}

// mustDefer reports whether a command must wait for a later entry. The leader cannot predict how
// long a script runs, and may put hundreds into one entry. Keepalives and housekeeping have no
// request number and always run.
func (m *machine) mustDefer(c command.Command) bool {
	return m.entry.longWork >= longEntry && !c.Request.IsZero() &&
		m.state.atLeast(versions.WeightedRows)
}

// charge adds the estimated rows of a read. It rejects the read that exceeds the limit and all
// later ones.
func (w *work) charge(s *reader, op command.Op) *command.Reply {
	if s.atLeast(versions.Capacity) {
		return nil // the read meters the rows that it actually visits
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

// spend adds the rows that a write is about to visit in addition to those that it names, and
// rejects the write if they exceed the limit. A script that contains such a write is undone
// entirely.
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

// spendOn is spend for a command that reads whole collections.
func (e *effects) spendOn(names []command.Name) *command.Reply {
	for _, name := range names {
		e.touch(keyOf(name))
	}
	return e.spend(e.m.state.sizeOfAll(names))
}

// Rows estimates how many rows a read-only Redis command would visit in the current state.
func (h *Machine) Rows(op command.Op) int {
	m := machineOf(h)
	s := m.read()
	defer s.close()
	return s.rowsOf(op)
}

// rowsOf estimates the rows that a read visits.
func (s *reader) rowsOf(op command.Op) int {
	if estimate := handlerOf(op).estimateRows; estimate != nil {
		return estimate(s, op)
	}
	return 1
}

// scanPageRows returns the rows that one page of a scan over total rows visits. Before machine
// version 4 this is always the requested page size.
func (s *reader) scanPageRows(count int64, total int) int {
	page := int(min(max(1, count), command.MaxScanCount))
	if s.atLeast(versions.CompactLocks) {
		return min(page, 1+total)
	}
	return page
}

// sizeOf returns the number of elements in the named collection.
func (s *reader) sizeOf(name command.Name) int {
	if record, _ := s.names.Get(keyOf(name)); record.parts != nil {
		return int(record.parts.size)
	}
	return 0
}

func (s *reader) sizeOfAll(names []command.Name) (size int) {
	for _, name := range names {
		size += s.sizeOf(name)
	}
	return size
}

// overdue estimates the rows that have expired but are not removed yet, up to limit. DBSIZE visits
// only these.
func (s *reader) overdue(limit int) (rows int) {
	end := func(id command.SessionID) {
		session, _ := s.sessions.Get(id)
		rows += 1 + int(session.holds) + int(session.waiters)
	}
	s.deadlines.All(func(due deadlineKey, _ none) bool {
		switch {
		case due.at > s.now:
			return false
		case due.class == deadlineSession:
			end(due.id)
		default:
			rows++
		}
		return rows < limit
	})
	s.dying.All(func(id command.SessionID, _ none) bool {
		end(id)
		return rows < limit
	})
	return min(rows+s.minimumsEndedBy(s.now), limit)
}
