package fsm

// matchLong is globMatch for long texts. It simulates the pattern's NFA with bit sets, so the worst
// case is one step per text byte and per 64 pattern elements.
func matchLong(pattern, text string) bool {
	nfa := compileGlob(pattern)
	for i := 0; i < len(text); i++ {
		if !nfa.step(text[i]) {
			return false
		}
	}
	return nfa.active.has(nfa.end)
}

// bits is a set of NFA states.
type bits []uint64

func (b bits) add(i int)      { b[i/64] |= 1 << (i % 64) }
func (b bits) has(i int) bool { return b[i/64]&(1<<(i%64)) != 0 }

// glob is a compiled pattern. State i means that the first i elements have matched.
type glob struct {
	elements []string // each matches one byte
	stars    bits     // states with a star, which loop on any byte
	active   bits     // states reachable by the text so far
	end      int
	matching [256]bits // per byte, the elements that match it; filled lazily
}

func compileGlob(pattern string) *glob {
	g := &glob{stars: make(bits, len(pattern)/64+1), active: make(bits, len(pattern)/64+1)}
	for len(pattern) > 0 {
		if pattern[0] == '*' {
			g.stars.add(len(g.elements))
			pattern = pattern[1:]
			continue
		}
		size, _ := matchOne(pattern, 0)
		g.elements = append(g.elements, pattern[:size])
		pattern = pattern[size:]
	}
	g.active.add(0)
	g.end = len(g.elements)
	return g
}

// step consumes one byte of the text. It returns false if no state is reachable.
func (g *glob) step(c byte) (alive bool) {
	matching, carry := g.matchingOf(c), uint64(0)
	for i, active := range g.active {
		matched := active & matching[i]
		g.active[i] = matched<<1 | carry | active&g.stars[i]
		carry = matched >> 63
		alive = alive || g.active[i] != 0
	}
	return alive
}

// matchingOf returns the set of elements that match a byte.
func (g *glob) matchingOf(c byte) bits {
	if g.matching[c] == nil {
		g.matching[c] = make(bits, len(g.active))
		for i, element := range g.elements {
			if _, ok := matchOne(element, c); ok {
				g.matching[c].add(i)
			}
		}
	}
	return g.matching[c]
}
