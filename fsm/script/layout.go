package script

import (
	"math"
	"math/bits"
)

// layout is where Lua 5.1 would keep the entries of a table: those of the keys 1 to array in a
// list, the others in nodes. It holds no values. Only the length of a table with holes depends on
// it, and users who test their scripts with Redis rely on what they saw there. The steps are those
// of Lua's ltable.c, because the order of writes decides.
type layout struct {
	array  int
	nodes  []node // none, or a power of two
	free   int    // nodes from here on were given to keys whose own place was taken
	moved  int    // the work of rearranging that the script has not paid for yet
	probed int    // nodes of chains that were visited, and not paid for yet
}

// node has one key, or none. The value of the key may be nil: then the place may be taken.
type node struct {
	key  value
	used bool
	hash uint32
	next int // place + 1 of the next node of the chain, 0 at its end
}

// longestArray is the highest key that Lua keeps in a list.
const longestArray = 1 << 26

// newLayout is the layout of a constructor with so many values without and with keys.
func newLayout(positional, keyed int) layout {
	l := layout{array: roundedSize(positional)}
	l.makeNodes(roundedSize(keyed))
	return l
}

// denseLayout is that of a table that was filled with the keys 1, 2, 3, … one by one.
func denseLayout(size int) layout {
	if size == 0 {
		return layout{}
	}
	return layout{array: 1 << bits.Len(uint(size-1))}
}

// roundedSize is what is left of a size in the instruction that makes a table: three bits and an
// exponent.
func roundedSize(size int) int {
	exponent := 0
	for size >= 16 {
		size = (size + 1) / 2
		exponent++
	}
	return size << exponent
}

func (l *layout) makeNodes(size int) {
	l.nodes, l.free = nil, 0
	if size > 0 {
		l.nodes = make([]node, 1<<bits.Len(uint(size-1)))
		l.free = len(l.nodes)
	}
}

// arrayIndex is the key as a place in a list, 0 when it has none.
func arrayIndex(key value) int {
	if key.kind != kindNumber || key.number != math.Trunc(key.number) ||
		key.number < 1 || key.number > longestArray {
		return 0
	}
	return int(key.number)
}

// hashOf is Lua's hash of a key. That of tables and functions depends on their address, which is
// different in each run of Redis, too.
func hashOf(key value) uint32 {
	switch key.kind {
	case kindNumber:
		if key.number == 0 {
			return 0
		}
		b := math.Float64bits(key.number)
		return uint32(b) + uint32(b>>32)
	case kindString:
		h := uint32(len(key.text))
		for i := len(key.text) - 1; i >= 0; i-- {
			h ^= h<<5 + h>>2 + uint32(key.text[i])
		}
		return h
	}
	return uint32(key.number)
}

// home is where a key belongs.
func (l *layout) home(key value, hash uint32) int {
	if key.kind == kindNumber && key.number != 0 {
		return int(hash % (uint32(len(l.nodes)-1) | 1))
	}
	return int(hash & uint32(len(l.nodes)-1))
}

// has reports whether a key has a place.
func (l *layout) has(key value, hash uint32) bool {
	if i := arrayIndex(key); 0 < i && i <= l.array {
		return true
	}
	if len(l.nodes) == 0 {
		return false
	}
	for i := l.home(key, hash) + 1; i > 0; i = l.nodes[i-1].next {
		l.probed++
		if n := &l.nodes[i-1]; n.used && n.hash == hash && n.key.equals(key) {
			return true
		}
	}
	return false
}

// makePlace gives a key a place before its value is written. The table may be rearranged for that.
func (t *table) makePlace(key value) {
	hash := hashOf(key)
	for l := &t.layout; !l.has(key, hash) && !t.insert(key, hash); {
		t.rearrange(key)
	}
}

// filled reports whether a key has a value now.
func (t *table) filled(key value) bool { return t.get(key).kind != kindNil }

// insert puts a new key into the nodes. It is false when there is no room.
func (t *table) insert(key value, hash uint32) bool {
	l := &t.layout
	if len(l.nodes) == 0 {
		return false
	}
	home := l.home(key, hash)
	at := &l.nodes[home]
	if !at.used || !t.filled(at.key) {
		at.key, at.hash, at.used = key, hash, true
		return true
	}
	free := l.takeFree()
	if free < 0 {
		return false
	}
	if other := l.home(at.key, at.hash); other != home { // who is there gives way
		for l.nodes[other].next != home+1 {
			other = l.nodes[other].next - 1
			l.probed++
		}
		l.nodes[other].next = free + 1
		l.nodes[free] = *at
		*at = node{key: key, hash: hash, used: true}
		return true
	}
	l.nodes[free] = node{key: key, hash: hash, used: true, next: at.next}
	at.next = free + 1
	return true
}

// takeFree finds a node that never had a key, from the end; -1 when there is none.
func (l *layout) takeFree() int {
	for l.free > 0 {
		l.free--
		if !l.nodes[l.free].used {
			return l.free
		}
	}
	return -1
}

// rearrange chooses the sizes anew, with room for one more key: the list becomes the longest of
// which more than half is in use.
func (t *table) rearrange(key value) {
	l := &t.layout
	var counts [27]int // of the keys above 2^(i-1), up to 2^i
	total, inArray := 1, 0
	count := func(key value) {
		if i := arrayIndex(key); i > 0 {
			counts[bits.Len(uint(i-1))]++
			inArray++
		}
	}
	for i := 1; i <= l.array; i++ {
		if key := numberOf(float64(i)); t.filled(key) {
			count(key)
			total++
		}
	}
	for i := range l.nodes {
		if n := &l.nodes[i]; n.used && t.filled(n.key) {
			count(n.key)
			total++
		}
		l.moved += len(l.nodes[i].key.text) / 16
	}
	count(key)
	l.moved += l.array + len(l.nodes)
	size, kept, below := 0, 0, 0
	for i, power := 0, 1; power/2 < inArray; i, power = i+1, 2*power {
		if below += counts[i]; counts[i] > 0 && below > power/2 {
			size, kept = power, below
		}
		if below == inArray {
			break
		}
	}
	t.resize(size, total-kept)
}

// resize gives the list and the nodes other sizes, and every key that has a value its place there.
func (t *table) resize(array, nodes int) {
	l := &t.layout
	before, old := l.array, l.nodes
	l.array = array
	l.makeNodes(nodes)
	for i := array + 1; i <= before; i++ {
		if key := numberOf(float64(i)); t.filled(key) {
			t.makePlace(key)
		}
	}
	for i := len(old) - 1; i >= 0; i-- {
		if old[i].used && t.filled(old[i].key) {
			t.makePlace(old[i].key)
		}
	}
}

// border is the length of a table as Lua finds it: a key with a value before one without.
func (t *table) border() int {
	l := &t.layout
	filled := func(i int) bool { return t.filled(numberOf(float64(i))) }
	low, high := 0, l.array
	if high == 0 || filled(high) {
		if len(l.nodes) == 0 {
			return high
		}
		low, high = high, high+1
		for filled(high) {
			low, high = high, 2*high
		}
	}
	for high-low > 1 {
		if middle := (low + high) / 2; filled(middle) {
			low = middle
		} else {
			high = middle
		}
	}
	return low
}
