package ordered

// Place is a cursor: the position at which Find found a key, or at which the key belongs. It saves
// the search in a following change. The zero Place is stale, and every Place becomes stale when a
// key is inserted or deleted.
type Place struct {
	path  [maxDepth]uint8 // the index in each node, starting at the root
	depth uint8           // of the last node
	found bool
	shape uint64 // see Map.shape
}

// Find is like Get, and also stores the key's position in place.
func (m *Map[K, V]) Find(key K, place *Place) (value V, found bool) {
	place.shape = 0
	for n, depth := m.root, 0; n != nil; depth++ {
		at, found := m.search(n, key)
		place.path[depth] = uint8(at)
		if found || n.children == nil {
			place.depth, place.found, place.shape = uint8(depth), found, m.shape
			if found {
				value = n.values[at]
			}
			return value, found
		}
		n = n.children[at]
	}
	return value, false
}

// SetAt is like Set. place must come from Find for the same key and map.
func (m *Map[K, V]) SetAt(place *Place, key K, value V) (old V, replaced bool) {
	if place.shape != m.shape || !place.found && m.nodeAt(place).count == maxKeys {
		return m.Set(key, value)
	}
	at := int(place.path[place.depth])
	if place.found {
		n := m.ownPath(place, 0)
		old, n.values[at] = n.values[at], value
		return old, true
	}
	m.ownPath(place, 1).insert(at, key, value, nil)
	return old, false
}

// DeleteAt is like Delete. place must come from Find for the same key and map.
func (m *Map[K, V]) DeleteAt(place *Place, key K) (old V, removed bool) {
	if place.shape != m.shape {
		return m.Delete(key)
	}
	if !place.found {
		return old, false
	}
	n := m.nodeAt(place)
	if n.children == nil && (n.count > minKeys || place.depth == 0 && n.count > 1) {
		_, old = m.ownPath(place, -1).removeAt(int(place.path[place.depth]))
		return old, true
	}
	return m.deleteAndMend(key), true
}

func (m *Map[K, V]) nodeAt(place *Place) *node[K, V] {
	n := m.root
	for _, at := range place.path[:place.depth] {
		n = n.children[at]
	}
	return n
}

// ownPath makes the nodes on the path to place writable, adds added to the length, and
// returns the last node.
func (m *Map[K, V]) ownPath(place *Place, added int) *node[K, V] {
	n := m.own(&m.root)
	for _, at := range place.path[:place.depth] {
		n = m.own(&n.children[at])
	}
	if added != 0 {
		m.length += added
		m.shape++
	}
	return n
}
