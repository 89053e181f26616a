package grants

import "slices"

// maxHandover is the most names that one entry grants to multi-lock waiters. Further grants happen
// in the next entry.
const maxHandover = 1000

// expireSlice is the most expirations that one entry performs.
const expireSlice = 512

// judgeQueues reports a stalled queue: its first waiter could have been granted after both the
// previous entry and this one, and was not.
func (j *Judge) judgeQueues(entry Entry) {
	grantable := map[string]bool{}
	moved := 0
	for _, arrivals := range j.arrived {
		moved += len(arrivals)
	}
	for _, text := range sortedKeys(j.names) {
		a := j.names[text].next()
		if a == nil || a.reported || grantable[a.id] || !j.canGrant(a, entry.NowMS) {
			continue
		}
		grantable[a.id] = true
		if j.grantable[a.id] && (moved == 0 || moved+len(a.Names) <= maxHandover) {
			j.violate(Waits, "%s: %s waits as %s though it is first in the queue and has been "+
				"grantable since before entry %d", text, a.requester(), a.id, entry.Index)
			a.reported = true
		}
	}
	j.grantable = grantable
}

// next returns the target of a leadership transfer, or else the first waiter.
func (n *name) next() *acquire {
	for _, a := range n.queue {
		if a.id == n.successor {
			return a
		}
	}
	if len(n.queue) == 0 {
		return nil
	}
	return n.queue[0]
}

// canGrant reports whether a waiter could have all its names at once. Expired holders still count,
// because they are removed only when a command reaches them.
func (j *Judge) canGrant(a *acquire, now int64) bool {
	if j.waitExpired(a, now) {
		return false
	}
	for _, text := range a.Names {
		n := j.names[text]
		if n == nil || n.value || n.next() != a || !a.fits(n.holders, always) {
			return false
		}
	}
	return true
}

func always(*acquire) bool { return true }

// expiredAll reports whether the entry expired everything that was due.
func expiredAll(commands []indexed) bool {
	return slices.ContainsFunc(commands, func(c indexed) bool {
		return c.Kind == expire && c.Reply.Error == "" && c.Reply.Number < expireSlice
	})
}

// judgeDue reports the waits and holds that are overdue after an entry that expired everything due.
// Reservations end without an event.
func (j *Judge) judgeDue(entry Entry) {
	now := entry.NowMS
	for _, id := range sortedKeys(j.acquires) {
		a := j.acquires[id]
		switch {
		case a.stage == kept && a.deadline <= now:
			j.free(a)
		case a.stage == waiting && j.waitExpired(a, now):
			j.violate(Waits, "%s: %s still waits as %s after entry %d at %d ms, past its deadline",
				a.Names[0], a.requester(), id, entry.Index, now)
			a.Bound, a.deadline = "", 0 // report it only once
		case a.holds() && j.expired(a, now):
			j.violate(Waits, "%s: %s still holds it after entry %d at %d ms, past its deadline",
				a.Names[0], a.requester(), entry.Index, now)
			a.Session, a.deadline = "", 0
		}
	}
}

// judgeWaitEnd reports a wait that ended without a grant, for a reason that does not apply.
func (j *Judge) judgeWaitEnd(entry Entry, event Event) {
	a := j.acquire(event)
	wrong := false
	switch event.Reason {
	case "timeout":
		wrong = a.deadline > entry.NowMS
	case "session_ended":
		wrong = j.isAlive(a.Bound, entry.NowMS)
	case "cancelled":
		wrong = !slices.ContainsFunc(entry.Commands, func(c Command) bool { return c.withdraws(a) })
	}
	if wrong {
		j.violate(Waits, "%s: entry %d at %d ms ends the wait %s of %s for %q without cause",
			event.Name, entry.Index, entry.NowMS, a.id, a.requester(), event.Reason)
	}
}

// withdraws reports whether a command may have cancelled the wait: a cancel, or another acquire in
// the same session.
func (c *Command) withdraws(a *acquire) bool {
	return c.Kind == holdCancel || c.Kind == lockCancel || c.Kind == holdAbandon ||
		(c.acquires() && c.Session == a.Session)
}

// reserve records that a name stays reserved after a hold, and reports a reservation that is longer
// than its owner requested.
func (j *Judge) reserve(entry Entry, n *name, event Event) {
	a := j.acquire(event)
	if !slices.Contains(n.holders, a) {
		n.holders = append(n.holders, a)
	}
	a.stage, a.deadline, a.fixed = kept, event.DeadlineMS, j.fixedEnd(entry, a, event)
	j.arrived[event.Name] = append(j.arrived[event.Name], event)
	longest := max(a.since+a.AtLeast, entry.NowMS+a.Delay)
	asked := a.Session != "" && event.Reason != "unacknowledged"
	if asked && event.DeadlineMS > longest {
		j.violate(Waits, "%s: entry %d reserves it until %d ms, and %s asked for %d ms at "+
			"most", event.Name, entry.Index, event.DeadlineMS, a.requester(), longest)
	}
}
