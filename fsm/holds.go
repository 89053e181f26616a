package fsm

import (
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// How native holds stand in the state. An acquire has one row from its place in the queue to the end of what its hold leaves behind. A name that somebody
// holds has a row that shows its first holder; one whose last holder has gone while its place is kept is held by nobody, until a deadline. Every change of
// who stands on a name goes through standOn and vacate, and restate then says again what the name's row shows.
//
// Most locks have one exclusive holder and nothing else to tell. From machine version 4 on the
// name's row says all of that: such a hold is not counted in locks and not listed in holders.

// lock is the count of what stands on a name.
func (s *reader) lock(key nameKey) lockRecord {
	if counted, found := s.locks.Get(key); found {
		return counted
	}
	record := s.nameAt(key)
	return record.lone()
}

// nameAt is the record of a name, which is zero if the name has no row.
func (s *reader) nameAt(key nameKey) nameRecord {
	record, _ := s.names.Get(key)
	return record
}

// lone is the count of a name whose row says all that there is.
func (r *nameRecord) lone() lockRecord {
	if r.holding != holdingHolds {
		return lockRecord{}
	}
	return lockRecord{token: r.token, exclusive: 1, live: 1}
}

// isLone reports that the name's row can say what is counted.
func (r lockRecord) isLone() bool {
	return r == lockRecord{token: r.token, exclusive: 1, live: 1}
}

// putLock keeps a count while it says anything that the name's row does not say.
func (s *state) putLock(key nameKey, lock lockRecord) {
	if lock.used == 0 && lock.claims == 0 {
		lock.limit = 0
	}
	if lock.idle() || lock.isLone() && s.atLeast(versions.CompactLocks) {
		s.locks.Remove(key)
		return
	}
	s.locks.Put(key, lock)
}

// occupied reports that somebody stands on the name, if only a ghost.
func (r lockRecord) occupied() bool { return r.exclusive+r.shared+r.used > 0 }

// fits reports whether one more would be granted beside those who stand on a name.
func (r lockRecord) fits(a *acquireRecord) bool {
	switch a.mode {
	case command.Shared:
		return r.exclusive == 0 && r.used == 0
	case command.Semaphore:
		return r.exclusive == 0 && r.shared == 0 && r.used+a.permits <= a.limit
	}
	return !r.occupied()
}

// stand counts an acquire in, or with a negative sign out.
func (r *lockRecord) stand(a *acquireRecord, sign int) {
	switch a.mode {
	case command.Shared:
		r.shared += uint32(sign)
	case command.Semaphore:
		r.used += uint32(sign * int(a.permits))
	default:
		r.exclusive += uint32(sign)
	}
}

// eachPlace walks the acquires that stand on a name, from one on and oldest first, until yield is
// false.
func (s *reader) eachPlace(key nameKey, from command.WaiterID, yield func(command.WaiterID) bool) {
	listed := false
	s.holders.From(waiterKey{key, from}, func(k waiterKey, _ none) bool {
		if k.name != key {
			return false
		}
		listed = true
		return yield(k.id)
	})
	if listed {
		return
	}
	record, _ := s.names.Get(key)
	if record.holding == holdingHolds && record.waiter.Compare(from) >= 0 {
		yield(record.waiter)
	}
}

// standsOn reports whether an acquire is a hold or ghost of a name.
func (s *state) standsOn(key nameKey, id command.WaiterID) bool {
	record := s.nameAt(key)
	return record.holding == holdingHolds && record.waiter == id || s.holders.Has(waiterKey{key, id})
}

// eachHolder walks the holds and ghosts of a name, oldest first, until yield is false.
func (s *reader) eachHolder(key nameKey, yield func(id command.WaiterID, a acquireRecord) bool) {
	s.eachPlace(key, command.WaiterID{}, func(id command.WaiterID) bool {
		a, _ := s.acquires.Get(id)
		return yield(id, a)
	})
}

// firstHolder is the oldest hold of a name that is not over.
func (s *reader) firstHolder(key nameKey) (id command.WaiterID, a acquireRecord, found bool) {
	s.eachHolder(key, func(holder command.WaiterID, record acquireRecord) bool {
		id, a, found = holder, record, record.stage == stageHeld
		return !found
	})
	return id, a, found
}

// ownDeadline is when a hold ends by its TTL or its maximum, 0 for never.
func ownDeadline(ttlEnd, until command.Instant) command.Instant {
	switch {
	case ttlEnd == 0:
		return until
	case until == 0:
		return ttlEnd
	}
	return min(ttlEnd, until)
}

// keyedNames are the names of one acquire with their keys.
type keyedNames struct {
	names []string
	keys  []nameKey
	room  []nameKey // has the keys of all acquires that the command has asked for
}

// keysOf is the keys of an acquire, for a command that runs: it asks for them again and again.
func (e *effects) keysOf(a *acquireRecord) []nameKey {
	last := e.keyed.names
	if len(last) == 0 || len(last) != len(a.names) || &last[0] != &a.names[0] {
		room := e.keyed.room
		for _, name := range a.names {
			room = append(room, keyOf(command.Name{Key: name}))
		}
		e.keyed = keyedNames{a.names, room[len(e.keyed.room):len(room):len(room)], room}
	}
	return e.keyed.keys
}

// grant makes an acquire a holder of all its names. It has no place in their queues any more, and fits on each of them.
func (e *effects) grant(id command.WaiterID, a acquireRecord) {
	s := e.m.state
	keys := e.keysOf(&a)
	a.stage, a.token, a.count, a.since = stageHeld, s.token(), 1, s.now
	if lock := s.lock(keys[0]); a.mode == command.Shared && lock.live > 0 {
		a.token = lock.token // readers of one phase share the token of its first grant
	}
	if a.atLeast > 0 {
		a.outages = s.outages
	}
	if a.maxHold > 0 {
		a.until = s.now.Add(a.maxHold)
	}
	a.deadline = a.until
	if a.session.IsZero() {
		a.deadline = ownDeadline(s.now.Add(a.ttl), a.until)
	}
	s.acquires.Put(id, a)
	if a.deadline != 0 {
		s.deadlines.Put(holdDeadline(id, keys[0], a.deadline), none{})
	}
	for _, key := range keys {
		e.standOn(key, id, &a)
	}
	e.own(id, &a)
	if a.job {
		s.noteGrant(a.names[0])
	}
	e.moved += len(keys)
	e.tellHold(EventBegan, id, &a, &ending{})
	e.m.tracer.grant(id, &a)
}

// tellHold has an event of the beginning or the end of a hold, for each of its names.
func (e *effects) tellHold(what EventType, id command.WaiterID, a *acquireRecord, end *ending) {
	var buffer [96]byte
	holder := e.m.texts.String(appendHolder(buffer[:0], id, a.session, a.owner))
	mode := a.modeName()
	for _, name := range a.names {
		v := e.newEvent(what, command.Name{Key: name})
		v.Token, v.Holder, v.Waiter, v.Session = a.token, holder, id, a.session
		v.Mode, v.Owner, v.Metadata = mode, a.owner, a.metadata
		v.Reason, v.Actor, v.Why = end.reason, end.actor, end.why
	}
}

// tell has an event for each of these names.
func (e *effects) tell(keys []nameKey, event Event) {
	for _, key := range keys {
		event.Name = key.name()
		e.event(event)
	}
}

// standOn puts a granted acquire on one of its names.
func (e *effects) standOn(key nameKey, id command.WaiterID, a *acquireRecord) {
	s := e.m.state
	s.hints.holdAdded(key, id)
	lock := s.lock(key)
	record := s.nameAt(key)
	switch {
	case lock.live == 0:
		e.granted(key, record)
	case a.mode == command.Semaphore:
		e.joined(key, record)
	}
	lock.stand(a, 1)
	lock.live++
	lock.token = a.token
	if a.mode == command.Semaphore {
		lock.limit = a.limit
	}
	s.putLock(key, lock)
	if lock.isLone() && s.atLeast(versions.CompactLocks) {
		e.show(key, record, s.holderRecord(id, a))
		return
	}
	s.holders.Put(waiterKey{key, id}, none{})
	e.restate(key, lock)
}

// own lists a hold among what its session must give back, and its owner's acquires.
func (e *effects) own(id command.WaiterID, a *acquireRecord) {
	s := e.m.state
	if !s.listsHold(a) {
		return
	}
	for _, key := range e.keysOf(a) {
		if !s.listedByOwner(a) {
			s.belongings.Put(belongingKey{session: a.session, name: key, id: id}, none{})
		}
		if s.indexesOwner(a) {
			s.owners.Put(ownerKey{a.session, a.retryOwner(), key, id}, none{})
		}
	}
	e.count(a.session, len(a.names), 0)
}

// disown is the opposite of own.
func (e *effects) disown(id command.WaiterID, a *acquireRecord) {
	s := e.m.state
	if !s.listsHold(a) {
		return
	}
	for _, key := range e.keysOf(a) {
		s.belongings.Remove(belongingKey{session: a.session, name: key, id: id})
		s.owners.Remove(ownerKey{a.session, a.retryOwner(), key, id})
	}
	e.count(a.session, -len(a.names), 0)
}

// holdDeadline is the row by which a hold or ghost ends by itself, under the first of its names.
func holdDeadline(id command.WaiterID, first nameKey, at command.Instant) deadlineKey {
	return deadlineKey{at: at, class: deadlineHold, name: first, id: id}
}

// putDeadline moves the deadline of an acquire and writes it.
func (e *effects) putDeadline(id command.WaiterID, a acquireRecord, deadline command.Instant) acquireRecord {
	s, first := e.m.state, keyOf(command.Name{Key: a.names[0]})
	s.hints.deadlineChanged(id, deadline)
	s.unschedule(id, first, &a)
	a.deadline, a.byMinimum = deadline, false
	if a.deadline != 0 {
		s.deadlines.Put(holdDeadline(id, first, a.deadline), none{})
	}
	s.acquires.Put(id, a)
	return a
}

// vacate takes an acquire off its names: a hold, or a ghost.
func (e *effects) vacate(id command.WaiterID, a *acquireRecord) {
	s, keys := e.m.state, e.keysOf(a)
	s.hints.deadlineChanged(id, 0)
	s.unschedule(id, keys[0], a)
	s.acquires.Remove(id)
	e.moved += len(a.names)
	for _, key := range keys {
		lock := s.lock(key)
		lock.stand(a, -1)
		if a.stage == stageHeld {
			lock.live--
		}
		s.putLock(key, lock)
		s.holders.Remove(waiterKey{key, id})
		e.restate(key, lock)
		e.freed = append(e.freed, key)
	}
}

// restate says in a name's row what now stands on the name, by its count. A row that says nothing
// goes.
func (e *effects) restate(key nameKey, lock lockRecord) {
	s := e.m.state
	old := s.nameAt(key)
	var record nameRecord
	switch {
	case lock.live > 0:
		id, first := s.firstLive(key)
		record = s.holderRecord(id, &first)
		record.token = lock.token
	case lock.occupied():
		record.deadline = s.reservedUntil(key)
	case old.queued == 0:
		e.changes.of(key, old)
		e.vanish(key)
		return
	}
	e.show(key, old, record)
}

// holderRecord is the row of a name that an acquire holds.
func (s *state) holderRecord(id command.WaiterID, a *acquireRecord) nameRecord {
	record := nameRecord{holding: holdingHolds, token: a.token, session: a.session, waiter: id}
	if !s.atLeast(versions.Capacity) {
		record.owner = a.owner
	}
	return record
}

// show changes what a name's row says of its holder.
func (e *effects) show(key nameKey, old, record nameRecord) {
	s := e.m.state
	e.changes.of(key, old)
	record.queued = old.queued
	record.revision = s.nextRevision()
	if record.holding == holdingNone {
		s.deletions.Put(s.deletionBucket(key), record.revision)
		record.revision = 0
	}
	s.names.Put(key, record)
	e.changed(key.name())
}
