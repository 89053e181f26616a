package fsm

import (
	"math"
	"math/big"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/longdouble"
	"github.com/coordd/coordd/fsm/internal/versions"
	"github.com/coordd/coordd/fsm/script"
)

// From machine version 8 on, a Redis command, script or transaction has one effort budget. The
// other limits bound sizes. These constants are part of that version.
const (
	// effortBudget is several times what Redisson needs for 10,000 holders or waiters. It stops an
	// endless script after about half a second.
	effortBudget effort = 250_000_000

	// effortOfArgument is added for each argument of a script's call, which may be a key to look up.
	effortOfArgument effort = 150
	// effortOfArgumentByte is high because the state may keep the byte. It bounds what one script
	// can add to the state.
	effortOfArgumentByte effort = 4
	effortOfFloat        effort = 8000 // per number that INCRBYFLOAT or HINCRBYFLOAT parses
	effortOfFloatDigit   effort = 150  // per character, and per binary digit before the point

	// maxScriptMemoryBytes bounds what one script allocates for strings and tables. Nothing is
	// freed while it runs.
	maxScriptMemoryBytes = 32 << 20
	// maxScriptCallDepth bounds recursion, and with it the stack of the interpreter.
	maxScriptCallDepth = 1000
	// maxWriteReplyBytes bounds the reply to a request that writes. The reply is remembered for a
	// retry, and must fit into one frame between nodes.
	maxWriteReplyBytes = 4 << 20
)

// scriptBudget returns the limits that the interpreter enforces itself. From version 8 on, the
// meter stops a script long before it reaches the step or call limit.
func (s *reader) scriptBudget() script.Budget {
	switch {
	case s.atLeast(versions.Capacity):
		return script.Budget{
			Steps: math.MaxInt32, Calls: math.MaxInt32, Bytes: maxScriptMemoryBytes,
			Depth: maxScriptCallDepth, Whole: true, Weighted: true, Extended: true,
			Corrected: s.atLeast(versions.Isolation),
		}
	case s.atLeast(versions.BoundedWork):
		return script.WholeBudget
	}
	return script.DefaultBudget
}

// maxElements returns the limit on the keys or elements of a command, the commands or watched keys
// of a transaction, and the arguments of a script. The three limits of older versions are equal.
func (s *state) maxElements() int {
	if s.atLeast(versions.Capacity) {
		return command.MaxElementsPerRequest
	}
	return command.MaxNamesPerCommand
}

// maxRows returns the number of rows after which a write can stop searching, because it will be
// rejected.
func (s *state) maxRows() int {
	if s.atLeast(versions.Capacity) {
		return command.MaxElements
	}
	return command.MaxRowsPerCommand
}

// countExtra counts effort that version 7 ignores.
func (s *state) countExtra(more effort) {
	if s.atLeast(versions.Capacity) {
		s.meter.count(more)
	}
}

// parseFloat calls longdouble.Parse and counts the effort of parsing the number and of formatting a
// sum of its magnitude.
func (s *state) parseFloat(text string) (*big.Float, bool) {
	number, ok := longdouble.Parse(text)
	digits := longdouble.MaxTextBytes
	if ok {
		exponent := number.MantExp(nil)
		digits = len(text) + max(exponent, -exponent)
	}
	s.countExtra(effortOfFloat + effort(digits)*effortOfFloatDigit)
	return number, ok
}

// readMetered runs a read outside the log. Ops whose work is not bounded by the size of the data
// get the same budget as in the log.
func (v *view) readMetered(op command.Op) command.Reply {
	if unbounded := handlerOf(op).unbounded; unbounded == nil || !unbounded(op) ||
		!v.s.atLeast(versions.Capacity) {
		return v.read(op)
	}
	reply, _ := v.s.meter.run(effortBudget, true, func() command.Reply { return v.read(op) })
	v.bytes = max(v.bytes, int(replySize(&reply))) // a script can return more than it has read
	return reply
}

// writeReplyTooLong applies the reply size limit of the state's version.
func (s *state) writeReplyTooLong(op command.Op, reply command.Reply) *command.Reply {
	if !s.atLeast(versions.Capacity) {
		return replyTooLong(op, reply)
	}
	size := replySize(&reply)
	if size <= maxWriteReplyBytes || !memorable(op) {
		return nil
	}
	return writeReplyError(size)
}

// requestReplyTooLong is writeReplyTooLong for the reply to the whole request.
func (e *effects) requestReplyTooLong(op command.Op, reply command.Reply) *command.Reply {
	if e.replyBytes > maxWriteReplyBytes && e.m.state.atLeast(versions.Capacity) {
		return writeReplyError(e.replyBytes)
	}
	return e.m.state.writeReplyTooLong(op, reply)
}

func writeReplyError(size int64) *command.Reply {
	problem := command.Errorf(command.CodeLimit, "the answer would take %d bytes, and the limit for "+
		"a request that writes is %d; nothing was done: read in a command of its own",
		size, maxWriteReplyBytes)
	return &problem
}

// replySize is like replyCost, but cannot overflow and counts the full length of errors, which a
// script can make arbitrarily long.
func replySize(reply *command.Reply) int64 {
	size := int64(replyFixedCost + len(reply.Text))
	if reply.IsError() {
		size = max(size, replyFixedCost+maxRememberedError)
	}
	for i := range reply.Elements {
		size += replySize(&reply.Elements[i])
	}
	return size
}
