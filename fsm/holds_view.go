package fsm

import (
	"github.com/coordd/coordd/fsm/command"
)

// judgeHolds is the row of a name that native holds stand on, with what time has ended taken away: its oldest hold that is left; or, while a place is kept, that
// nobody holds it until then. When nobody stands there any more it is not occupied.
func (v *view) judgeHolds(key nameKey, record nameRecord) (found nameRecord, occupied bool) {
	var last, kept command.Instant
	live := false
	v.s.eachHolder(key, func(id command.WaiterID, a acquireRecord) bool {
		end, deadline, ended := v.s.endOf(a)
		switch {
		case ended && a.stage == stageHeld:
			until, _ := a.keptUntil(end, v.s.outages)
			kept = max(kept, until)
		case ended:
		case a.stage == stageGhost:
			v.passed(deadline)
			kept = max(kept, deadline)
		default:
			v.passed(deadline)
			last = max(last, deadline)
			if !live {
				live = true
				record.session, record.owner, record.waiter = a.session, a.owner, id
			}
		}
		return true
	})
	if live {
		record.deadline = last
		return record, true
	}
	v.passed(kept)
	return nameRecord{queued: record.queued, deadline: kept}, kept > v.s.now
}

// outcome tells what became of an acquire.
func (v *view) outcome(op command.HoldOutcome) command.Reply {
	if problem := v.s.checkName(op.Name); problem != nil {
		return *problem
	}
	v.look(command.Name{Key: op.Name}) // so that the read waits for deadlines of the name that its clock has passed
	return v.atClock(v.s.acquired(op.Name, op.Waiter))
}

// atClock counts what is left of a grant from the clock of the read, as all other reads do.
func (v *view) atClock(reply command.Reply) command.Reply {
	for i := 0; i+1 < len(reply.Elements); i += 2 {
		switch value := &reply.Elements[i+1]; string(reply.Elements[i].Text) {
		case "now_ms":
			value.Integer = int64(v.clock)
		case "remaining_ms":
			if value.Integer > 0 {
				value.Integer = max(1, value.Integer-int64(v.clock-v.s.now))
			}
		}
	}
	return reply
}

// check answers for each pair whether the hold is there.
func (v *view) check(op command.HoldCheck) command.Reply {
	if problem := tooMany("checks in one command", len(op.Checks), command.MaxChecks); problem != nil {
		return *problem
	}
	rows := make([]command.Reply, len(op.Checks))
	for i, one := range op.Checks {
		rows[i] = v.checkOne(one)
	}
	return command.Array(rows...)
}

// checkOne answers the sequencer check: is this hold the present one? Of an exclusive or shared hold the token says it. Permits are concurrent, so that of several
// tokens all may be good: they are checked by their acquire (safety case S19).
func (v *view) checkOne(one command.Check) command.Reply {
	key := keyOf(command.Name{Key: one.Name})
	record := v.look(key.name())
	mode, valid, deadline := "", false, command.Instant(0)
	lock := v.s.lock(key)
	switch record.side() {
	case holdingString:
		mode, valid = "redis", one.Hold.Waiter.IsZero() && record.token == one.Hold.Token
		deadline = record.deadline
	case holdingHolds:
		mode, deadline = v.modeOf(record, lock), record.deadline
		if one.Hold.Waiter.IsZero() {
			valid = mode != command.Semaphore.String() && record.token == one.Hold.Token
		} else if a, ok := v.s.acquires.Get(one.Hold.Waiter); ok && a.has(one.Name) &&
			a.stage == stageHeld {
			var ended bool
			_, deadline, ended = v.s.endOf(a)
			valid = !ended
		}
	}
	if !valid {
		if reply, isPartition := v.checkPartition(one, record.token); isPartition {
			return reply
		}
	}
	remaining := int64(0)
	if valid && deadline != 0 {
		remaining = max(1, int64(deadline-v.clock))
	}
	return v.checkReply(one, record, mode, valid, remaining)
}

func (v *view) checkReply(
	one command.Check, record nameRecord, mode string, valid bool, remaining int64,
) command.Reply {
	asked := textOf(one.Hold.Token)
	if !one.Hold.Waiter.IsZero() {
		asked = one.Hold.Waiter.String()
	}
	return command.Map(
		text("name"), text(one.Name),
		text("hold"), text(asked),
		text("valid"), command.Bool(valid),
		text("state"), text(v.stateOfHold(one, record, mode, valid)),
		text("mode"), text(mode),
		text("token"), command.Integer(int64(record.token)),
		text("remaining_ms"), command.Integer(remaining),
	)
}

// stateOfHold says in a word what became of a hold that was asked for.
func (v *view) stateOfHold(one command.Check, record nameRecord, mode string, valid bool) string {
	byToken := one.Hold.Waiter.IsZero()
	switch {
	case valid:
		return "current"
	case byToken && mode == command.Semaphore.String():
		return "needs_waiter"
	case byToken && uint64(one.Hold.Token) > v.s.tokenBase+v.s.index, byToken && record.token != 0 && one.Hold.Token > record.token:
		return "unknown"
	case record.token != 0:
		return "stale"
	}
	return "ended"
}

