package fsm

import (
	"bytes"

	"github.com/coordd/coordd/fsm/command"
)

func wrongType() command.Reply {
	return command.Errorf(command.CodeWrongType,
		"Operation against a key holding the wrong kind of value")
}

// openCollection brings a name up to date, and refuses it when it cannot be written or holds
// something else.
func (e *effects) openCollection(
	name command.Name,
	of command.Collection,
) (nameKey, nameRecord, *command.Reply) {
	key, record, problem := e.openUnlocked(name)
	if problem == nil && !record.absent() && record.holding != holding(of) {
		wrong := wrongType()
		problem = &wrong
	}
	return key, record, problem
}

// roomFor refuses so many new elements when the collection would have too many.
func roomFor(record nameRecord, added int) *command.Reply {
	if record.parts != nil {
		added += int(record.parts.size)
	}
	return tooMany("elements of one key", added, command.MaxElements)
}

// beginCollection prepares a record for a change of its elements. One that comes into being is a
// grant of the name.
func (e *effects) beginCollection(
	key nameKey,
	old nameRecord,
	of command.Collection,
) nameRecord {
	if old.parts != nil {
		mine := *old.parts
		old.parts = &mine
		return old
	}
	s := e.m.state
	e.granted(key, old)
	return nameRecord{
		holding: holding(of), token: s.token(), queued: old.queued,
		parts: &parts{id: s.nextRevision()},
	}
}

// keepCollection stores a record whose elements have changed. A collection without elements is
// gone.
func (e *effects) keepCollection(key nameKey, record nameRecord) {
	if record.parts.size == 0 {
		e.end(key, record, ReasonDeleted)
		return
	}
	record.revision = e.m.state.nextRevision()
	e.store(key, record)
	e.wrote(key.name(), "")
}

// filled tells those who wait for an element that there are some.
func (e *effects) filled(key nameKey, count int64) {
	if count > 0 {
		e.event(Event{Type: EventFilled, Name: key.name(), Version: uint64(count)})
	}
}

// putMember gives a member a value. It is a grant of the member when it comes into being or its
// value becomes a different one, as with names (safety case S18).
func (e *effects) putMember(record *nameRecord, member, value []byte) (added bool) {
	s := e.m.state
	key := memberKeyOf(record.parts.id, member)
	s.meter.count(effortOfWrite + effortOfBytes(len(member)+len(value)))
	old, there := s.members.get(key)
	if there && bytes.Equal(old.value, value) {
		return false
	}
	if !there {
		record.parts.size++
	}
	e.members = append(e.members, key)
	s.members.put(key, memberRecord{bytes.Clone(value), s.token()})
	return !there
}

// alterMember changes the value of a member that keeps its token.
func (e *effects) alterMember(key memberKey, member memberRecord, value []byte) {
	e.m.state.meter.count(effortOfWrite + effortOfBytes(len(key.member)))
	e.m.state.members.put(key, memberRecord{value, member.token})
}

// removeMember takes a member out, if it is there.
func (e *effects) removeMember(record *nameRecord, member []byte) (old memberRecord, removed bool) {
	s := e.m.state
	key := memberKeyOf(record.parts.id, member)
	s.meter.count(effortOfRemoval + effortOfBytes(len(member)))
	if old, removed = s.members.get(key); removed {
		s.members.remove(key)
		record.parts.size--
		if record.holding == holdingSortedSet {
			s.scores.remove(scoreKey{key.collection, scoreOf(old), key.member})
		}
	}
	return old, removed
}

// isLocked reports that a native lock holds the name, or that it is reserved. What names a member
// is answered then as if there were none.
func (e *effects) isLocked(name command.Name) bool {
	record := e.touch(keyOf(name))
	return record.locked()
}

func (e *effects) memberRemove(op command.MemberRemove) command.Reply {
	if e.isLocked(op.Name) {
		return command.Integer(0)
	}
	key, record, problem := e.openCollection(op.Name, op.Type)
	switch {
	case problem != nil:
		return *problem
	case record.absent():
		return command.Integer(0)
	}
	record = e.beginCollection(key, record, op.Type)
	var count int64
	for _, member := range op.Members {
		if _, removed := e.removeMember(&record, member); removed {
			count++
		}
	}
	if count > 0 {
		e.keepCollection(key, record)
	}
	return command.Integer(count)
}
