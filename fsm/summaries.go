package fsm

import (
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/table"
)

// NameSummary describes a name of database 0 that is held, reserved or waited for.
type NameSummary struct {
	Name string
	// Kind is the mode of a native lock, the type of a Redis key as TYPE reports it, or "reserved".
	Kind     string
	Native   bool
	Token    command.Token
	Deadline command.Instant // 0 for none
	Holders  int             // native holders, or the elements of a collection; 1 for a string
	Queued   int
	Value    []byte // of a string; it must not be modified

	// These describe the oldest native hold.
	Since   command.Instant
	Hold    command.WaiterID
	Session command.SessionID
	Client  string
	Owner   string

	state any // a frozen *reader; see Machine.impl
	parts *parts
}

// membersOf returns a new reader, because several goroutines may use copies of a summary.
func membersOf(n *NameSummary) *table.FlatReader[memberKey, memberRecord] {
	return n.state.(*reader).members.Reader(new(table.View))
}

// Members returns the first members of a hash, set or sorted set, at most limit.
func (n *NameSummary) Members(limit int) (members []string) {
	if n.parts == nil {
		return nil
	}
	membersOf(n).From(memberKey{collection: n.parts.id}, func(key memberKey, _ memberRecord) bool {
		if key.collection != n.parts.id || len(members) == limit {
			return false
		}
		members = append(members, key.member)
		return true
	})
	return members
}

// HasMember reports whether a hash, set or sorted set has the member.
func (n *NameSummary) HasMember(member string) (found bool) {
	if n.parts != nil {
		_, found = membersOf(n).Get(memberKeyOf(n.parts.id, []byte(member)))
	}
	return found
}

// SummarizeNames calls yield for every name of database 0, in no particular order. It reads a
// frozen copy of the state, so it does not block Apply. The pointer is valid only during the call,
// but the summary may be copied. It returns the log index and the time of that state. If
// pattern is a glob without wildcards, it visits only that name; other patterns are ignored.
func (h *Machine) SummarizeNames(
	pattern string, yield func(*NameSummary),
) (index uint64, now command.Instant) {
	m := machineOf(h)
	s := m.readFrozen()
	v := &view{s: s, clock: s.now, outside: &m.reads}
	var summary NameSummary
	v.eachCandidate(nameKey{}, pattern, func(key nameKey, stored nameRecord) bool {
		if record := v.judge(key, stored); !record.absent() {
			v.summarize(&summary, key, &record)
			yield(&summary)
		}
		return true
	})
	return s.index, s.now
}

func (v *view) summarize(n *NameSummary, key nameKey, record *nameRecord) {
	*n = NameSummary{
		Name: key.key, Token: record.token, Deadline: record.deadline, Queued: int(record.queued),
		state: v.s,
	}
	switch {
	case record.isCollection():
		n.Kind, n.Holders, n.parts = record.typeName(), int(record.parts.size), record.parts
	case record.isRedis():
		n.Kind, n.Holders, n.Value = record.typeName(), 1, record.value
	case record.holding == holdingHolds:
		lock := v.s.lock(key)
		hold, _ := v.s.acquires.Get(record.waiter)
		session, _ := v.s.sessions.Get(record.session)
		n.Kind, n.Native, n.Holders = v.modeOf(*record, lock), true, int(lock.live)
		n.Since, n.Hold, n.Owner = hold.since, record.waiter, hold.owner
		n.Session, n.Client = record.session, session.clientName
	default:
		n.Kind, n.Native = "reserved", true
	}
}

// ClientSessions counts the live sessions of clients. Unlike Counts, it omits those of nodes.
func (h *Machine) ClientSessions() (count int) {
	m := machineOf(h)
	s := m.readFrozen()
	s.sessions.From(command.SessionID{}, func(_ command.SessionID, session sessionRecord) bool {
		if !session.node && !session.ended(s.now) {
			count++
		}
		return true
	})
	return count
}
