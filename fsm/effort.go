package fsm

import "github.com/coordd/coordd/fsm/command"

// effort is what a Redis command costs, in about a nanosecond each. work refuses what can be told
// before a command begins. Effort is counted while it runs: over all parts of a script or
// transaction, with the bytes of the values and the steps of the patterns that it meets.
type effort int64

// These numbers, and the places that count them, are part of machine version 7.
const (
	mostEffort effort = 8_000_000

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
	on    bool
	spent effort
}

// exhausted is the panic that ends a command. It does not leave executeMetered.
type exhausted struct{}

// count adds effort, and does not return when that is too much.
func (m *meter) count(more effort) {
	if !m.on {
		return
	}
	if m.spent += more; m.spent > mostEffort {
		panic(exhausted{})
	}
}

// metered reports whether the limits of an op's arguments leave its effort open.
func metered(op command.Op) bool {
	switch op.(type) {
	case command.Transaction, command.Script, command.Delete, command.MultiSet, command.Scan,
		command.Keys:
		return true
	case command.Set, command.Numbered, command.HoldAcquire, command.HoldRelease:
		return false // the most frequent ones
	}
	since := command.SinceOf(op)
	return since == 3 || since == 4 // collections, and the scripts of confined users
}

// executeMetered is execute. When it is not done, the caller takes back what it has changed.
func (m *Machine) executeMetered(e *effects, op command.Op) (reply command.Reply, done bool) {
	s := m.state
	if s.meter = (meter{on: s.means(7) && metered(op)}); !s.meter.on {
		return m.execute(e, op), true
	}
	defer func() {
		s.meter.on = false
		switch cause := recover().(type) {
		case nil:
		case exhausted:
			reply = command.Errorf(command.CodeLimit, "this is too much work for one command, script "+
				"or transaction; nothing was done: take fewer keys, elements or bytes at a time")
		default:
			panic(cause)
		}
	}()
	return m.execute(e, op), true
}

// exert is visit for effort. It is false when a read that was to be brief is not.
func (v *view) exert(more effort) bool {
	if v.live == nil {
		v.s.meter.count(more)
		return true
	}
	return more < effortOfRow || v.visit(int(more/effortOfRow))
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
