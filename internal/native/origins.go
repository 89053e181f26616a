package native

import (
	"context"
	"slices"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/inspection"
)

// maxShownBytes is how much of a Redis value or member is shown as its holder.
const maxShownBytes = 256

// originLookup collects the rows of a reply, and then adds each one's origin.
type originLookup struct {
	subjects []inspection.Subject
	rows     []*command.Reply

	wantsClock bool
	clock      inspection.Clock // set by complete, if it is wanted and there are subjects
}

// add registers a map, which must not move before complete has been called.
func (l *originLookup) add(row *command.Reply, subject inspection.Subject) {
	l.subjects, l.rows = append(l.subjects, subject), append(l.rows, row)
}

// addNative registers a holder, waiter or session by the IDs in its map.
func (l *originLookup) addNative(row *command.Reply) {
	for _, field := range []string{"session", "waiter"} {
		if id := positionIn(*row, field); !id.IsZero() {
			l.add(row, inspection.Subject{ID: id})
			return
		}
	}
}

// complete asks all members. It adds "origin" to each row whose client is known and visible to the
// viewer, and sets "since_ms" of Redis keys. It returns the IDs of the members that did not report.
func (l *originLookup) complete(
	ctx context.Context, s *Service, viewer *Account, read inspection.Moment,
) (missing command.Reply) {
	if len(l.subjects) == 0 {
		return command.Array()
	}
	reports := s.inspector.Gather(ctx,
		&inspection.Query{Read: read, Subjects: l.subjects, Clock: l.wantsClock})
	l.clock = inspection.MergeClocks(reports)
	for i, finding := range inspection.Merge(l.subjects, reports) {
		row := l.rows[i]
		if finding.Since != 0 && l.subjects[i].Member == 0 {
			setField(row, "since_ms", command.Integer(int64(finding.Since)))
		}
		s.addOrigin(row, viewer, finding.Origin, finding.NodeID)
	}
	return missingNodes(reports)
}

// addOrigin adds "origin" to a row if its client is known and visible to the viewer.
func (s *Service) addOrigin(
	row *command.Reply, viewer *Account, origin inspection.Origin, nodeID string,
) {
	if client := origin.Client; client != nil && s.MaySee(viewer, client.User) {
		setField(row, "origin", command.Map(
			text("name"), text(client.Name),
			text("library"), text(client.Library),
			text("user"), text(client.User),
			text("address"), text(client.Address),
			text("node_id"), text(nodeID),
			text("renewed"), command.Bool(origin.Renewed),
		))
	}
}

// addUnixTimes adds the Unix times of a reply's now_ms and of its rows' since_ms. Unlike cluster
// time, their difference includes outages.
func (l *originLookup) addUnixTimes(reply *command.Reply, lists ...string) {
	setUnixTime(reply, "now_unix_ms", l.clock, command.Instant(numberIn(*reply, "now_ms")))
	for _, list := range lists {
		rows := rowsIn(*reply, list)
		for i := range rows {
			setUnixTime(&rows[i], "since_unix_ms", l.clock, command.Instant(numberIn(rows[i], "since_ms")))
		}
	}
}

// setUnixTime adds the Unix time of an instant to a map, if the clock can tell it.
func setUnixTime(row *command.Reply, name string, clock inspection.Clock, at command.Instant) {
	if len(clock) > 0 && at != 0 {
		setField(row, name, command.Integer(clock.UnixMs(at)))
	}
}

func missingNodes(reports []inspection.Report) command.Reply {
	var ids []command.Reply
	for i := range reports {
		if reports[i].Missing {
			ids = append(ids, text(reports[i].NodeID))
		}
	}
	return command.Array(ids...)
}

// setField replaces or adds a field of a map.
func setField(row *command.Reply, name string, value command.Reply) {
	for i := 0; i+1 < len(row.Elements); i += 2 {
		if string(row.Elements[i].Text) == name {
			row.Elements[i+1] = value
			return
		}
	}
	row.Elements = append(slices.Clip(row.Elements), text(name), value)
}

func numberIn(row command.Reply, field string) int64 {
	value, _ := row.Lookup(field)
	return value.Integer
}

// positionIn returns zero if the field is missing or empty.
func positionIn(row command.Reply, field string) command.Position {
	value, _ := row.Lookup(field)
	position, _ := command.ParsePosition(string(value.Text))
	return position
}

// rowsIn returns the elements of an array in a map. Changes to them change the map.
func rowsIn(reply command.Reply, field string) []command.Reply {
	value, _ := reply.Lookup(field)
	return value.Elements
}

func shown(value []byte) command.Reply {
	return command.Bulk(value[:min(len(value), maxShownBytes)])
}

// readWithMoment runs read-only ops, and also returns the state that the last of them has seen. If
// the first op fails, its error is returned as the refusal.
func (s *Service) readWithMoment(
	ctx context.Context, ops ...command.Op,
) (replies []command.Reply, read inspection.Moment, refusal *command.Reply) {
	probe := command.SessionList{Count: 1, Nodes: true}
	replies, err := s.node.Execute(ctx, s.node.OpenLane(), append(ops, probe))
	if err != nil {
		failure := Refusal(err)
		return nil, read, &failure
	}
	if replies[0].IsError() {
		return nil, read, &replies[0]
	}
	last := replies[len(ops)]
	read.Index = positionIn(last, "position").Index
	read.Now = command.Instant(numberIn(last, "now_ms"))
	return replies[:len(ops)], read, nil
}

// parseSessionList parses SESSION.LIST.
func parseSessionList(r request) (Call, *command.Reply) {
	op, origins, refusal := listSessions(r.argv)
	return sessionsCall(r.who.Account, op, origins), refusal
}

// parseSessionInfo parses SESSION.INFO.
func parseSessionInfo(r request) (Call, *command.Reply) {
	op, refusal := SessionInfo(r.argv)
	origins := false
	o := &options{command: "SESSION.INFO", left: r.argv[2:]}
	o.check(refusal)
	for o.more() {
		if origins = o.flag("origins"); !origins {
			o.unknown()
		}
	}
	return sessionsCall(r.who.Account, op, origins), o.problem()
}

// sessionsCall runs a SessionList or SessionInfo op for a viewer, with or without origins.
func sessionsCall(viewer *Account, op command.Op, origins bool) Call {
	switch {
	case origins:
		return sessionsWithOrigins(viewer, op)
	case viewer.UsesAll():
		return Call{Op: op}
	}
	return Call{Wait: task(func(ctx context.Context, s *Service) command.Reply {
		reply, _ := s.readSessions(ctx, viewer, op)
		return reply
	})}
}

func sessionsWithOrigins(viewer *Account, op command.Op) Call {
	return Call{Wait: task(func(ctx context.Context, s *Service) command.Reply {
		reply, read := s.readSessions(ctx, viewer, op)
		if reply.IsError() {
			return reply
		}
		lookup := originLookup{wantsClock: len(rowsIn(reply, "holds")) > 0}
		lookup.addNative(&reply)
		sessions := rowsIn(reply, "sessions")
		for i := range sessions {
			lookup.addNative(&sessions[i])
		}
		lookup.complete(ctx, s, viewer, read)
		lookup.addUnixTimes(&reply, "holds")
		return reply
	})}
}
