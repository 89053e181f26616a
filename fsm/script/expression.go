package script

// value evaluates an expression to one value; a call that gives none gives nil.
func (r *runner) value(e *Expression) value {
	r.step(1)
	switch e.Op {
	case False:
		return booleanOf(false)
	case True:
		return booleanOf(true)
	case Number:
		return numberOf(e.Number)
	case Text:
		return stringOf(e.Text)
	case Keys:
		return tableOf(r.keys)
	case Arguments:
		return tableOf(r.arguments)
	case Variable:
		return *r.variable(e.Place)
	case Global:
		r.raise(e.Line, "Script attempted to access nonexistent global variable '"+e.Text+"'")
	case Index:
		return r.index(e)
	case Not:
		return booleanOf(!r.value(&e.Operands[0]).truthy())
	case And, Or:
		return r.logical(e)
	case Equal, NotEqual:
		left, right := r.operands(e)
		r.stepText(left, right)
		return booleanOf(left.equals(right) == (e.Op == Equal))
	case Less, LessEqual, Greater, GreaterEqual:
		return r.compare(e)
	case Add, Subtract, Multiply, Divide, Modulo, Power:
		return r.arithmetic(e)
	case Negate:
		return r.negate(e)
	case Length:
		return r.length(e)
	case Concat:
		return r.concat(e)
	case Table:
		return r.construct(e)
	case BuiltinValue:
		if Builtin(e.Place) == JSONNull {
			return value{kind: kindNull}
		}
		return builtinOf(Builtin(e.Place))
	case MakeClosure:
		return r.makeClosure(e)
	case Varargs:
		return first(r.varargs)
	case First:
		return r.value(&e.Operands[0])
	default:
		if e.Op.IsCall() {
			return first(r.call(e))
		}
	}
	return value{}
}

func first(values []value) value {
	if len(values) == 0 {
		return value{}
	}
	return values[0]
}

// values evaluates a list; when the last expression is a call, all its results count.
func (r *runner) values(list []Expression) []value {
	if len(list) == 0 {
		return nil
	}
	values := r.list(len(list))
	last := len(list) - 1
	for i := range list[:last] {
		values = append(values, r.value(&list[i]))
	}
	if list[last].Op.IsMultiple() {
		return append(values, r.multiple(&list[last])...)
	}
	return append(values, r.value(&list[last]))
}

// multiple evaluates a call or "..." to all its values.
func (r *runner) multiple(e *Expression) []value {
	r.step(1)
	if e.Op == Varargs {
		r.step(len(r.varargs))
		return r.varargs
	}
	return r.call(e)
}

// operands evaluates the two operands of an expression.
func (r *runner) operands(e *Expression) (left, right value) {
	left, right = r.value(&e.Operands[0]), r.value(&e.Operands[1])
	r.reread(&e.Operands[0], &left)
	return left, right
}

// stringMethod returns the function of the string library with this name, or nil.
func (r *runner) stringMethod(name string) value {
	if id, found := builtinsByName["string."+name]; found && (r.limit.Extended || !id.Extended()) {
		return builtinOf(id)
	}
	return value{}
}

// index reads a field. A string has the fields of the string library.
func (r *runner) index(e *Expression) value {
	object, key := r.operands(e)
	switch object.kind {
	case kindTable:
		r.stepLong(key)
		return object.table.get(key)
	case kindString:
		r.weighScan(key.text)
		return r.stringMethod(key.text)
	}
	r.raise(e.Line, "attempt to index "+r.describe(&e.Operands[0], object))
	return value{}
}

func (r *runner) logical(e *Expression) value {
	var v value
	for i := range e.Operands {
		if v = r.value(&e.Operands[i]); v.truthy() == (e.Op == Or) {
			break
		}
	}
	return v
}

// construct makes a table. Values without a key get 1, 2, 3, … and win over a key of the same number; a call in the last place gives all its results.
func (r *runner) construct(e *Expression) value {
	t := &table{}
	var keyed []field
	r.weigh(stepsPerTable)
	r.take(tableBytes + entryBytes*len(e.Operands)/2)
	for i := 0; i < len(e.Operands); i += 2 {
		key, item := &e.Operands[i], &e.Operands[i+1]
		switch {
		case key.Op != Positional:
			k := r.value(key)
			r.checkKey(e.Line, k)
			r.weigh(stepsPerItem)
			r.weighScan(k.text)
			keyed = append(keyed, field{k, r.value(item)})
		case i+2 == len(e.Operands) && item.Op.IsMultiple():
			results := r.multiple(item)
			r.take(entryBytes * len(results))
			t.list = append(t.list, results...)
		default:
			t.list = append(t.list, r.value(item))
		}
	}
	positional := len(t.list)
	for _, f := range keyed {
		if i, found := t.place(f.key); !found || i >= positional {
			t.set(r, f.key, f.value)
		}
	}
	t.lay(r, e, positional, keyed)
	r.weighProbes(t)
	return tableOf(t)
}

// lay gives a constructed table the layout that Lua gives it: room for what the source shows, and
// more when a call in the last place gave more. positional is how many values came without a key.
func (t *table) lay(r *runner, e *Expression, positional int, keyed []field) {
	if t.exact = r.limit.Whole; !t.exact {
		return
	}
	shown := len(e.Operands)/2 - len(keyed)
	if last := len(e.Operands) - 1; last > 0 && e.Operands[last-1].Op == Positional &&
		e.Operands[last].Op.IsMultiple() {
		shown--
	}
	t.layout = newLayout(shown, len(keyed))
	for _, f := range keyed {
		t.reserve(f.key)
	}
	if positional > t.layout.array {
		t.resize(positional, len(t.layout.nodes))
	}
}
