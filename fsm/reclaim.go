package fsm

import (
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// These constants are part of machine version 9. Both limits exceed what the effort budget lets one
// request add. They matter only when many small rows must make room for large ones.
const (
	reclaimSlice     = 32
	maxReclaimedRows = 1 << 19
	maxReclaimedKeys = 1 << 17
)

// reclaim ends an entry by freeing as much memory as the entry has added, if clean-up is pending.
// One command can discard far more than an Expire command removes. With this rule, such garbage
// cannot make the state grow, and the work is proportional to that of the entry.
func (m *machine) reclaim(commands int) {
	s := m.state
	if !s.atLeast(versions.Isolation) {
		return
	}
	defer func(last meter) { s.meter = last }(s.meter) // no command pays for this
	if s.garbage.Len() > 0 {
		m.undoGrowth(maxReclaimedRows, s.collectGarbage)
	}
	if s.anythingDue() && s.dueDeadlines() > command.ExpireSlice {
		e := m.begin(command.Position{Index: s.index, Offset: uint32(commands)}, command.Request{})
		m.undoGrowth(maxReclaimedKeys, e.expireInOrder)
		e.settle()
		e.publish()
	}
}

// undoGrowth calls remove until the state is no larger than before the entry, or stops shrinking.
func (m *machine) undoGrowth(limit int, remove func(allowance int) (unused int)) {
	used := func() int64 {
		m.state.journal.Settle()
		return m.state.memoryUsage().Used
	}
	for size := used(); size > m.entry.memory.Used && limit > 0; {
		limit -= reclaimSlice - remove(reclaimSlice)
		before := size
		if size = used(); size >= before {
			return
		}
	}
}
