package script

import "strings"

// next returns the entry after key, in the order of table.pairs.
func (r *runner) next(line uint32, t *table, key value) []value {
	r.stepLong(key)
	from := 0 // counts the list and then the fields
	if i, found := t.place(key); found && i < len(t.list) {
		from = i + 1
	} else if i, found := t.find(key); found {
		from = len(t.list) + i + 1
	} else if key.kind != kindNil {
		r.raisePlain(line, "invalid key to 'next'")
	}
	for i := from; i < len(t.list)+len(t.fields); i++ {
		if (i-from)%8 == 0 {
			r.step(1)
		}
		if i >= len(t.list) {
			if f := &t.fields[i-len(t.list)]; f.value.kind != kindNil {
				return append(r.list(2), f.key, f.value)
			}
		} else if t.list[i].kind != kindNil {
			return append(r.list(2), numberOf(float64(i+1)), t.list[i])
		}
	}
	return r.one(value{})
}

func pairsBuiltin(r *runner, line uint32, arguments []value) []value {
	t := r.tableArgument(line, "pairs", arguments, 0)
	return append(r.list(3), builtinOf(Next), tableOf(t), value{})
}

func ipairsBuiltin(r *runner, line uint32, arguments []value) []value {
	t := r.tableArgument(line, "ipairs", arguments, 0)
	return append(r.list(3), builtinOf(ipairsNext), tableOf(t), numberOf(0))
}

func ipairsNextBuiltin(r *runner, line uint32, arguments []value) []value {
	index := numberOf(float64(int32(r.intArgument(line, "?", arguments, 1)) + 1))
	item := r.tableArgument(line, "?", arguments, 0).get(index)
	if item.kind == kindNil {
		return nil
	}
	return append(r.list(2), index, item)
}

func selectBuiltin(r *runner, line uint32, arguments []value) []value {
	if strings.HasPrefix(first(arguments).text, "#") {
		return r.one(numberOf(float64(len(arguments) - 1)))
	}
	from := r.intArgument(line, "select", arguments, 0)
	if from < 0 {
		from += len(arguments)
	}
	if from < 1 {
		r.badArgument(line, "select", 0, "index out of range")
	}
	return arguments[min(from, len(arguments)):]
}

// Scripts have no metatables, so the raw functions do what the operators do.

func (r *runner) requireArguments(line uint32, function string, arguments []value, count int) {
	if len(arguments) < count {
		r.badArgument(line, function, len(arguments), "value expected")
	}
}

func rawEqual(r *runner, line uint32, arguments []value) []value {
	r.requireArguments(line, "rawequal", arguments, 2)
	r.stepText(arguments[0], arguments[1])
	return r.one(booleanOf(arguments[0].equals(arguments[1])))
}

func rawGet(r *runner, line uint32, arguments []value) []value {
	t := r.tableArgument(line, "rawget", arguments, 0)
	r.requireArguments(line, "rawget", arguments, 2)
	r.stepLong(arguments[1])
	return r.one(t.get(arguments[1]))
}

func rawSet(r *runner, line uint32, arguments []value) []value {
	t := r.tableArgument(line, "rawset", arguments, 0)
	r.requireArguments(line, "rawset", arguments, 3)
	switch key := arguments[1]; {
	case key.kind == kindNil:
		r.raisePlain(line, "table index is nil")
	case key.number != key.number:
		r.raisePlain(line, "table index is NaN")
	}
	r.stepLong(arguments[1])
	r.write(t, arguments[1], arguments[2])
	return arguments[:1]
}

func tableMaxN(r *runner, line uint32, arguments []value) []value {
	largest := 0.0
	for _, entry := range r.entries(r.tableArgument(line, "maxn", arguments, 0)) {
		if entry.key.kind == kindNumber {
			largest = max(largest, entry.key.number)
		}
	}
	return r.one(numberOf(largest))
}
