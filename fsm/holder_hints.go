package fsm

import "github.com/coordd/coordd/fsm/command"

// holderHints avoid scanning all holders of a name each time one of very many is removed, for
// example when an operator force-unlocks 10,000 readers or their session expires. They are a cache
// for the most recently queried name and last for one entry.
type holderHints struct {
	name         nameKey
	first        command.WaiterID // no acquire before this one is held
	last         command.WaiterID // the reservation that lasts longest; zero if unknown
	lastDeadline command.Instant  // its deadline
}

// forget clears the cache.
func (h *holderHints) forget() { *h = holderHints{} }

// of switches the cache to a name.
func (h *holderHints) of(key nameKey) *holderHints {
	if h.name != key {
		*h = holderHints{name: key}
	}
	return h
}

// holdAdded records a new hold of a name. Its id may be older than that of other holds.
func (h *holderHints) holdAdded(key nameKey, id command.WaiterID) {
	if h.name == key {
		if id.Compare(h.first) < 0 {
			h.first = id
		}
		h.last = command.WaiterID{}
	}
}

// deadlineChanged records that an acquire was removed or got a new deadline.
func (h *holderHints) deadlineChanged(id command.WaiterID, deadline command.Instant) {
	if h.last == id || deadline > h.lastDeadline {
		h.last = command.WaiterID{}
	}
}

// firstLive is firstHolder with the cache. Only a running command may call it.
func (s *state) firstLive(key nameKey) (id command.WaiterID, a acquireRecord) {
	h := s.hints.of(key)
	s.eachPlace(key, h.first, func(holder command.WaiterID) bool {
		id = holder
		a, _ = s.acquires.Get(holder)
		return a.stage != stageHeld
	})
	h.first = id
	return id, a
}

// reservedUntil returns when the last reservation of a name expires.
func (s *state) reservedUntil(key nameKey) (until command.Instant) {
	h := s.hints.of(key)
	if !h.last.IsZero() {
		return h.lastDeadline
	}
	s.eachHolder(key, func(id command.WaiterID, a acquireRecord) bool {
		if a.deadline >= h.lastDeadline || h.last.IsZero() {
			h.last, h.lastDeadline = id, a.deadline
		}
		return true
	})
	return h.lastDeadline
}
