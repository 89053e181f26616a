package script

// sorter sorts a list with the quicksort variant of Lua 5.1. The sort is not stable and a
// comparison function can have effects, so another algorithm would give other results than Redis.
type sorter struct {
	*runner
	line     uint32
	items    *table
	function value // nil for the operator <
}

func tableSort(r *runner, line uint32, arguments []value) []value {
	s := sorter{r, line, r.tableArgument(line, "sort", arguments, 0), first(arguments[1:])}
	if s.function.kind != kindNil && s.function.kind != kindFunction {
		r.wrongType(line, "sort", arguments, 1, "function")
	}
	s.sort(1, r.tableLength(s.items))
	return nil
}

func (s *sorter) at(i int) value { return s.items.get(numberOf(float64(i))) }

// exchange writes a, which was read at i, to j, and b, which was read at j, to i.
func (s *sorter) exchange(i int, a value, j int, b value) {
	s.step(4)
	s.put(s.items, i, b)
	s.put(s.items, j, a)
}

func (s *sorter) less(a, b value) bool {
	s.step(2)
	switch {
	case s.function.kind != kindNil:
		mark := len(s.room)
		holds := first(s.callback(s.line, s.function, append(s.list(2), a, b))).truthy()
		s.release(mark)
		return holds
	case a.kind == kindNumber && b.kind == kindNumber:
		return a.number < b.number
	case a.kind == kindString && b.kind == kindString:
		s.stepText(a, b)
		return a.text < b.text
	}
	s.raisePlain(s.line, cannotCompare(a, b))
	return false
}

// order exchanges two items if the second is less than the first, and reports whether it did.
func (s *sorter) order(i, j int) bool {
	a, b := s.at(i), s.at(j)
	if !s.less(b, a) {
		return false
	}
	s.exchange(i, a, j, b)
	return true
}

// sort recurses only into the smaller part, which bounds the depth.
func (s *sorter) sort(low, high int) {
	for low < high {
		s.order(low, high)
		if high-low == 1 {
			return
		}
		middle := (low + high) / 2
		if !s.order(low, middle) {
			s.order(middle, high)
		}
		if high-low == 2 {
			return
		}
		if pivot := s.partition(low, middle, high); pivot-low < high-pivot {
			s.sort(low, pivot-1)
			low = pivot + 1
		} else {
			s.sort(pivot+1, high)
			high = pivot - 1
		}
	}
}

// partition splits the items around the one at middle and returns the new index of that item.
func (s *sorter) partition(low, middle, high int) int {
	pivot := s.at(middle)
	s.exchange(middle, pivot, high-1, s.at(high-1))
	for up, down := low, high-1; ; {
		for up++; s.less(s.at(up), pivot); up++ {
			s.require(up <= high)
		}
		for down--; s.less(pivot, s.at(down)); down-- {
			s.require(down >= low)
		}
		if down < up {
			s.exchange(high-1, s.at(high-1), up, s.at(up))
			return up
		}
		s.exchange(up, s.at(up), down, s.at(down))
	}
}

func (s *sorter) require(inRange bool) {
	if !inRange {
		s.raise(s.line, "invalid order function for sorting")
	}
}
