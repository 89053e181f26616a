package fsm

import (
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/canonical"
	"github.com/coordd/coordd/fsm/internal/table"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// newOutageTable creates the table whose only row is the total of all outages, in milliseconds.
func newOutageTable(s *state) *table.Map[none, int64] {
	total := table.NewMap(s.journal, 31, func(none, none) int { return 0 },
		func(c *canonical.Coder, _ *none, milliseconds *int64) { c.Int(milliseconds) })
	total.Watch = func(_ none, _, after *int64) {
		s.outages = 0
		if after != nil {
			s.outages = *after
		}
	}
	return total
}

// elapsed returns the replicated time plus all outages. It never falls, and unlike now it includes
// the time in which the cluster could not commit. It equals now before machine version 16.
func (s *reader) elapsed() command.Instant { return s.now.Add(s.outages) }

func (e *effects) setOutages(op command.Outages) command.Reply {
	e.m.state.raiseOutages(op.TotalMilliseconds)
	return command.OK()
}

func (s *state) raiseOutages(total int64) {
	if total = min(total, maxClockOffset); total > s.outages {
		s.noteOutage(total - s.outages)
		s.outageTotal.Put(none{}, total)
	}
}

// Timeline is where the applied state stands in time.
type Timeline struct {
	// Term is the Raft term of the last entry, and Now its replicated time.
	Term uint64
	Now  command.Instant
	// ClockOffset is Unix time minus replicated time, in milliseconds.
	ClockOffset int64
	// CountsOutages reports that the machine version has command.Outages.
	CountsOutages bool
	// OutagesMs is the total that the leaders have committed with it.
	OutagesMs int64
}

// Timeline returns the clocks of the applied state.
func (h *Machine) Timeline() Timeline {
	s := machineOf(h).read()
	defer s.close()
	return Timeline{
		Term: s.term, Now: s.now, ClockOffset: s.clockOffset,
		CountsOutages: s.atLeast(versions.Jobs), OutagesMs: s.outages,
	}
}