// lockInfo tells all about one name.
func (v *view) lockInfo(op command.LockInfo) command.Reply {
	return v.lockInfoUpTo(op, command.MaxListed, command.MaxListed)
}

func (v *view) lockInfoBrief(op command.LockInfoBrief) command.Reply {
	return v.lockInfoUpTo(command.LockInfo(op), 1, 0)
}

func (v *view) lockInfoUpTo(op command.LockInfo, maxHolders int, maxWaiters int64) command.Reply {
	if problem := v.s.checkName(op.Name); problem != nil {
		return *problem
	}
	key := keyOf(command.Name{Key: op.Name})
	var holders, waiters []command.Reply
	total := 0
	record := v.look(key.name())
	v.s.eachHolder(key, func(id command.WaiterID, a acquireRecord) bool {
		if _, _, ended := v.s.endOf(a); ended {
			return true
		}
		total++
		if len(holders) < maxHolders {
			holders = append(holders, v.holderReply(id, a))
		}
		return true
	})
	place := int64(0)
	v.s.waiters.From(waiterKey{name: key}, func(k waiterKey, w waiterRecord) bool {
		place++
		if k.name != key || place > maxWaiters {
			return false
		}
		waiters = append(waiters, v.waiterReply(k, w, place))
		return true
	})
	if _, mark, marked := v.s.markNamed(op.Name); marked && record.absent() {
		v.passed(mark.deadline.at)
		record.deadline = mark.deadline.at
	}
	return command.Map(append(v.nameFields(key, record),
		text("holders_total"), command.Integer(int64(total)),
		text("holders"), command.Array(holders...),
		text("waiters"), command.Array(waiters...),
	)...)
}

// nameFields are what every answer about a name begins with.
func (v *view) nameFields(key nameKey, record nameRecord) []command.Reply {
	lock := v.s.lock(key)
	state, mode, reserved := "free", lock.modeName(), ""
	var deadline, until command.Instant
	switch record.side() {
	case holdingString:
		state, mode, deadline = "held", "redis", record.deadline
	case holdingHolds:
		state, mode, deadline = "held", v.modeOf(record, lock), record.deadline
	default:
		if !record.absent() {
			state, reserved, until = "reserved", v.s.reservedBecause(key), record.deadline
		}
	}
	remaining := int64(0)
	if deadline != 0 {
		remaining = max(1, int64(deadline-v.clock))
	}
	return []command.Reply{
		text("name"), text(key.key),
		text("state"), text(state),
		text("mode"), text(mode),
		text("token"), command.Integer(int64(record.token)),
		text("limit"), command.Integer(int64(lock.limit)),
		text("used"), command.Integer(int64(lock.used)),
		text("queued"), command.Integer(int64(record.queued)),
		text("now_ms"), command.Integer(int64(v.clock)),
		text("deadline_ms"), command.Integer(int64(deadline)),
		text("remaining_ms"), command.Integer(remaining),
		text("reserved"), text(reserved),
		text("until_ms"), command.Integer(int64(until)),
	}
}

// modeOf is how a name is held; that of a set shows at each of its names.
func (v *view) modeOf(record nameRecord, lock lockRecord) string {
	if a, ok := v.s.acquires.Get(record.waiter); ok && len(a.names) > 1 {
		return a.modeName()
	}
	return lock.modeName()
}

func (v *view) holderReply(id command.WaiterID, a acquireRecord) command.Reply {
	_, deadline, _ := v.s.endOf(a)
	lost, remaining := "", int64(0)
	if a.stage == stageGhost {
		lost = v.s.causeOf(&a)
	}
	if deadline != 0 {
		remaining = max(1, int64(deadline-v.clock))
	}
	session, _ := v.s.sessions.Get(a.session)
	return command.Map(
		text("session"), text(idText(a.session)),
		text("owner"), text(a.owner),
		text("client"), text(session.clientName),
		text("waiter"), text(id.String()),
		text("token"), command.Integer(int64(a.token)),
		text("mode"), text(a.modeName()),
		text("permits"), command.Integer(max(1, int64(a.permits))),
		text("count"), command.Integer(int64(a.count)),
		text("since_ms"), command.Integer(int64(a.since)),
		text("held_ms"), command.Integer(int64(v.clock-a.since)),
		text("waited_ms"), command.Integer(int64(a.since-a.asked)),
		text("deadline_ms"), command.Integer(int64(deadline)),
		text("remaining_ms"), command.Integer(remaining),
		text("until_ms"), command.Integer(int64(a.until)),
		text("meta"), command.Bulk(a.metadata),
		text("kept"), text(lost),
	)
}

func (v *view) waiterReply(k waiterKey, w waiterRecord, place int64) command.Reply {
	a, _ := v.s.acquires.Get(k.id)
	session, _ := v.s.sessions.Get(a.session)
	return command.Map(
		text("session"), text(idText(a.session)),
		text("owner"), text(a.owner),
		text("client"), text(session.clientName),
		text("waiter"), text(k.id.String()),
		text("mode"), text(a.modeName()),
		text("permits"), command.Integer(max(1, int64(a.permits))),
		text("queued"), command.Integer(place),
		text("since_ms"), command.Integer(int64(a.asked)),
		text("deadline_ms"), command.Integer(int64(w.deadline)),
		text("meta"), command.Bulk(a.metadata),
	)
}
