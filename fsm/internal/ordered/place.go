package ordered

// Place is where Find has found a key, or where the key belongs. It saves the search of a change
// that follows. The zero Place is stale, as is every Place once a key has come or gone.
type Place struct {
	way   [maxDepth]uint8 // the place in each node from the root on
	depth uint8           // of the last node
	found bool
	shape uint64 // see Map.shape
}

// Find is Get that also notes the key's place.
func (m *Map[K, V]) Find(key K, place *Place) (value V, found bool) {
	place.shape = 0
	for n, depth := m.root, 0; n != nil; depth++ {
		at, found := m.search(n, key)
		place.way[depth] = uint8(at)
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

// FindEnd is Find for a key that is likely to be above all others.
func (m *Map[K, V]) FindEnd(key K, place *Place) {
	n, depth := m.root, 0
	for ; n != nil && n.children != nil; depth++ {
		place.way[depth], n = uint8(n.count), n.children[n.count]
	}
	if n == nil || m.compare(key, n.keys[n.count-1]) <= 0 {
		m.Find(key, place)
		return
	}
	place.way[depth] = uint8(n.count)
	place.depth, place.found, place.shape = uint8(depth), false, m.shape
}

// SetAt is Set for the key of which Find has noted this place in this map.
func (m *Map[K, V]) SetAt(place *Place, key K, value V) (old V, replaced bool) {
	if place.shape != m.shape || !place.found && m.nodeAt(place).count == maxKeys {
		return m.Set(key, value)
	}
	at := int(place.way[place.depth])
	if place.found {
		n := m.ownWay(place, 0)
		old, n.values[at] = n.values[at], value
		return old, true
	}
	m.ownWay(place, 1).insert(at, key, value, nil)
	return old, false
}

// DeleteAt is Delete for the key of which Find has noted this place in this map.
func (m *Map[K, V]) DeleteAt(place *Place, key K) (old V, removed bool) {
	if place.shape != m.shape {
		return m.Delete(key)
	}
	if !place.found {
		return old, false
	}
	n := m.nodeAt(place)
	if n.children == nil && (n.count > minKeys || place.depth == 0 && n.count > 1) {
		_, old = m.ownWay(place, -1).removeAt(int(place.way[place.depth]))
		return old, true
	}
	return m.deleteAndMend(key), true
}

func (m *Map[K, V]) nodeAt(place *Place) *node[K, V] {
	n := m.root
	for _, at := range place.way[:place.depth] {
		n = n.children[at]
	}
	return n
}

// ownWay makes sure that the nodes down to a place may be changed, and counts so many keys more in
// them. It answers the last one.
func (m *Map[K, V]) ownWay(place *Place, added int) *node[K, V] {
	n := m.own(&m.root)
	n.total += added
	for _, at := range place.way[:place.depth] {
		n = m.own(&n.children[at])
		n.total += added
	}
	if added != 0 {
		m.length += added
		m.shape++
	}
	return n
}
