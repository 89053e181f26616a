package fsm

import (
	"sort"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// Deadlocks: owners that wait for each other in a circle would wait until somebody's time is over. The acquire that would close the circle is the youngest of
// its waiters, and is refused.
//
// What waits for what is asked of owners, never of sessions, because the goroutines of one process wait for each other's process all the time and are not
// stuck for it (safety case S12). An owner without an id, or without a session, may be several: it can finish whatever it waits for elsewhere.
//
// Not every circle is a deadlock: who waits for one permit of five needs only one of their holders
// to finish. So the search gathers everybody whom the new waiter depends on, and then lets them
// live on: who waits for nothing gives back what it holds, the next in each queue is granted what
// fits, and so on. Who is left can never finish. Each queue is read once, however many wait in it,
// so the work grows with the number of holds and waits and not with its square.

// party is an owner; of one without a name, one acquire of it.
type party struct {
	session command.SessionID
	owner   string
	id      command.WaiterID
}

func partyOf(id command.WaiterID, a *acquireRecord) party {
	if a.named() {
		return party{session: a.session, owner: a.owner}
	}
	return party{id: id}
}

// contender is a party that the new waiter depends on, or the new waiter itself.
type contender struct {
	party
	wants    []*want
	unserved int // of wants
	free     bool
	stands   []place // where it holds, or waits before somebody
}

// want is a waiting acquire.
type want struct {
	id     command.WaiterID
	a      acquireRecord
	by     *contender
	places []place
	served bool // it will be granted, as far as is known
}

// place is a place on a name: so many stand before it.
type place struct {
	line   *line
	before int
	aside  *outlook // of a want that does not stand in the line itself
}

// line is who holds a name, and behind them who waits for it, as far as anybody asks.
type line struct {
	key     nameKey
	stands  []stander
	holders int
	read    command.WaiterID // all waiters before this one are in stands
	passed  int              // so many of stands have the name, or will have it
	staying lockRecord       // those of them that cannot finish, as far as is known
	aside   []*outlook
	changed bool // it is listed in search.changed
}

// stander is a holder, or a waiter with what it wants.
type stander struct {
	id   command.WaiterID
	a    *acquireRecord
	by   *contender
	want *want
}

// outlook is what stays before a want that is not in the line itself: that of the new waiter, or
// one whose wait is over and has not been taken out.
type outlook struct {
	want    *want
	before  int
	reached bool       // all waiters before it are served
	staying lockRecord // from then on
}

// search is one look for a deadlock.
type search struct {
	s          *state
	contenders []*contender // in the order in which they were found
	wants      []*want
	byParty    map[party]*contender
	byID       map[command.WaiterID]*want
	lines      []*line
	byName     map[nameKey]*line
	changed    []*line // where the next may fit now
	steps      int
	places     int  // in all lines
	tooMany    bool // it goes beyond what one look may cost
}

// cycle is the circle that an acquire would close by waiting, nil when there is none.
func (s *state) cycle(id command.WaiterID, a acquireRecord) []waitEdge {
	if !a.named() || !s.involved(a) {
		return nil // nobody can be waiting for it
	}
	if s.atLeast(versions.BoundedWork) && !s.awaited(a) {
		return nil
	}
	look := &search{
		s:       s,
		byParty: map[party]*contender{},
		byID:    map[command.WaiterID]*want{},
		byName:  map[nameKey]*line{},
	}
	me := look.meet(id, &a)
	look.want(id, &a, me)
	for next := 0; next < len(look.wants) && !look.tooMany; next++ {
		look.follow(look.wants[next])
	}
	if look.tooMany {
		return nil
	}
	look.reduce()
	if me.free {
		return nil
	}
	return shortestCycle(me)
}

// involved reports whether the owner of an acquire has or wants anything else, so that somebody may wait for it.
func (s *state) involved(a acquireRecord) (involved bool) {
	s.eachOfOwner(a.session, a.owner, func(nameKey, command.WaiterID) bool {
		involved = true
		return false
	})
	return involved
}

// awaited reports whether anybody stands behind the owner of an acquire: a circle leads through it.
func (s *state) awaited(a acquireRecord) (awaited bool) {
	s.eachOfOwner(a.session, a.owner, func(key nameKey, own command.WaiterID) bool {
		from := waiterKey{name: key}
		if record, _ := s.acquires.Get(own); record.stage == stageWaiting {
			from.id = own
		}
		s.waiters.From(from, func(k waiterKey, _ waiterRecord) bool {
			awaited = k.name == key && k.id != own
			return k.name == key && !awaited
		})
		return !awaited
	})
	return awaited
}

// meet adds the party of an acquire with all that it waits for. It is nil when there are too many.
func (l *search) meet(id command.WaiterID, a *acquireRecord) *contender {
	p := partyOf(id, a)
	if known := l.byParty[p]; known != nil {
		return known
	}
	if !l.s.atLeast(versions.BoundedWork) && len(l.contenders) >= command.MaxDeadlockSearch {
		l.tooMany = true
		return nil
	}
	c := &contender{party: p}
	l.contenders = append(l.contenders, c)
	l.byParty[p] = c
	if !a.named() {
		return c
	}
	l.s.eachOfOwner(p.session, p.owner, func(_ nameKey, other command.WaiterID) bool {
		if record, _ := l.s.acquires.Get(other); record.stage == stageWaiting {
			l.want(other, &record, c)
		}
		return true
	})
	return c
}

// want adds something that a party waits for.
func (l *search) want(id command.WaiterID, a *acquireRecord, by *contender) *want {
	if known := l.byID[id]; known != nil {
		return known
	}
	w := &want{id: id, a: *a, by: by}
	l.byID[id] = w
	by.wants = append(by.wants, w)
	by.unserved++
	l.wants = append(l.wants, w)
	return w
}

// follow finds the places of a waiting acquire, and adds who is in its way.
func (l *search) follow(w *want) {
	for _, key := range w.a.keys() {
		on := l.byName[key]
		if on == nil {
			on = &line{key: key}
			l.lines, l.byName[key] = append(l.lines, on), on
			l.readHolders(on)
		}
		l.readWaiters(on, w.id)
		if l.tooMany {
			return
		}
		waiters := on.stands[on.holders:]
		before := on.holders + sort.Search(
			len(waiters),
			func(i int) bool { return waiters[i].id.Compare(w.id) >= 0 },
		)
		w.places = append(w.places, place{line: on, before: before})
		l.steps += before
	}
	// The first version counts a queue position again for each waiter behind it.
	if !l.s.atLeast(versions.BoundedWork) {
		l.tooMany = l.steps > 16*command.MaxDeadlockSearch
	}
}

// readHolders adds who holds a name.
func (l *search) readHolders(on *line) {
	l.s.eachHolder(on.key, func(id command.WaiterID, a acquireRecord) bool {
		if _, _, ended := l.s.endOf(a); a.stage == stageHeld && !ended {
			l.stand(on, id, &a, false)
		}
		return !l.tooMany
	})
	on.holders, on.passed = len(on.stands), len(on.stands)
}

// readWaiters adds who waits for a name before an acquire, from where the line was read last.
func (l *search) readWaiters(on *line, until command.WaiterID) {
	if until.Compare(on.read) <= 0 {
		return
	}
	l.s.waiters.From(waiterKey{on.key, on.read}, func(k waiterKey, waiter waiterRecord) bool {
		if k.name != on.key || k.id.Compare(until) >= 0 || l.tooMany {
			return false
		}
		if waiter.deadline > l.s.now && (waiter.bound.IsZero() || l.s.alive(waiter.bound)) {
			a, _ := l.s.acquires.Get(k.id)
			l.stand(on, k.id, &a, true)
		}
		return true
	})
	on.read = until
}

// stand adds a holder or waiter to a line.
func (l *search) stand(on *line, id command.WaiterID, a *acquireRecord, waits bool) {
	by := l.meet(id, a)
	if l.places++; l.s.atLeast(versions.BoundedWork) && l.places > command.MaxDeadlockPlaces {
		l.tooMany = true
	}
	if l.tooMany {
		return
	}
	one := stander{id: id, a: a, by: by}
	if waits {
		one.want = l.want(id, a, by)
	}
	by.stands = append(by.stands, place{line: on, before: len(on.stands)})
	on.stands = append(on.stands, one)
}
