package script

import "slices"

// onlyReads reports whether an extended program never writes. A function value can be called from
// anywhere, so redis.call and redis.pcall must occur only in direct calls of constant commands.
func (p *Program) onlyReads(lookup func(name string) (CommandInfo, bool)) bool {
	mayWrite := func(e *Expression) bool {
		if id := Builtin(e.Place); e.Op != CallBuiltin && e.Op != BuiltinValue ||
			id != RedisCall && id != RedisPCall {
			return false
		}
		if len(e.Operands) == 0 || e.Operands[0].Op != Text {
			return true
		}
		info, found := lookup(e.Operands[0].Text)
		return found && !info.ReadOnly
	}
	return !blockContains(p.Main, mayWrite) &&
		!slices.ContainsFunc(p.Closures, func(f Closure) bool { return blockContains(f.Body, mayWrite) })
}

func blockContains(block []Statement, wanted func(*Expression) bool) bool {
	return slices.ContainsFunc(block, func(s Statement) bool {
		return listContains(s.Targets, wanted) || listContains(s.Expressions, wanted) ||
			slices.ContainsFunc(s.Blocks, func(b []Statement) bool { return blockContains(b, wanted) })
	})
}

func listContains(list []Expression, wanted func(*Expression) bool) bool {
	for i := range list {
		if wanted(&list[i]) || listContains(list[i].Operands, wanted) {
			return true
		}
	}
	return false
}
