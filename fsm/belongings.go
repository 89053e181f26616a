package fsm

import (
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// listedByOwner reports whether a new hold is listed in the owners table alone. That table is
// ordered by session too, so a second row in belongings would add nothing.
func (s *state) listedByOwner(a *acquireRecord) bool {
	return s.indexesOwner(a) && s.atLeast(versions.Capacity)
}

// eachBelonging walks the waits and then the holds of a session, once for each of their names,
// until yield returns false.
func (s *reader) eachBelonging(id command.SessionID, yield func(belongingKey) bool) {
	more := true
	s.belongings.From(belongingKey{session: id, waiting: true}, func(k belongingKey, _ none) bool {
		if k.session != id {
			return false
		}
		more = yield(k)
		return more
	})
	if !more || !s.atLeast(versions.Capacity) {
		return
	}
	s.owners.From(ownerKey{session: id}, func(k ownerKey, _ none) bool {
		hold, wait := belongingKey{id, false, k.name, k.id}, belongingKey{id, true, k.name, k.id}
		return k.session == id && (s.belongings.Has(hold) || s.belongings.Has(wait) || yield(hold))
	})
}

func (s *state) firstBelonging(id command.SessionID) (found belongingKey, ok bool) {
	s.eachBelonging(id, func(k belongingKey) bool {
		found, ok = k, true
		return false
	})
	return found, ok
}
