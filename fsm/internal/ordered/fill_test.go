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

// Names come in the order of their hashes. Splits alone fill about 68 percent of the places.
func TestRandomKeysFillTheNodes(t *testing.T) {
	m, random := NewMap[int, int](cmp.Compare[int]), rand.New(rand.NewPCG(1, 2))
	for _, key := range random.Perm(50_000) {
		m.Set(key, key)
	}
	m.root.checkShape(t, true, true)
	if filled := 100 * m.Len() / (m.root.nodes() * maxKeys); filled < 73 {
		t.Errorf("%d percent of the places are filled", filled)
	}
}
