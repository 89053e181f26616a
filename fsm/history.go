package fsm

import (
	"strconv"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

func textOf(token command.Token) string { return strconv.FormatUint(uint64(token), 10) }

// keepHistory remembers a hold that ends, for each of its names: the last few of a name, and of all names together so many. The oldest go first.
func (e *effects) keepHistory(keys []nameKey, id command.WaiterID, a *acquireRecord, end *ending) {
	s := e.m.state
	var session sessionRecord
	if !a.session.IsZero() {
		session, _ = s.sessions.Get(a.session)
	}
	e.m.tracer.end(id, a, end, &session)
	client := session.clientName
	past := pastRecord{
		id: id, token: a.token, mode: a.modeName(), permits: a.permits, session: a.session,
		owner: a.owner, client: client, metadata: a.metadata, asked: a.asked, since: a.since,
		ended: end.at, reason: end.reason, actor: end.actor, why: end.why, run: end.run,
	}
	// A larger history of an older version shrinks gradually, in trimHistory.
	limit := max(command.MaxHistoryBytes, s.history.rows.Bytes())
	for _, key := range keys {
		age := s.nextRevision()
		s.historyAges.Remove(s.history.add(historyKey{key, age}, &past))
		if !s.atLeast(versions.CompactLocks) {
			s.historyAges.Put(age, key)
		}
	}
	for s.history.rows.Bytes() > limit && s.atLeast(versions.Isolation) {
		s.historyAges.Remove(s.history.evictOldest())
	}
}

func (s *reader) historyTooLarge() bool {
	return s.history.rows.Bytes() > command.MaxHistoryBytes && s.atLeast(versions.Isolation)
}

// trimHistory evicts what exceeds the byte limit, and returns the unused allowance.
func (s *state) trimHistory(allowance int) int {
	for ; allowance > 0 && s.historyTooLarge(); allowance-- {
		s.historyAges.Remove(s.history.evictOldest())
	}
	return allowance
}

// pastHold finds a past hold of a name, the newest that a reference fits.
func (s *reader) pastHold(key nameKey, hold command.HoldRef) (past pastRecord, found bool) {
	s.history.each(key, func(r pastRecord) bool {
		if r.id == hold.Waiter || hold.Waiter.IsZero() && r.token == hold.Token {
			past, found = r, true
		}
		return !found
	})
	return past, found
}

// lockHistory answers the last holders of a name, newest first.
func (v *view) lockHistory(op command.LockHistory) command.Reply {
	if problem := v.s.checkName(op.Name); problem != nil {
		return *problem
	}
	var rows []command.Reply
	v.s.history.each(keyOf(command.Name{Key: op.Name}), func(r pastRecord) bool {
		rows = append(rows, r.reply())
		return int64(len(rows)) < op.Count
	})
	return command.Array(rows...)
}

func (r pastRecord) reply() command.Reply {
	reply := command.Map(
		text("token"), command.Integer(int64(r.token)),
		text("waiter"), text(r.id.String()),
		text("mode"), text(r.mode),
		text("permits"), command.Integer(max(1, int64(r.permits))),
		text("session"), text(idText(r.session)),
		text("owner"), text(r.owner),
		text("client"), text(r.client),
		text("meta"), command.Bulk(r.metadata),
		text("waited_ms"), command.Integer(int64(r.since-r.asked)),
		text("held_ms"), command.Integer(int64(r.ended-r.since)),
		text("since_ms"), command.Integer(int64(r.since)),
		text("ended_ms"), command.Integer(int64(r.ended)),
		text("reason"), text(r.reason),
		text("actor"), text(r.actor),
		text("why"), text(r.why),
	)
	if r.run.outcome != noRun {
		reply.Elements = append(reply.Elements,
			text("outcome"), text(r.run.outcome.String()),
			text("tick"), text(r.run.tick),
			text("period_ms"), command.Integer(r.run.period),
		)
	}
	return reply
}
