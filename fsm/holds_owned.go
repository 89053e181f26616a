package fsm

import (
	"slices"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// An acquire without a session has no request number, so its owner, which may end in a retry key,
// identifies a retry. From machine version 14 on, the owners table lists such acquires under the
// zero session, except for exclusive holds.

// acquireOwned continues the owner's earlier attempt at the same acquire, or else starts a new one.
func (e *effects) acquireOwned(owned command.HoldAcquireOwned) command.Reply {
	s, op := e.m.state, command.HoldAcquire(owned)
	if !op.By.Session.IsZero() || op.Owner == "" || s.checkShape(op) != nil {
		return e.acquireHold(op)
	}
	for _, name := range op.Names {
		e.meet(name)
	}
	id, reused := s.findAttempt(op)
	switch {
	case !id.IsZero():
		e.acquires, e.acquired, e.briefly, e.role = id, op.Names[0], true, roleRetry
		return markJoined(s.acquired(op.Names[0], id))
	case reused:
		return command.Errorf(command.CodeConflict, "the owner %s already holds %s with other names, "+
			"another mode or other permits; use a new owner for each acquire",
			quote(op.Owner), quote(op.Names[0])).
			With(new(command.Details).Text("name", op.Names[0]).Text("reused", "owner"))
	}
	var retryKey string
	if s.atLeast(versions.LateCommands) {
		op.Owner, retryKey = command.SplitRetryKey(op.Owner)
	}
	return e.acquireWithKey(op, retryKey)
}

// findAttempt returns the hold or wait that op repeats, or zero. An op that does not wait repeats
// only a hold. reused reports that the owner holds op's first name through a different acquire.
func (s *reader) findAttempt(op command.HoldAcquire) (attempt command.WaiterID, reused bool) {
	key := keyOf(command.Name{Key: op.Names[0]})
	consider := func(id command.WaiterID) (more bool) {
		a, _ := s.acquires.Get(id)
		if !a.session.IsZero() || a.retryOwner() != op.Owner || a.stage == stageGhost {
			return true
		}
		switch {
		case !a.matchesInAnyOrder(op):
			reused = reused || a.stage == stageHeld
		case a.stage == stageHeld || (op.WaitMilliseconds > 0 && s.isWaiting(key, id)):
			attempt = id
		}
		return attempt.IsZero()
	}
	// The owners table lacks an exclusive hold, which is the only one of its name, and the acquires
	// from before version 14, which have the lowest IDs.
	raised := s.raisedAt(versions.Retries)
	s.eachPlace(key, command.WaiterID{}, func(id command.WaiterID) bool {
		return consider(id) && id.Index <= raised
	})
	s.waiters.From(waiterKey{name: key}, func(k waiterKey, _ waiterRecord) bool {
		return attempt.IsZero() && k.name == key && k.id.Index <= raised && consider(k.id)
	})
	s.owners.From(ownerKey{owner: op.Owner, name: key}, func(k ownerKey, _ none) bool {
		return attempt.IsZero() && k == ownerKey{owner: op.Owner, name: key, id: k.id} && consider(k.id)
	})
	return attempt, reused
}

// isWaiting reports whether a waiter can still be granted. Ended ones are removed lazily.
func (s *reader) isWaiting(key nameKey, id command.WaiterID) bool {
	waiter, found := s.waiters.Get(waiterKey{key, id})
	return found && !s.hasEnded(waiter)
}

// raisedAt returns the log index at which the machine reached a version, or 0 if it has not.
func (s *reader) raisedAt(version uint32) (index uint64) {
	s.versions.From(version, func(_ uint32, at uint64) bool {
		index = at
		return false
	})
	return index
}

// matchesInAnyOrder is sameAs without regard to the order of the names.
func (r acquireRecord) matchesInAnyOrder(op command.HoldAcquire) bool {
	r.names, op.Names = slices.Sorted(slices.Values(r.names)), slices.Sorted(slices.Values(op.Names))
	return r.sameAs(op)
}

// markJoined adds to a queue position that an earlier request created the waiter.
func markJoined(reply command.Reply) command.Reply {
	if _, queued := reply.Lookup("queued"); queued {
		reply.Elements = append(reply.Elements, text("joined"), command.Integer(1))
	}
	return reply
}

// listsHold reports whether a new hold is listed by its session or its owner. An exclusive hold
// without a session is found by its name, which saves a quarter of its memory.
func (s *state) listsHold(a *acquireRecord) bool {
	return !a.session.IsZero() || (a.mode != command.Exclusive && s.indexesOwner(a))
}

// indexesOwner reports whether a new wait, or a listed hold, gets rows in the owners table.
func (s *state) indexesOwner(a *acquireRecord) bool {
	return a.named() || ((a.owner != "" || a.retryKey != "") && s.atLeast(versions.Retries))
}
