package fsm

import (
	"github.com/coordd/coordd/fsm/command"
)

// view reads the state. Whether something exists is judged at the state's own instant; remaining times are counted from clock, which may be ahead of it
// outside the log, so that they never overstate (safety case S15).
type view struct {
	s        *reader
	programs *programs
	clock    command.Instant
	// wait is the last deadline of what was read that clock has passed and the state has not: the read must wait for the entry that commits it.
	wait command.Instant
	// moment makes the opaque value of a native hold a different one for each script, so that none that was read before is ever equal to it.
	moment string
	script command.Position // likewise, when moment is empty: the command that runs the script
	seed   uint64           // of what a command in the log chooses by chance

	// Of reads outside the log; see Machine.Answer.
	outside  *readCaches     // nil in the log
	since    command.Instant // the clock when the read was tried first
	settled  bool            // the running op looks at many names, and minds only what ended before
	rows     int             // that may still be looked at before something is done about it
	looked   int             // rows that were looked at
	bytes    int             // of the replies to the running op, about
	measured effort          // since the last giveWay
	manner   Manner
	whole    bool // the ops are read to the end, whether or not they will have to be read again
	long     bool // the attempt was to be brief, and is not
}

// look is the name's record with what time has ended taken away. A name that nobody holds but somebody waits for is reserved.
func (v *view) look(name command.Name) nameRecord {
	key := keyOf(name)
	record, ok := v.s.names.Get(key)
	if !ok {
		return nameRecord{}
	}
	return v.judge(key, record)
}

// judge takes away from a record what time has ended.
func (v *view) judge(key nameKey, record nameRecord) nameRecord {
	switch {
	case record.holding == holdingHolds || record.holding == holdingNone && record.deadline != 0:
		if found, occupied := v.judgeHolds(key, record); occupied {
			return found
		}
	case record.holding != holdingNone:
		if deadline, ended := v.s.lifeOf(record); !ended {
			v.passed(deadline)
			return record
		}
	}
	if record.queued > 0 && v.awaited(key) {
		return nameRecord{queued: record.queued}
	}
	return nameRecord{}
}

// awaited reports that somebody in the name's queue will be granted it.
func (v *view) awaited(key nameKey) (awaited bool) {
	v.s.waiters.From(waiterKey{name: key}, func(k waiterKey, waiter waiterRecord) bool {
		if k.name != key {
			return false
		}
		session, bound := v.s.sessions.Get(waiter.bound)
		awaited = waiter.deadline > v.s.now && (waiter.bound.IsZero() || bound && !session.ended(v.s.now))
		if awaited {
			v.passed(waiter.deadline)
			v.passed(session.deadline)
		}
		return !awaited
	})
	return awaited
}

// passed makes the read wait for a deadline that the clock has passed and the state has not.
func (v *view) passed(deadline command.Instant) {
	clock := v.clock
	if v.settled {
		clock = v.since
	}
	if deadline > v.s.now && deadline <= clock {
		v.wait = max(v.wait, deadline)
	}
}

// absent reports that nobody holds the name, nobody is about to, and it is reserved for nobody.
func (r nameRecord) absent() bool { return r.holding == holdingNone && !r.isReserved() }

// isReserved reports that nobody holds the name, and that it is nevertheless not to be had: somebody waits for it, or the place of its last holder is kept.
func (r nameRecord) isReserved() bool {
	return r.holding == holdingNone && (r.queued > 0 || r.deadline != 0)
}

// locked reports that the name is held natively, or reserved. No Redis command changes such a name (safety case S11).
func (r nameRecord) locked() bool {
	return r.holding == holdingHolds || r.isReserved()
}

// read answers one op that changes nothing. Outside the log the answer counts only if the attempt
// is not idle afterwards.
func (v *view) read(op command.Op) command.Reply {
	if !v.visit(v.rowsOf(op)) {
		return command.Errorf(command.CodeBusy, "the read takes long")
	}
	defer func(settled bool) { v.settled = settled }(v.settled)
	reply := v.answer(op)
	if reply.Elements == nil && !v.countReply(&reply) {
		return answerTooLarge()
	}
	return reply
}

// rowsOf returns the rows to count before op is read. A read that iterates counts more as it goes.
func (v *view) rowsOf(op command.Op) int {
	if upfront := handlerOf(op).upfrontRows; upfront != nil {
		return upfront(v, op)
	}
	return 1
}

func (v *view) answer(op command.Op) command.Reply {
	if problem := v.s.moveRefusal(op); problem != nil {
		return *problem
	}
	if read := handlerOf(op).read; read != nil {
		return read(v, op)
	}
	return command.Errorf(command.CodeGeneric, "a command of kind %d cannot be read outside the log",
		op.Kind())
}
