package native

import (
	"cmp"
	"context"
	"slices"
	"strconv"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/inspection"
)

// maxSinceUnixMs is the end of the year 9999.
const maxSinceUnixMs = 253_402_300_799_999

// holdPage has the options that select the holds or overruns of a reply.
type holdPage struct {
	count, since uint64
	cursor       string
}

func (p *holdPage) option(o *options) bool {
	const maxCursorBytes = 64
	return o.number("count", 1, MaxOverruns, &p.count) ||
		o.number("since", 0, maxSinceUnixMs, &p.since) ||
		o.text("cursor", "a cursor", maxCursorBytes, &p.cursor)
}

func (p *holdPage) query(o *options) *inspection.HoldQuery {
	after, valid := inspection.ParseCursor(p.cursor)
	if !valid {
		o.fail(errorf("%s: CURSOR must be the cursor of the previous page", o.command))
	}
	return &inspection.HoldQuery{Count: int(p.count), SinceUnixMs: int64(p.since), After: after}
}

// parseHistory parses LOCK.HISTORY.
func parseHistory(r request) (Call, *command.Reply) {
	page, database, all := holdPage{count: command.MaxHistoryPerLock}, uint64(r.database), false
	o := &options{command: "LOCK.HISTORY", left: r.argv[2:]}
	o.check(checkLockName(0, r.argv[1]))
	for o.more() {
		switch {
		case page.option(o), o.number("db", 0, command.MaxDatabases-1, &database):
		case o.flag("all"):
			all = true
		default:
			o.unknown()
		}
	}
	if !all && o.problem() == nil {
		return onLock(History)(r)
	}
	query := page.query(o)
	query.Database, query.Name = uint8(database), slices.Clone(r.argv[1])
	return Call{Wait: task(func(ctx context.Context, s *Service) command.Reply {
		return s.history(ctx, r.who.Account, query)
	})}, o.problem()
}

// history merges the replicated history of native holds with what the members have recorded.
func (s *Service) history(
	ctx context.Context, viewer *Account, query *inspection.HoldQuery,
) command.Reply {
	replies, read, refusal := s.readWithMoment(ctx,
		command.LockHistory{Name: string(query.Name), Count: command.MaxHistoryPerLock})
	if refusal != nil {
		return *refusal
	}
	replicated, details := &inspection.HoldReport{}, map[command.WaiterID]command.Reply{}
	if query.Database == 0 {
		for _, row := range replies[0].Elements {
			past := inspection.PastHold{Hold: inspection.Hold{
				Token: command.Token(numberIn(row, "token")), ID: positionIn(row, "waiter"),
				Since: command.Instant(numberIn(row, "since_ms")),
				Ended: command.Instant(numberIn(row, "ended_ms")),
			}}
			replicated.Holds, details[past.ID] = append(replicated.Holds, past), row
		}
	}
	report := inspection.MergeHolds(
		append(s.gatherHolds(ctx, read, query), inspection.Report{Holds: replicated}), query)
	view := holdView{s, viewer, report.Clock}
	var rows, databases []command.Reply
	for i := range report.Holds {
		past := &report.Holds[i]
		if row, found := details[past.ID]; found {
			row.Elements = slices.Concat(row.Elements, view.unixTimes(&past.Hold))
			s.addOrigin(&row, viewer, inspection.Origin{Client: past.Client}, past.NodeID)
			rows = append(rows, row)
		} else {
			rows = append(rows, view.pastHold(past))
		}
	}
	for database := range command.MaxDatabases {
		if report.Databases&(1<<database) != 0 {
			databases = append(databases, text(strconv.Itoa(database)))
		}
	}
	reply := command.Map(text("history"), command.Array(rows...))
	reply.Elements = append(reply.Elements, view.report(&report, read).Elements...)
	setField(&reply, "losses_known_since_unix_ms", view.unix(cmp.Or(report.LossesSince, read.Now)))
	setField(&reply, "other_databases", command.Array(databases...))
	setField(&reply, "ended_reservations", view.reservations(report.Reservations))
	return reply
}

func (v holdView) reservations(all []inspection.EndedReservation) command.Reply {
	rows := make([]command.Reply, len(all))
	for i, ended := range all {
		rows[i] = command.Map(
			text("at_unix_ms"), v.unix(ended.At),
			text("actor"), text(ended.Actor),
			text("why"), text(ended.Why),
		)
	}
	return command.Array(rows...)
}

func (s *Service) gatherHolds(
	ctx context.Context, read inspection.Moment, query *inspection.HoldQuery,
) []inspection.Report {
	return s.inspector.Gather(ctx, &inspection.Query{Read: read, Holds: query})
}

// holdView turns recorded holds into replies, without what the viewer may not see.
type holdView struct {
	service *Service
	viewer  *Account
	clock   inspection.Clock
}

func (v holdView) unix(at command.Instant) command.Reply {
	return command.Integer(v.clock.UnixMs(at))
}

func (v holdView) unixTimes(h *inspection.Hold) []command.Reply {
	return []command.Reply{
		text("since_unix_ms"), v.unix(h.Since), text("ended_unix_ms"), v.unix(h.Ended),
	}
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
		text("now_unix_ms"), v.unix(read.Now),
		text("known_since_unix_ms"), v.unix(cmp.Or(report.Since, read.Now)),
		text("cursor"), text(report.Next.String()),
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
		text("at_unix_ms"), v.unix(o.At),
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
		text("owner"), command.Bulk(h.Owner),
		text("value"), command.Bulk(value),
		text("since_ms"), command.Integer(int64(h.Since)),
		text("ended_ms"), command.Integer(int64(h.Ended)),
		text("ttl_ms"), command.Integer(h.TTLMs),
		text("reason"), text(h.Reason),
	)
	row.Elements = append(row.Elements, v.unixTimes(h)...)
	if h.Adopted {
		setField(&row, "began_earlier", command.Bool(true))
	}
	if h.Unchecked {
		setField(&row, "unchecked", command.Bool(true))
	}
	v.service.addOrigin(&row, v.viewer, inspection.Origin{Client: h.Client}, h.NodeID)
	return row
}

// pastHold has all the fields of the replicated history. The members do not record all of them.
func (v holdView) pastHold(past *inspection.PastHold) command.Reply {
	row, mode := v.hold(&past.Hold), ""
	if past.ID.IsZero() {
		mode = "redis"
	}
	row.Elements = append(row.Elements,
		text("mode"), text(mode),
		text("permits"), command.Integer(1),
		text("meta"), text(""),
		text("waited_ms"), command.Integer(0),
		text("held_ms"), command.Integer(int64(past.Ended-past.Since)),
		text("actor"), text(past.Actor),
		text("why"), text(past.Why),
	)
	if run := &past.Run; run.Outcome != 0 {
		row.Elements = append(row.Elements,
			text("outcome"), text(run.Outcome.String()),
			text("tick"), command.Bulk(run.Tick),
			text("period_ms"), command.Integer(run.PeriodMs),
		)
	}
	return row
}
