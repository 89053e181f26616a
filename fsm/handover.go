package fsm

import (
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// advance grants a name to as many compatible waiters at the head of its queue as fit. A grant
// stays pending until the next entry if it would start a second ownership of the name in this entry
// (safety case S7), or if the command has already changed so many holds that it would take too
// long.
func (e *effects) advance(key nameKey) {
	s := e.m.state
	if e.crowded && s.atLeast(versions.Metering) {
		return // the command will be undone
	}
	e.postpone(key, false)
	for {
		if record, ok := s.names.Get(key); !ok || record.isRedis() {
			return
		}
		a, id, found := e.nextWaiter(key)
		if !found {
			return
		}
		if s.atLeast(versions.BoundedWork) && e.moved > 0 &&
			e.moved+len(a.names) > command.MaxNamesPerLock {
			e.postpone(key, true)
			return
		}
		fits, clean := e.grantable(key, id, a)
		switch {
		case !fits:
			return
		case a.job && e.skipIfDone(id, &a):
			continue
		case !clean:
			e.postpone(key, true)
			return
		}
		e.leaveQueues(id, a)
		e.grant(id, a)
		if s.atLeast(versions.Metering) {
			e.moved++ // leaving the queue costs as much as the hold
		}
		e.event(Event{
			Type:    EventWaiterGranted,
			Name:    key.name(),
			Token:   e.tokenOf(id),
			Waiter:  id,
			Session: a.session,
		}.of(a))
	}
}

func (e *effects) tokenOf(id command.WaiterID) command.Token {
	a, _ := e.m.state.acquires.Get(id)
	return a.token
}

// nextWaiter drops expired waiters and returns the first live one. The name is removed if none is
// left. If too many have expired, it returns none and the next entry continues.
func (e *effects) nextWaiter(key nameKey) (a acquireRecord, id command.WaiterID, found bool) {
	s := e.m.state
	for {
		k, waiter, found := s.nextInQueue(key)
		a, _ := s.acquires.Get(k.id)
		switch {
		case !found:
			return acquireRecord{}, command.WaiterID{}, false
		case e.dropped >= command.ExpireSlice && s.atLeast(versions.Metering) && s.hasEnded(waiter):
			e.unswept = true
			e.postpone(key, true)
			return acquireRecord{}, command.WaiterID{}, false
		case !waiter.bound.IsZero() && !s.alive(waiter.bound):
			e.dropClaim(k.id, a, ReasonSessionEnded)
		case waiter.deadline <= s.now:
			e.dropClaim(k.id, a, ReasonTimeout)
		default:
			return a, k.id, true
		}
	}
}

func (s *reader) hasEnded(waiter waiterRecord) bool {
	return waiter.deadline <= s.now || !waiter.bound.IsZero() && !s.alive(waiter.bound)
}

// catchUp runs advance before a command reads the name. The command must not see expired waiters,
// so it is deferred to a later entry if there are too many.
func (e *effects) catchUp(key nameKey) {
	s, entry := e.m.state, &e.m.entry
	sweeping := entry.swept >= command.ExpireSlice && s.pending.Has(key)
	if s.atLeast(versions.Metering) && (e.crowded || entry.crowded == key || sweeping) {
		e.crowded = true
		return
	}
	e.unswept = false
	e.advance(key)
	if e.unswept {
		e.crowded, entry.crowded = true, key
	}
}

// postpone sets whether the next grant of a name waits for the next entry.
func (e *effects) postpone(key nameKey, wait bool) {
	s := e.m.state
	cacheValid := e.checked.written == s.journal.Changes()
	if wait {
		s.pending.Put(key, none{})
	} else {
		s.pending.Remove(key)
	}
	if cacheValid { // the pending table does not affect the cached check
		e.checked.written = s.journal.Changes()
	}
}

// grantCheck caches the last result of grantable. It is valid until a row changes. A waiter for a
// thousand names that are released together is thus checked once, not once per name.
type grantCheck struct {
	id          command.WaiterID
	fits, clean bool
	written     int
}

// grantable reports whether a waiter at the head of one queue can have all its names (fits), and
// whether none of them would get a second ownership in this entry (clean).
func (e *effects) grantable(key nameKey, id command.WaiterID, a acquireRecord) (fits, clean bool) {
	s := e.m.state
	if e.checked.id != id || e.checked.written != s.journal.Changes() {
		fits, clean = e.checkGrant(key, id, a)
		e.checked = grantCheck{id, fits, clean, s.journal.Changes()}
	}
	return e.checked.fits, e.checked.clean
}

func (e *effects) checkGrant(key nameKey, id command.WaiterID, a acquireRecord) (fits, clean bool) {
	s := e.m.state
	if lock := s.lock(key); !lock.fits(&a) {
		return false, false // skip the other names, which may be many
	}
	clean = true
	for _, other := range a.keys() {
		record, _ := s.names.Get(other)
		lock := s.lock(other)
		if record.isRedis() || !lock.fits(&a) {
			return false, false
		}
		if other != key {
			if _, head, found := e.nextWaiter(other); !found || head != id {
				return false, false
			}
		}
		clean = clean && (lock.live > 0 || !e.hasGranted(other))
	}
	return true, clean
}

// grantPending makes the grants that were postponed to this entry, before its first command.
func (m *machine) grantPending() {
	if m.state.pending.Len() == 0 {
		return
	}
	e := m.begin(command.Position{Index: m.state.index}, command.Request{})
	var keys []nameKey
	m.state.pending.All(func(key nameKey, _ none) bool {
		keys = append(keys, key)
		return true
	})
	for _, key := range keys {
		e.advance(key)
	}
	if m.state.atLeast(versions.BoundedWork) {
		e.settle() // a waiter that expired here may have reserved other names
	}
	m.entry.swept = e.dropped
	e.publish()
}
