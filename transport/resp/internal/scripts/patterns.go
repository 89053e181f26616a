package scripts

import (
	"strings"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/script"
)

// isCompareAndDelete recognizes the script with which nearly every client releases a lock, in any
// of its spellings:
//
//	if redis.call("get", KEYS[1]) == ARGV[1] then return redis.call("del", KEYS[1]) else return 0 end
func isCompareAndDelete(p *script.Program) bool {
	if len(p.Functions) > 0 || len(p.Main) == 0 || len(p.Main) > 2 {
		return false
	}
	branch := &p.Main[0]
	if branch.Op != script.If || len(branch.Expressions) != 1 || !returns(branch.Blocks[0], isDelete) {
		return false
	}
	otherwise := p.Main[1:] // the statement after the if, or its else block
	switch {
	case len(branch.Blocks) == 2 && len(otherwise) == 0:
		otherwise = branch.Blocks[1]
	case len(branch.Blocks) == 2:
		return false
	}
	condition := &branch.Expressions[0]
	if condition.Op != script.Equal || !returns(otherwise, isZero) {
		return false
	}
	left, right := &condition.Operands[0], &condition.Operands[1]
	return callsOnKey(left, "get") && isFirst(right, script.Arguments) ||
		isFirst(left, script.Arguments) && callsOnKey(right, "get")
}

// leadingSet returns the arguments of the first call of a program that starts as below, or nil.
// The rest of such a program runs only if the key exists.
//
//	if redis.call("set", KEYS[1], ARGV[1], "NX", "PX", ARGV[3]) then
//		return redis.status_reply("OK")
//	end
func leadingSet(p *script.Program) []script.Expression {
	if len(p.Main) == 0 || p.Main[0].Op != script.If || !returns(p.Main[0].Blocks[0], isStatusOK) {
		return nil
	}
	call := &p.Main[0].Expressions[0]
	if !calls(call, script.RedisCall) || len(call.Operands) < 5 {
		return nil
	}
	for i := range call.Operands {
		if e := &call.Operands[i]; e.Op != script.Text && !isInput(e) {
			return nil
		}
	}
	return call.Operands
}

// returns reports whether a block consists of the return of one matching value.
func returns(block []script.Statement, matches func(*script.Expression) bool) bool {
	return len(block) == 1 && block[0].Op == script.Return && len(block[0].Expressions) == 1 &&
		matches(&block[0].Expressions[0])
}

func calls(e *script.Expression, builtin script.Builtin) bool {
	return e.Op == script.CallBuiltin && script.Builtin(e.Place) == builtin
}

func isStatusOK(e *script.Expression) bool {
	return calls(e, script.RedisStatusReply) && len(e.Operands) == 1 &&
		e.Operands[0].Op == script.Text && e.Operands[0].Text == "OK"
}

func isZero(e *script.Expression) bool { return e.Op == script.Number && e.Number == 0 }

func isDelete(e *script.Expression) bool { return callsOnKey(e, "del") || callsOnKey(e, "unlink") }

// callsOnKey recognizes redis.call(name, KEYS[1]).
func callsOnKey(e *script.Expression, name string) bool {
	return calls(e, script.RedisCall) && len(e.Operands) == 2 && e.Operands[0].Op == script.Text &&
		strings.EqualFold(e.Operands[0].Text, name) && isFirst(&e.Operands[1], script.Keys)
}

// isInput recognizes KEYS[n] and ARGV[n].
func isInput(e *script.Expression) bool {
	if e.Op != script.Index || e.Operands[1].Op != script.Number {
		return false
	}
	table, n := e.Operands[0].Op, e.Operands[1].Number
	return (table == script.Keys || table == script.Arguments) &&
		n >= 1 && n <= command.MaxScriptArguments && n == float64(int(n))
}

// isFirst recognizes KEYS[1] or ARGV[1].
func isFirst(e *script.Expression, table script.ExpressionOp) bool {
	return isInput(e) && e.Operands[0].Op == table && e.Operands[1].Number == 1
}
