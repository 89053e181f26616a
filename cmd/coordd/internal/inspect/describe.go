package inspect

import (
	"fmt"
	"reflect"

	"github.com/coordd/coordd/fsm/command"
)

// kindName is a kind's word, or its number when this build does not know it.
func kindName(kind command.Kind) string {
	if word := kind.Word(); word != "" {
		return word
	}
	return fmt.Sprintf("kind_%d", kind)
}

// Describe returns an op as an object whose first field is its kind. The "inspect" struct tags in
// package command name the other fields, and omit secrets and fields that only affect the reply.
func Describe(op command.Op) Fields {
	// A search of the log for a kind or a name must also find the commands within these wrappers.
	if heldUp, is := op.(command.HeldUp); is && heldUp.Op != nil {
		return append(Describe(heldUp.Op), Field{"held_up_since", heldUp.Index})
	}
	if late, is := op.(command.Late); is && late.Op != nil {
		return append(Describe(late.Op),
			Field{"held_up_grants_from", late.GrantsFrom}, Field{"held_up_writes_from", late.WritesFrom})
	}
	if conditional, is := op.(command.PoolIf); is && conditional.Op != nil {
		return append(Describe(conditional.Op), poolCondition(conditional))
	}
	if part, is := op.(command.PoolIfLatest); is && part.Op != nil {
		return append(Describe(part.Op), Field{"report", part.Number})
	}
	if numbered, is := op.(command.PoolJoinNumbered); is {
		return append(Describe(numbered.Unwrap()),
			Field{"number", numbered.Number}, Field{"low_water", numbered.LowWater})
	}
	fields := Fields{{"kind", kindName(op.Kind())}}
	if _, malformed := op.(command.Malformed); malformed {
		return append(fields, Field{"malformed", true})
	}
	return append(fields, fieldsOf(reflect.ValueOf(op))...)
}

// poolCondition returns the field of op that applies to its command.
func poolCondition(op command.PoolIf) Field {
	switch op.Op.(type) {
	case command.PoolEvict:
		return Field{"if_epoch", op.Epoch.String()}
	case command.PoolDelete:
		return Field{"if_version", op.Version}
	}
	return Field{"if_deletions", op.Deletions}
}

// fieldsOf tells the fields of an op, or of a struct in one.
func fieldsOf(op reflect.Value) (fields Fields) {
	for i := range op.NumField() {
		name := op.Type().Field(i).Tag.Get("inspect")
		if name != "-" && !meaningless(op.Interface(), name) {
			fields = append(fields, told(name, op.Field(i), op)...)
		}
	}
	return fields
}

// meaningless reports that another field says that this one does not count.
func meaningless(op any, name string) bool {
	compares := func(condition command.Condition) bool {
		return condition == command.IfEqual || condition == command.IfNotEqual
	}
	switch op := op.(type) {
	case command.Set:
		return name == "operand" && !compares(op.Condition)
	case command.DeleteIf:
		return name == "operand" && !compares(op.Condition)
	case command.Fence:
		return name == "value" && !op.HasValue
	}
	return false
}

// told tells one field. Some types have several members in the object.
func told(name string, field, op reflect.Value) Fields {
	one := func(value any) Fields { return Fields{{name, value}} }
	switch value := field.Interface().(type) {
	case command.Name:
		return nameFields(value)
	case []command.Name:
		return severalNames(value)
	case command.HoldRef:
		return Fields{{"token", value.Token}, {"waiter", position(value.Waiter)}}
	case command.Expiry:
		return expiryFields(value)
	case command.PoolMember, command.PoolCreate, command.PoolAlter:
		return fieldsOf(field)
	case command.ForceUnlock, command.JobRun:
		return fieldsOf(field)
	case command.HoldAcquire:
		if field.Kind() == reflect.Struct { // part of a JobAcquire, so a search for the name finds it
			return fieldsOf(field)
		}
		return one(Describe(value))
	case command.Fingerprint:
		return one(value.String())
	case command.PoolPolicy:
		if altered, some := op.Interface().(command.PoolAlterWithPolicy); some {
			return poolPolicy(value, altered.Fields)
		}
		return poolPolicy(value, command.AllPolicyFields)
	case command.PoolSettings:
		if altered, some := op.Interface().(command.PoolAlter); some {
			return poolSettings(value, altered.Fields)
		}
		return poolSettings(value, command.AllPoolFields)
	case string:
		if name == "lock" {
			return nameFields(command.Name{Key: value})
		}
		return one(Text(value))
	case []string:
		if name == "locks" {
			return Fields{{"names", texts(value)}, {"database", 0}}
		}
		return one(texts(value))
	case []byte:
		if name == "program_bytes" {
			return one(len(value))
		}
		return one(Text(value))
	case uint64:
		if name == "hash" {
			return one(fmt.Sprintf("%016x", value))
		}
	case command.Op:
		return one(Describe(value))
	}
	return one(plain(field))
}

// plain is the value of a field that is one member of the object.
func plain(field reflect.Value) any {
	switch value := field.Interface().(type) {
	case command.Credentials:
		return position(value.Session)
	case command.Position:
		return position(value)
	case []command.Position:
		return positions(value)
	case command.Condition:
		return conditionName(value)
	case []command.Condition:
		return conditionNames(value)
	case command.Mode:
		return value.String()
	case [][]byte:
		return texts(value)
	case []command.Op:
		all := make([]Fields, len(value))
		for i, op := range value {
			all[i] = Describe(op)
		}
		return all
	}
	if field.Kind() != reflect.Slice {
		return field.Interface()
	}
	all := make([]Fields, field.Len())
	for i := range all {
		all[i] = fieldsOf(field.Index(i))
	}
	return all
}
