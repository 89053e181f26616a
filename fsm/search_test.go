package fsm

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/coordd/coordd/fsm/command"
)

// skipsOnlyLowerKeys checks a function of search.go on nodes with random keys.
func skipsOnlyLowerKeys[K any](
	t *testing.T, lower func([]K, K) int, compare func(a, b K) int, draw func() K,
) {
	t.Helper()
	skipped := 0
	for size := range 3000 {
		keys, key := make([]K, size%32), draw()
		for i := range keys {
			keys[i] = draw()
		}
		slices.SortFunc(keys, compare)
		got := lower(keys, key)
		if lowerKeys, _ := slices.BinarySearchFunc(keys, key, compare); got > lowerKeys {
			t.Fatalf("%d keys count as lower than %v, and %d are: %v", got, key, lowerKeys, keys)
		}
		skipped += got
	}
	if skipped < 3000 {
		t.Errorf("only %d keys of type %T were skipped", skipped, draw())
	}
}

// Each field has only three values, so keys share prefixes and different names share hashes.
func TestNarrowedSearchSkipsOnlyLowerKeys(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	n := func() uint64 { return random.Uint64N(3) }
	word := func() string { return []string{"", "a", "b"}[n()] }
	id := func() command.Position { return command.Position{Index: n(), Offset: uint32(n())} }
	skipsOnlyLowerKeys(t, lowerPositions, command.Position.Compare, id)
	skipsOnlyLowerKeys(t, lowerMembers, compareMembers,
		func() memberKey { return memberKey{n(), n(), word()} })
	skipsOnlyLowerKeys(t, lowerItems, compareItems,
		func() itemKey { return itemKey{n(), int64(n()) - 1} })
	scores := []float64{math.NaN(), math.Inf(-1), math.Copysign(0, -1), 0, 1}
	skipsOnlyLowerKeys(t, lowerScores, compareScores,
		func() scoreKey { return scoreKey{n(), scores[random.IntN(len(scores))], word()} })
}
