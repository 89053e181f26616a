package fsm

import (
	"strconv"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/longdouble"
)

func (e *effects) hashSet(op command.HashSet) command.Reply {
	if op.IfAbsent && e.isLocked(op.Name) {
		return command.Integer(0)
	}
	key, record, problem := e.openCollection(op.Name, command.Hash)
	if problem == nil {
		problem = checkCapacity(record, len(op.Fields))
	}
	if problem != nil {
		return *problem
	}
	if op.IfAbsent && record.parts != nil {
		for _, pair := range op.Fields {
			if e.m.state.members.Has(memberKeyOf(record.parts.id, pair.Field)) {
				return command.Integer(0)
			}
		}
	}
	record = e.beginCollection(key, record, command.Hash)
	var added int64
	for _, pair := range op.Fields {
		if e.putMember(&record, pair.Field, pair.Value) {
			added++
		}
	}
	e.storeCollection(key, record)
	if op.Reply == command.HashReplyStatus {
		return command.OK()
	}
	return command.Integer(added)
}

// openField is openCollection for a field that is incremented. It also returns the field's value,
// or "0".
func (e *effects) openField(
	name command.Name,
	field []byte,
) (key nameKey, record nameRecord, present string, problem *command.Reply) {
	key, record, problem = e.openCollection(name, command.Hash)
	if problem != nil || record.parts == nil {
		return key, record, "0", problem
	}
	member, exists := e.m.state.members.Get(memberKeyOf(record.parts.id, field))
	if !exists {
		return key, record, "0", nil
	}
	return key, record, e.m.state.storedText(member.value), nil
}

// putField stores the new value of a counter. An existing field keeps its token.
func (e *effects) putField(key nameKey, record nameRecord, field []byte, value string) {
	record = e.beginCollection(key, record, command.Hash)
	fieldKey := memberKeyOf(record.parts.id, field)
	if member, exists := e.m.state.members.Get(fieldKey); exists {
		e.alterMember(fieldKey, member, []byte(value))
	} else {
		e.putMember(&record, field, []byte(value))
	}
	e.storeCollection(key, record)
}

func (e *effects) hashIncrement(op command.HashIncrement) command.Reply {
	key, record, stored, problem := e.openField(op.Name, op.Field)
	if problem != nil {
		return *problem
	}
	present, ok := strictInteger(stored)
	if !ok {
		return command.Errorf(command.CodeGeneric, "hash value is not an integer")
	}
	sum := present + op.Delta
	if op.Delta > 0 && sum < present || op.Delta < 0 && sum > present {
		return command.Errorf(command.CodeGeneric, "increment or decrement would overflow")
	}
	e.putField(key, record, op.Field, strconv.FormatInt(sum, 10))
	return command.Integer(sum)
}

func (e *effects) hashIncrementBy(op command.HashIncrementBy) command.Reply {
	key, record, stored, problem := e.openField(op.Name, op.Field)
	if problem != nil {
		return *problem
	}
	present, presentOK := e.m.state.parseFloat(stored)
	delta, deltaOK := e.m.state.parseFloat(op.Delta)
	if !presentOK || !deltaOK {
		return command.Errorf(command.CodeGeneric, "hash value is not a float")
	}
	sum, ok := longdouble.Sum(present, delta)
	if !ok {
		return command.Errorf(command.CodeGeneric, "increment would produce NaN or Infinity")
	}
	value := longdouble.Format(sum)
	e.putField(key, record, op.Field, value)
	return text(value)
}
