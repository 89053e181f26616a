package fsm

import (
	"cmp"
	"sort"

	"github.com/coordd/coordd/fsm/command"
)

// A tree search spends most of its time calling the key comparison. The busiest tables first narrow
// the range with comparisons that the compiler inlines. These may fail to detect that a key is
// lower, for example when two names have the same hash, but must never report a key as lower when
// it is not.

func (k *nameKey) below(other *nameKey) bool {
	return k.database == other.database && k.hash < other.hash || k.database < other.database
}

func (k *nameKey) is(other *nameKey) bool {
	return k.hash == other.hash && k.database == other.database && k.key == other.key
}

func precedes(a, b command.Position) bool {
	return a.Index < b.Index || a.Index == b.Index && a.Offset < b.Offset
}

func lowerNames(keys []nameKey, key nameKey) int {
	return sort.Search(len(keys), func(i int) bool { return !keys[i].below(&key) })
}

func lowerPositions(keys []command.Position, key command.Position) int {
	return sort.Search(len(keys), func(i int) bool { return !precedes(keys[i], key) })
}

func lowerWaiters(keys []waiterKey, key waiterKey) int {
	return sort.Search(len(keys), func(i int) bool {
		k := &keys[i]
		return !k.name.below(&key.name) && (!precedes(k.id, key.id) || !k.name.is(&key.name))
	})
}

func lowerResults(keys []resultKey, key resultKey) int {
	return sort.Search(len(keys), func(i int) bool {
		k := &keys[i]
		if k.session != key.session {
			return precedes(key.session, k.session)
		}
		return k.number >= key.number
	})
}

func lowerBelongings(keys []belongingKey, key belongingKey) int {
	return sort.Search(len(keys), func(i int) bool {
		k := &keys[i]
		if k.session != key.session {
			return precedes(key.session, k.session)
		}
		return k.waiting == key.waiting && !k.name.below(&key.name) || !k.waiting && key.waiting
	})
}

func lowerOwners(keys []ownerKey, key ownerKey) int {
	return sort.Search(len(keys), func(i int) bool {
		k := &keys[i]
		if k.session != key.session {
			return precedes(key.session, k.session)
		}
		return k.owner >= key.owner
	})
}

func lowerDeadlines(keys []deadlineKey, key deadlineKey) int {
	return sort.Search(len(keys), func(i int) bool {
		k := &keys[i]
		switch {
		case k.at != key.at:
			return k.at > key.at
		case k.class != key.class:
			return k.class > key.class
		}
		return !k.name.below(&key.name)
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

func lowerBuckets(keys []uint32, key uint32) int {
	return sort.Search(len(keys), func(i int) bool { return keys[i] >= key })
}

// narrowSearches installs the functions above.
func (s *state) narrowSearches() {
	s.names.tree.Narrow(lowerNames)
	s.history.byName.Narrow(lowerNames)
	s.sessions.tree.Narrow(lowerPositions)
	s.acquires.tree.Narrow(lowerPositions)
	s.waiters.tree.Narrow(lowerWaiters)
	s.holders.tree.Narrow(lowerWaiters)
	s.results.tree.Narrow(lowerResults)
	s.belongings.tree.Narrow(lowerBelongings)
	s.owners.tree.Narrow(lowerOwners)
	s.deadlines.tree.Narrow(lowerDeadlines)
	s.deletions.tree.Narrow(lowerBuckets)
	s.members.tree.Narrow(lowerMembers)
	s.items.tree.Narrow(lowerItems)
	s.scores.tree.Narrow(lowerScores)
}
