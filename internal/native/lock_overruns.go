package native

import (
	"cmp"
	"context"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/inspection"
)

// MaxOverruns is the largest COUNT of LOCK.OVERRUNS, and of LOCK.HISTORY with ALL.
const MaxOverruns = inspection.MaxOverruns

const defaultOverruns = 20

// parseOverruns parses LOCK.OVERRUNS.
func parseOverruns(r request) (Call, *command.Reply) {
	page, match := holdPage{count: defaultOverruns}, ""
	o := &options{command: "LOCK.OVERRUNS", left: r.argv[1:]}
	for o.more() {
		if !page.option(o) && !o.text("match", "a pattern", command.MaxPatternBytes, &match) {
			o.unknown()
		}
	}
	query := page.query(o)
	query.Match = []byte(match)
	return Call{Wait: task(func(ctx context.Context, s *Service) command.Reply {
		return s.overruns(ctx, r.who.Account, query)
	})}, o.problem()
}

func (s *Service) overruns(
	ctx context.Context, viewer *Account, query *inspection.HoldQuery,
) command.Reply {
	_, read, refusal := s.readWithMoment(ctx)
	if refusal != nil {
		return *refusal
	}
	for _, glob := range viewer.permissions.Names.Globs() {
		query.Allowed = append(query.Allowed, []byte(glob))
	}
	report := inspection.MergeHolds(s.gatherHolds(ctx, read, query), query)
	if report.Since == 0 { // an empty reply would say that there are no overruns
		return command.Errorf(command.CodeBusy, "no node reported its records in time; try again")
	}
	view := holdView{s, viewer, report.Clock}
	classes := make([]command.Reply, len(report.Classes))
	for i := range report.Classes {
		classes[i] = view.class(&report.Classes[i], report.Since)
	}
	reply := view.report(&report, read)
	setField(&reply, "classes", command.Array(classes...))
	return reply
}

func (v holdView) class(c *inspection.Class, recordsSince command.Instant) command.Reply {
	level, advice := c.Advice()
	row := command.Map(
		text("class"), text(c.Name),
		text("level"), text(level),
		text("advice"), text(advice),
		text("overruns"), command.Integer(int64(c.Overruns.Count)),
		text("overlaps"), command.Integer(int64(c.Overruns.Overlaps)),
		text("holds"), command.Integer(int64(c.Ended.Count)),
		text("since_ms"), command.Integer(int64(c.Ended.Since)),
		text("expired"), command.Integer(int64(c.Ended.Expired)),
		text("held_p50_ms"), command.Integer(c.Ended.MedianMs),
		text("held_p99_ms"), command.Integer(c.Ended.P99Ms),
		text("held_max_ms"), command.Integer(c.Ended.MaxMs),
		text("ttl_ms"), command.Integer(c.Ended.MedianTTLMs),
		text("ttl_used_percent"), command.Integer(c.UsedPercent()),
		text("without_ttl"), command.Integer(int64(c.WithoutTTL())),
		text("deleted"), command.Integer(int64(c.Ended.Deleted)),
		text("forced"), command.Integer(int64(c.Ended.Forced)),
		text("unchecked"), command.Integer(int64(c.Ended.Unchecked)),
		text("unfollowed"), command.Integer(int64(c.Unfollowed)),
		text("sampled"), command.Integer(int64(c.Ended.Sampled)),
		text("known_since_unix_ms"), v.unix(cmp.Or(c.Since, recordsSince)),
	)
	if at := c.LastCause(); at != 0 {
		setField(&row, "last_cause_unix_ms", v.unix(at))
	}
	if oldest := &c.Unending; oldest.Count > 0 {
		setField(&row, "oldest_without_ttl", command.Map(
			text("name"), command.Bulk(oldest.Name),
			text("database"), command.Integer(int64(oldest.Database)),
			text("since_ms"), command.Integer(int64(oldest.Since)),
			text("since_unix_ms"), v.unix(oldest.Since),
		))
	}
	return row
}
