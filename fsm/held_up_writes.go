package fsm

import (
	"bytes"

	"github.com/coordd/coordd/fsm/internal/table"
)

// harmsNewerWrite reports whether the running command has deleted, overwritten, shortened or
// decremented a key or member that another connection wrote in the entry at from or later. It is
// false if from is 0.
//
// Only keys with a TTL count, because that ends the hold which an undone release leaves behind.
func (e *effects) harmsNewerWrite(from uint64) bool {
	if from == 0 {
		return false
	}
	s, a := e.m.state, e.arrivalBefore(from)
	var collections []table.Change[nameKey, nameRecord]
	positions := map[uint64]int{} // in collections, by ID
	names, _ := netChanges(s.names)
	for _, c := range names {
		if _, expired := s.lifeOf(c.Before); expired || !c.Before.isRedis() || c.Before.deadline == 0 {
			continue
		}
		if a.harmsKey(c.Before, c.After) {
			return true
		}
		if c.Before.isCollection() {
			positions[c.Before.parts.id] = len(collections)
			collections = append(collections, c)
		}
	}
	members, changed := netChanges(s.members)
	edited := make([]bool, len(collections))
	for _, c := range members {
		at, counts := positions[c.Key.collection]
		if !counts {
			continue
		}
		edited[at] = true
		if c.Existed && a.isWritten(c.Before.stamp, c.Before.token) && harmsMember(collections[at], c) {
			return true
		}
	}
	search := memberSearch{skip: changed, isNewer: a.isWritten}
	for at, c := range collections {
		// A release of one member may lower the TTL to that of the others, as a read lock does.
		if isSameCollection(c.Before, c.After) && (edited[at] || !shortens(c.Before, c.After)) {
			continue
		}
		result := search.run(s, c.Before.parts.id)
		if result == foundNewerMember ||
			result == tooManyMembers && a.isWritten(c.Before.stamp, c.Before.token) {
			return true
		}
	}
	return false
}

// harmsKey judges the change of a key itself. A collection is shared by its members, and a counter
// by all that count in it, so a write to either does not show that its writer holds it.
func (a arrival) harmsKey(before, after nameRecord) bool {
	if before.isCollection() {
		return a.isGranted(before.stamp, before.token) && !isSameCollection(before, after)
	}
	if before.stamp.counter || !a.isWritten(before.stamp, before.token) {
		return false
	}
	overwritten := !bytes.Equal(before.value, after.value) && !after.stamp.counter
	return after.holding != holdingString || overwritten || shortens(before, after)
}

func harmsMember(
	key table.Change[nameKey, nameRecord], c table.Change[memberKey, memberRecord],
) bool {
	switch {
	case !c.Exists || !isSameCollection(key.Before, key.After):
		return true
	case key.Before.holding == holdingSortedSet:
		return scoreOf(c.After) < scoreOf(c.Before)
	}
	return c.After.token != c.Before.token || isLower(c.After.value, c.Before.value)
}

func shortens(before, after nameRecord) bool {
	return after.deadline != 0 && after.deadline < before.deadline
}
