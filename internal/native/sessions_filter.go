package native

import (
	"context"
	"slices"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/inspection"
)

// The log does not record the user of a session. Only the node that served its opening or a renewal
// knows it, so the user is unknown from the loss of that node until the next renewal.

// sessionAccess says how much of a session an account with restricted names may see.
type sessionAccess int

const (
	sessionUnknown sessionAccess = iota // it may be the viewer's own, so it is listed without texts
	sessionVisible
	sessionForeign
)

// maxSessionReads limits how many full pages one filtered SESSION.LIST reads.
const maxSessionReads = 10

// accessToSessions classifies the rows of sessions. It asks the other members only about those
// that this node does not know, so a client that inspects its own session does not wait for them.
func (s *Service) accessToSessions(
	ctx context.Context, viewer *Account, sessions []command.Reply, read inspection.Moment,
) []sessionAccess {
	access := make([]sessionAccess, len(sessions))
	for i, session := range sessions {
		if numberIn(session, "node") != 0 {
			access[i] = sessionVisible
		}
	}
	local := func(_ context.Context, query *inspection.Query) []inspection.Report {
		return []inspection.Report{s.recorder.Answer(query)}
	}
	for _, ask := range []func(context.Context, *inspection.Query) []inspection.Report{
		local, s.inspector.Gather,
	} {
		query := &inspection.Query{Read: read}
		var rows []int
		for i, session := range sessions {
			if access[i] == sessionUnknown {
				rows = append(rows, i)
				query.Subjects = append(query.Subjects,
					inspection.Subject{ID: positionIn(session, "session")})
			}
		}
		if len(rows) == 0 {
			break
		}
		for i, finding := range inspection.Merge(query.Subjects, ask(ctx, query)) {
			switch {
			case finding.Client == nil:
			case s.MaySee(viewer, finding.Client.User):
				access[rows[i]] = sessionVisible
			default:
				access[rows[i]] = sessionForeign
			}
		}
	}
	return access
}

// blankSession removes what a session's client, or the operator who killed it, has written.
func blankSession(session *command.Reply) {
	for _, field := range []string{"client", "meta", "killed"} {
		setField(session, field, text(""))
	}
}

// readSessions runs a SessionList or SessionInfo op, and removes what the viewer may not see.
func (s *Service) readSessions(
	ctx context.Context, viewer *Account, op command.Op,
) (command.Reply, inspection.Moment) {
	if list, is := op.(command.SessionList); is && !viewer.UsesAll() {
		return s.listVisibleSessions(ctx, viewer, list)
	}
	replies, read, refusal := s.readWithMoment(ctx, op)
	if refusal != nil {
		return *refusal, read
	}
	if viewer.UsesAll() {
		return replies[0], read
	}
	session := viewer.filterRows(replies[0])
	if s.accessToSessions(ctx, viewer, replies, read)[0] != sessionVisible {
		blankSession(&session)
	}
	return session, read
}

// listVisibleSessions returns a page without foreign sessions. It applies MATCH itself, to the
// names that the viewer may see; otherwise the cursor would reveal whether a hidden name matches.
func (s *Service) listVisibleSessions(
	ctx context.Context, viewer *Account, op command.SessionList,
) (command.Reply, inspection.Moment) {
	var kept []command.Reply
	all := command.SessionList{Cursor: op.Cursor, Count: command.MaxListCount, Nodes: op.Nodes}
	for reads := 1; ; reads++ {
		replies, read, refusal := s.readWithMoment(ctx, all)
		if refusal != nil {
			return *refusal, read
		}
		page := replies[0]
		sessions := rowsIn(page, "sessions")
		for i, access := range s.accessToSessions(ctx, viewer, sessions, read) {
			if access == sessionUnknown {
				blankSession(&sessions[i])
			}
			client, _ := sessions[i].Lookup("client")
			if access != sessionForeign && (op.Match == "" || fsm.Matches(op.Match, string(client.Text))) {
				kept = append(kept, sessions[i])
			}
		}
		all.Cursor = positionIn(page, "cursor")
		if int64(len(kept)) > op.Count {
			kept = slices.Clip(kept[:op.Count])
			last, _ := kept[op.Count-1].Lookup("session")
			setField(&page, "cursor", last)
		}
		if int64(len(kept)) == op.Count || all.Cursor.IsZero() || reads == maxSessionReads {
			setField(&page, "sessions", command.Array(kept...))
			return page, read
		}
	}
}
