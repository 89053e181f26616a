package script

// Every loop takes a step per round, so that an empty one ends too.

func (r *runner) while(s *Statement) outcome {
	for r.condition(&s.Expressions[0]) {
		r.step(1)
		if result := r.block(s.Blocks[0]); result.flow == flowReturn {
			return result
		} else if result.flow == flowBreak {
			break
		}
	}
	return outcome{}
}

func (r *runner) repeat(s *Statement) outcome {
	for {
		r.step(1)
		if result := r.block(s.Blocks[0]); result.flow == flowReturn {
			return result
		} else if result.flow == flowBreak {
			return outcome{}
		}
		if r.condition(&s.Expressions[0]) {
			return outcome{}
		}
	}
}

// numericFor takes strings that spell numbers as bounds, as Lua 5.1 does.
func (r *runner) numericFor(s *Statement) outcome {
	bounds := [3]float64{2: 1}
	for i := range s.Expressions {
		number, ok := r.toNumber(r.value(&s.Expressions[i]))
		if !ok {
			r.raise(s.Line, "'for' "+[...]string{"initial value", "limit", "step"}[i]+" must be a number")
		}
		bounds[i] = number
	}
	from, to, step := bounds[0], bounds[1], bounds[2]
	for i := from; step > 0 && i <= to || step <= 0 && to <= i; i += step {
		r.step(1)
		r.slots[s.Slots[0]] = numberOf(i)
		if result := r.block(s.Blocks[0]); result.flow == flowReturn {
			return result
		} else if result.flow == flowBreak {
			break
		}
	}
	return outcome{}
}

// arrayFor walks the list part as it is when each round begins, and ends at the first nil.
func (r *runner) arrayFor(s *Statement) outcome {
	t := r.loopTable(s, "ipairs")
	for i := 1; ; i++ {
		item := t.get(numberOf(float64(i)))
		if item.kind == kindNil {
			return outcome{}
		}
		if result := r.round(s, numberOf(float64(i)), item); result.flow == flowReturn {
			return result
		} else if result.flow == flowBreak {
			return outcome{}
		}
	}
}

// tableFor walks what the table held when the loop began, without what has been taken out of it since. Lua leaves open what becomes of
// entries that are added during a walk; here they are not visited.
func (r *runner) tableFor(s *Statement) outcome {
	t := r.loopTable(s, "pairs")
	pairs := t.pairs()
	r.take(entryBytes * len(pairs))
	r.weigh(len(t.list) + len(t.fields))
	for _, pair := range pairs {
		current := t.get(pair.key)
		if current.kind == kindNil {
			continue
		}
		if result := r.round(s, pair.key, current); result.flow == flowReturn {
			return result
		} else if result.flow == flowBreak {
			break
		}
	}
	return outcome{}
}

func (r *runner) round(s *Statement, key, item value) outcome {
	r.step(1)
	r.assignLocals(s.Slots, []value{key, item})
	return r.block(s.Blocks[0])
}

// loopTable evaluates the argument of ipairs or pairs.
func (r *runner) loopTable(s *Statement, function string) *table {
	arguments := r.values(s.Expressions)
	r.site = nil
	return r.tableArgument(s.Line, function, arguments, 0)
}

// genericFor calls an iterator until its first result is nil.
func (r *runner) genericFor(s *Statement) outcome {
	var loop [3]value // iterator, state, control value
	copy(loop[:], r.values(s.Expressions))
	if loop[0].kind != kindFunction {
		r.raise(s.Line, "attempt to call a "+loop[0].kind.String()+" value")
	}
	r.weigh(stepsPerCall)
	site, mark := &Expression{Line: s.Line, Text: "(for generator)"}, len(r.room)
	for {
		r.step(1 + len(s.Slots)/4)
		results := r.invoke(site, loop[0], append(r.list(2), loop[1], loop[2]))
		if loop[2] = first(results); loop[2].kind == kindNil {
			return outcome{}
		}
		r.assignLocals(s.Slots, results)
		r.release(mark)
		if result := r.block(s.Blocks[0]); result.flow == flowReturn {
			return result
		} else if result.flow == flowBreak {
			return outcome{}
		}
	}
}
