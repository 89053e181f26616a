package ordered

import (
	"cmp"
	"math/rand/v2"
	"testing"
)

func (n *node[K, V]) nodes() int {
	all := 1
	if n.children != nil {
		for _, child := range n.children[:n.count+1] {
			all += child.nodes()
		}
	}
	return all
}

// Names are ordered by hash, so they arrive in random order. Splits alone fill about 68% of the
// slots.
func TestRandomKeysFillTheNodes(t *testing.T) {
	m, random := NewMap[int, int](cmp.Compare[int]), rand.New(rand.NewPCG(1, 2))
	for _, key := range random.Perm(50_000) {
		m.Set(key, key)
	}
	m.root.checkShape(t, true, true)
	if filled := 100 * m.Len() / (m.root.nodes() * maxKeys); filled < 73 {
		t.Errorf("%d percent of the slots are filled", filled)
	}
}
