package fsm

import (
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// effort is what a Redis command costs, in about a nanosecond each. work refuses what can be told
// before a command begins. Effort is counted while it runs: over all parts of a script or
// transaction, with the bytes of the values and the steps of the patterns that it meets.
type effort int64

// These numbers, and the places that count them, are part of machine version 7.
const (
	mostEffort effort = 8_000_000 // the budget of version 7; later ones have effortBudget

	effortOfOp       effort = 500 // of a script or transaction
	effortOfScript   effort = 1000
	effortOfStep     effort = 35 // of a script
	effortOfMatching effort = 12 // one step of a pattern
	effortOfVisit    effort = 100
	effortOfLookup   effort = 200
	effortOfGrant    effort = 1700 // a key gets a new owner
	effortOfWrite    effort = 1200 // a key, its deadline, a member or its score
	effortOfEnd      effort = 1500 // of a key
	effortOfRemoval  effort = 1300 // of a member
	effortOfItem     effort = 380  // of a list: written or removed

	// effortOfRow converts to the rows that bound an entry, and a read while Apply waits.
	effortOfRow = mostEffort / command.MaxRowsPerCommand
)

// effortOfBytes is the effort of copying and hashing so many bytes.
func effortOfBytes(bytes int) effort { return effort(bytes) * 2 / 3 }

// effortOfEqual is the effort of bytes.Equal.
func effortOfEqual(a, b []byte) effort {
	if len(a) != len(b) {
		return 0
	}
	return effort(len(a)) / 8
}

// meter counts the effort of the running command. It is off for native commands and housekeeping,
// which have limits of their own and must not be refused, and whenever reads may run.
type meter struct {
	on     bool
	spent  effort
	budget effort
}

// exhausted is the panic that ends a command. meter.run recovers it.
type exhausted struct{}

// count adds effort, and does not return when that is too much.
func (m *meter) count(more effort) {
	if !m.on {
		return
	}
	if m.spent += more; m.spent > m.budget {
		panic(exhausted{})
	}
}

// run counts the effort of an op. When the budget ends first, done is false and the reply says so.
func (m *meter) run(budget effort, op func() command.Reply) (reply command.Reply, done bool) {
	*m = meter{on: true, budget: budget}
	defer func() {
		m.on = false
		switch cause := recover().(type) {
		case nil:
		case exhausted:
			reply = command.Errorf(command.CodeLimit, "this is too much work for one command, script "+
				"or transaction; the limit is an effort of %d; nothing was done", budget)
		default:
			panic(cause)
		}
	}()
	return op(), true
}

// metered reports whether the effort of op is counted in the log.
func (s *state) metered(op command.Op) bool {
	from := handlerOf(op).meteredFrom
	return from != 0 && s.atLeast(from)
}

// executeMetered is execute. When it is not done, the caller takes back what it has changed.
func (m *Machine) executeMetered(e *effects, op command.Op) (reply command.Reply, done bool) {
	s := m.state
	if !s.metered(op) {
		s.meter = meter{}
		return m.execute(e, op), true
	}
	budget := mostEffort
	if s.atLeast(versions.Capacity) {
		budget = effortBudget
	}
	return s.meter.run(budget, func() command.Reply {
		switch op.(type) {
		case command.MultiSet, command.Delete:
			e.expect(op)
		}
		return m.execute(e, op)
	})
}

// meter is that of the running command in the log, and the view's own outside of it.
func (v *view) meter() *meter {
	if v.live == nil {
		return &v.s.meter
	}
	return &v.own
}

// exert is visit for effort. It is false when a read that was to be brief is not.
func (v *view) exert(more effort) bool {
	v.meter().count(more)
	return v.live == nil || more < effortOfRow || v.pass(int(more/effortOfRow))
}

// matches is globMatch within a read. Its time may be that of a thousand rows.
func (v *view) matches(pattern, text string) bool {
	matches, steps := globSteps(pattern, text)
	v.exert(effort(steps) * effortOfMatching)
	return matches
}

// copied is a name or member as a reply.
func (v *view) copied(name string) command.Reply {
	v.exert(effortOfBytes(len(name)))
	return text(name)
}
