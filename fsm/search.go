package fsm

import (
	"cmp"
	"sort"

	"github.com/coordd/coordd/fsm/command"
)

// A search in a table of pointers spends most of its time calling the key comparison. The busiest
// ones first narrow the range with comparisons that the compiler inlines. These may fail to detect
// that a key is lower, for example when two members have the same hash, but must never report a
// key as lower when it is not.

func lowerPositions(keys []command.Position, key command.Position) int {
	return sort.Search(len(keys), func(i int) bool {
		return keys[i].Index > key.Index || keys[i].Index == key.Index && keys[i].Offset >= key.Offset
	})
}

func lowerMembers(keys []memberKey, key memberKey) int {
	return sort.Search(len(keys), func(i int) bool {
		k := &keys[i]
		return k.collection == key.collection && k.hash >= key.hash || k.collection > key.collection
	})
}

func lowerItems(keys []itemKey, key itemKey) int {
	return sort.Search(len(keys), func(i int) bool {
		k := &keys[i]
		return k.collection == key.collection && k.position >= key.position ||
			k.collection > key.collection
	})
}

func lowerScores(keys []scoreKey, key scoreKey) int {
	return sort.Search(len(keys), func(i int) bool {
		k := &keys[i]
		return k.collection == key.collection && !cmp.Less(k.score, key.score) ||
			k.collection > key.collection
	})
}

// narrowSearches installs the functions above.
func (s *state) narrowSearches() {
	s.sessions.tree.Narrow(lowerPositions)
	s.members.tree.Narrow(lowerMembers)
	s.items.tree.Narrow(lowerItems)
	s.scores.tree.Narrow(lowerScores)
}
