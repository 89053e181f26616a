package inspection

import (
	"math/bits"
	"slices"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
)

// minIdentityBytes keeps flags and counts among a script's arguments from identifying a holder.
const minIdentityBytes = 2

// request is the command whose steps are being processed. Steps between commands have no ops.
type request struct {
	number uint64
	from   connection
	ops    []command.Op // the command, or those of its transaction
	steps  []fsm.TraceStep

	// These are computed on first use. The lists are sorted.
	hasValues, hasKeys, hasCall bool
	call                        uint64
	values                      []uint64 // script arguments and compared values
	read, expiring              []keyHash
	single                      [1]command.Op
}

func (q *request) begin(traced *fsm.TraceRequest, steps []fsm.TraceStep) {
	q.number++
	q.from, q.steps = connection{traced.Node, traced.Lane}, steps
	q.hasValues, q.hasKeys, q.hasCall = false, false, false
	q.single[0], q.ops = traced.Op, q.single[:]
	if transaction, is := traced.Op.(command.Transaction); is {
		q.ops = transaction.Ops
	}
}

func scriptOf(op command.Op) (script command.Script, is bool) {
	switch confined := op.(type) {
	case command.Confined:
		op = confined.Op
	case command.GlobConfined:
		op = confined.Op
	}
	script, is = op.(command.Script)
	return script, is
}

// presents reports whether the request passes the value to a script, compares a key with it, writes
// it to a key that must exist, or removes it from a collection.
func (q *request) presents(identity uint64) bool {
	if !q.hasValues {
		q.values, q.hasValues = q.values[:0], true
		for _, op := range q.ops {
			switch op := op.(type) {
			case command.DeleteIf:
				q.values = append(q.values, hashBytes(op.Operand))
			case command.Set:
				if value, renews := renewedValue(&op); renews {
					q.values = append(q.values, hashBytes(value))
				}
			case command.MemberRemove:
				q.addValues(op.Members)
			default:
				script, _ := scriptOf(op)
				q.addValues(script.Arguments)
			}
		}
		slices.Sort(q.values)
	}
	_, found := slices.BinarySearch(q.values, identity)
	return found
}

// renewedValue returns the value of a SET that has the form of a renewal.
func renewedValue(op *command.Set) (value []byte, renews bool) {
	return op.Value, op.Condition == command.IfPresent && op.Expiry.Mode != command.ExpiryClear ||
		op.Condition == command.IfEqual && string(op.Value) == string(op.Operand)
}

func (q *request) addValues(values [][]byte) {
	for _, value := range values {
		if len(value) >= minIdentityBytes {
			q.values = append(q.values, hashBytes(value))
		}
	}
}

// acquires reports whether the request takes a lock by writing a value or member: it has checked
// the key, has been given the value, and sets a TTL.
func (q *request) acquires(key keyHash, identity uint64) bool {
	if !q.presents(identity) {
		return false
	}
	read, expires := q.uses(key)
	return read && expires
}

// watches reports whether the request is a transaction that depends on what its client has read.
func (q *request) watches(key keyHash) bool {
	if _, is := q.single[0].(command.Transaction); !is || q.fingerprint() != 0 {
		return false
	}
	read, _ := q.uses(key)
	return read
}

// uses reports whether the request reads the key, and whether it gives it a TTL.
func (q *request) uses(key keyHash) (read, expires bool) {
	if !q.hasKeys {
		q.read, q.expiring, q.hasKeys = q.read[:0], q.expiring[:0], true
		for i := range q.steps {
			if step := &q.steps[i]; step.Kind == fsm.TraceRead {
				q.read = append(q.read, hashName(step.Name))
			} else if step.SetsTTL {
				q.expiring = append(q.expiring, hashName(step.Name))
			}
		}
		slices.Sort(q.read)
		slices.Sort(q.expiring)
	}
	_, read = slices.BinarySearch(q.read, key)
	_, expires = slices.BinarySearch(q.expiring, key)
	return read, expires
}

// fingerprint identifies the request's script and its arguments. It is 0 without a script.
func (q *request) fingerprint() uint64 {
	if q.hasCall {
		return q.call
	}
	q.call, q.hasCall = 0, true
	for _, op := range q.ops {
		if script, is := scriptOf(op); is {
			q.call ^= hashBytes(script.Program)
			for _, argument := range script.Arguments {
				q.call = bits.RotateLeft64(q.call, 1) ^ hashBytes(argument)
			}
		}
	}
	return q.call
}

// noteOperator adds who forced the end of a hold, and why.
func (q *request) noteOperator(past *PastHold) {
	if past.Reason == fsm.ReasonForced {
		past.Actor, past.Why = q.operator()
	}
}

// operator returns who sent a forced unlock, and why.
func (q *request) operator() (actor, why string) {
	force, _ := q.single[0].(command.ForceUnlock)
	if conditional, is := q.single[0].(command.ForceUnlockIf); is {
		force = conditional.Unlock
	}
	return force.Actor, force.Reason
}

// plainDelete returns the key of a DEL or UNLINK that is not part of a script or transaction, and
// has one key.
func (q *request) plainDelete() (name command.Name, is bool) {
	if op, is := q.single[0].(command.Delete); is && len(op.Names) == 1 {
		return op.Names[0], true
	}
	return name, false
}
