package fsm

import (
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// advance grants a name to those at the head of its queue, as many as stand there beside each
// other. A grant that would be the second beginning of an ownership in this entry stays pending
// (safety case S7), and so does one after holds of very many names, which would keep the machine
// too long.
func (e *effects) advance(key nameKey) {
	s := e.m.state
	if e.crowded && s.atLeast(versions.Metering) {
		return // the command is taken back
	}
	e.postpone(key, false)
	for {
		if record, ok := s.names.get(key); !ok || record.isRedis() {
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
	a, _ := e.m.state.acquires.get(id)
	return a.token
}

// nextWaiter drops the waiters that time has ended and finds the first that is left. The name
// vanishes when none is. When very many have ended, it finds none, and the next entry goes on.
func (e *effects) nextWaiter(key nameKey) (a acquireRecord, id command.WaiterID, found bool) {
	s := e.m.state
	for {
		k, waiter, found := s.nextInQueue(key)
		a, _ := s.acquires.get(k.id)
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

func (s *state) hasEnded(waiter waiterRecord) bool {
	return waiter.deadline <= s.now || !waiter.bound.IsZero() && !s.alive(waiter.bound)
}

// catchUp is advance before a command looks at the name. The command must not see waits that have
// ended, so it runs in a later entry when they are too many.
func (e *effects) catchUp(key nameKey) {
	s, entry := e.m.state, &e.m.entry
	sweeping := entry.swept >= command.ExpireSlice && s.pending.has(key)
	if s.atLeast(versions.Metering) && (e.crowded || entry.crowded == key || sweeping) {
		e.crowded = true
		return
	}
	e.unswept = false
	if e.advance(key); e.unswept {
		e.crowded, entry.crowded = true, key
	}
}

// postpone says whether the next grant of a name waits for the next entry.
func (e *effects) postpone(key nameKey, wait bool) {
	s := e.m.state
	holds := e.judged.written == s.written
	if wait {
		s.pending.put(key, none{})
	} else {
		s.pending.remove(key)
	}
	if holds { // this changes nothing about who may have what
		e.judged.written = s.written
	}
}

// judgement is what grantable said last. It is good until a row changes. So a waiter for a thousand
// names that fall free together is looked at once, and not once for each.
type judgement struct {
	id          command.WaiterID
	fits, clean bool
	written     int
}

// grantable reports whether a waiter at the head of one queue may have all its names, and whether
// none of them would begin a second ownership in this entry.
func (e *effects) grantable(key nameKey, id command.WaiterID, a acquireRecord) (fits, clean bool) {
	s := e.m.state
	if e.judged.id != id || e.judged.written != s.written {
		fits, clean = e.judge(key, id, a)
		e.judged = judgement{id, fits, clean, s.written}
	}
	return e.judged.fits, e.judged.clean
}

func (e *effects) judge(key nameKey, id command.WaiterID, a acquireRecord) (fits, clean bool) {
	s := e.m.state
	if lock := s.lock(key); !lock.fits(&a) {
		return false, false // without a look at the others, which may be many
	}
	clean = true
	for _, other := range a.keys() {
		record, _ := s.names.get(other)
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

// grantPending makes the grants that had to wait for this entry, before any of its commands.
func (m *Machine) grantPending() {
	if m.state.pending.len() == 0 {
		return
	}
	e := m.begin(command.Position{Index: m.state.index}, command.Request{})
	var keys []nameKey
	m.state.pending.all(func(key nameKey, _ none) bool {
		keys = append(keys, key)
		return true
	})
	for _, key := range keys {
		e.advance(key)
	}
	if m.state.atLeast(versions.BoundedWork) {
		e.settle() // a wait that ended here may have kept other names from who is next
	}
	m.entry.swept = e.dropped
	e.publish()
}
