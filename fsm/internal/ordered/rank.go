package ordered

// Rank returns the number of keys that are less than key, which need not be in the map.
func (m *Map[K, V]) Rank(key K) int {
	rank := 0
	for n := m.root; n != nil; {
		at, found := m.search(n, key)
		rank += at
		if n.children == nil {
			break
		}
		for _, child := range n.children[:at] {
			rank += child.total
		}
		if found {
			return rank + n.children[at].total
		}
		n = n.children[at]
	}
	return rank
}

// At returns the entry with the given zero-based rank.
func (m *Map[K, V]) At(rank int) (key K, value V, ok bool) {
	if rank < 0 || rank >= m.length {
		return key, value, false
	}
	n := m.root
	for n.children != nil {
		at := 0
		for rank > n.children[at].total {
			rank -= n.children[at].total + 1
			at++
		}
		if rank == n.children[at].total {
			return n.keys[at], n.values[at], true
		}
		n = n.children[at]
	}
	return n.keys[rank], n.values[rank], true
}
