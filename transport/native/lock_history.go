package native

import (
	"cmp"
	"context"
	"slices"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/inspection"
)

// historyQuery is a parsed LOCK.HISTORY with ALL.
type historyQuery struct {
	viewer          *Account
	name            string
	database, count uint64
}

// parseHistory parses LOCK.HISTORY.
func parseHistory(r request) (Call, *command.Reply) {
	q := &historyQuery{
		viewer: r.who.Account, name: string(r.argv[1]),
		database: uint64(r.database), count: command.MaxHistoryPerLock,
	}
	all := false
	o := &options{command: "LOCK.HISTORY", left: r.argv[2:]}
	o.check(checkLockName(0, r.argv[1]))
	for o.more() {
		switch {
		case o.number("count", 1, command.MaxHistoryPerLock, &q.count),
			o.number("db", 0, command.MaxDatabases-1, &q.database):
		case o.flag("all"):
			all = true
		default:
			o.unknown()
		}
	}
	if !all && o.problem() == nil {
		return onLock(History)(r)
	}
	return Call{Wait: task(q.run)}, o.problem()
}

// run merges the replicated history of native holds with what the members have recorded.
func (q *historyQuery) run(ctx context.Context, s *Service) command.Reply {
	replies, read, refusal := s.readWithMoment(ctx,
		command.LockHistory{Name: q.name, Count: int64(q.count)})
	if refusal != nil {
		return *refusal
	}
	report := s.gatherHolds(ctx, read, &inspection.HoldQuery{
		Database: uint8(q.database), Name: []byte(q.name), Count: int(q.count),
	})
	var rows []command.Reply
	if q.database == 0 {
		rows = slices.Clone(replies[0].Elements)
	}
	view := holdView{s, q.viewer}
	for i := range report.Holds {
		rows = append(rows, view.pastRedisHold(&report.Holds[i]))
	}
	slices.SortStableFunc(rows, func(a, b command.Reply) int {
		return cmp.Or(cmp.Compare(numberIn(b, "ended_ms"), numberIn(a, "ended_ms")),
			cmp.Compare(numberIn(b, "token"), numberIn(a, "token")))
	})
	reply := command.Map(text("history"), command.Array(rows[:min(len(rows), int(q.count))]...))
	reply.Elements = append(reply.Elements, view.report(&report, read).Elements...)
	return reply
}

func (s *Service) gatherHolds(
	ctx context.Context, read inspection.Moment, query *inspection.HoldQuery,
) inspection.HoldReport {
	if s.inspector == nil {
		return inspection.HoldReport{}
	}
	reports := s.inspector.Gather(ctx, &inspection.Query{Read: read, Holds: query})
	return inspection.MergeHolds(reports, query.Count)
}

// holdView turns recorded holds into replies, without what the viewer may not see.
type holdView struct {
	service *Service
	viewer  *Account
}

// report returns the fields that LOCK.HISTORY and LOCK.OVERRUNS share.
func (v holdView) report(report *inspection.HoldReport, read inspection.Moment) command.Reply {
	var missing, overruns []command.Reply
	for _, id := range report.Missing {
		missing = append(missing, text(id))
	}
	for i := range report.Overruns {
		overruns = append(overruns, v.overrun(&report.Overruns[i]))
	}
	return command.Map(
		text("now_ms"), command.Integer(int64(read.Now)),
		text("known_since_ms"), command.Integer(int64(cmp.Or(report.Since, read.Now))),
		text("missing_nodes"), command.Array(missing...),
		text("overruns"), command.Array(overruns...),
	)
}

func (v holdView) overrun(o *inspection.Overrun) command.Reply {
	successors := make([]command.Reply, len(o.Successors))
	for i := range o.Successors {
		successors[i] = v.hold(&o.Successors[i])
	}
	return command.Map(
		text("name"), command.Bulk(o.Name),
		text("database"), command.Integer(int64(o.Database)),
		text("class"), command.Bulk(inspection.AppendClass(nil, string(o.Name))),
		text("action"), text(string(o.Action)),
		text("at_ms"), command.Integer(int64(o.At)),
		text("late_ms"), command.Integer(o.LateMs()),
		text("holder"), v.hold(&o.Hold),
		text("successors_total"), command.Integer(int64(o.SuccessorCount)),
		text("successors"), command.Array(successors...),
	)
}

func (v holdView) hold(h *inspection.Hold) command.Reply {
	var value, client []byte
	var waiter, session string
	switch {
	case !h.ID.IsZero():
		waiter, client = h.ID.String(), h.Holder
	case v.viewer.Runs("get") || v.viewer.Runs("lock.inspect"): // a value can release its lock
		value = h.Holder
	}
	if !h.Session.IsZero() {
		session = h.Session.String()
	}
	row := command.Map(
		text("token"), command.Integer(int64(h.Token)),
		text("waiter"), text(waiter),
		text("session"), text(session),
		text("client"), command.Bulk(client),
		text("value"), command.Bulk(value),
		text("since_ms"), command.Integer(int64(h.Since)),
		text("ended_ms"), command.Integer(int64(h.Ended)),
		text("ttl_ms"), command.Integer(h.TTLMs),
		text("reason"), text(h.Reason),
	)
	v.service.addOrigin(&row, v.viewer, inspection.Origin{Client: h.Client}, h.NodeID)
	return row
}

// pastRedisHold has all the fields of a past native hold.
func (v holdView) pastRedisHold(past *inspection.PastHold) command.Reply {
	row := v.hold(&past.Hold)
	row.Elements = append(row.Elements,
		text("mode"), text("redis"),
		text("permits"), command.Integer(1),
		text("owner"), text(""),
		text("meta"), text(""),
		text("waited_ms"), command.Integer(0),
		text("held_ms"), command.Integer(int64(past.Ended-past.Since)),
		text("actor"), text(past.Actor),
		text("why"), text(past.Why),
	)
	return row
}
