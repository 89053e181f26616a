package command

// hasElements is implemented by the ops that ElementsOf reports on.
type hasElements interface {
	elements() (elements [][]byte, count int64)
}

// ElementsOf returns the fields, members, items and values that op writes or searches for, and the
// number of elements that it asks for. The state machine checks both against its limits. Ops of the
// first machine version have checks of their own and return nothing.
func ElementsOf(op Op) (elements [][]byte, count int64) {
	if op, has := op.(hasElements); has {
		return op.elements()
	}
	return nil, 0
}

// randomized is implemented by the ops that choose elements at random.
type randomized interface {
	withSeed(seed uint64) Op
}

// WithSeed returns op with the given seed if op chooses elements at random, and op unchanged
// otherwise. The seed is part of the command so that every node makes the same choice.
func WithSeed(op Op, seed uint64) Op {
	if op, is := op.(randomized); is {
		return op.withSeed(seed)
	}
	return op
}
