package native

import (
	"slices"
	"strings"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
)

// MaySee reports whether the viewer may see a user's clients and quotas. That requires access to
// every name that the user has access to, so tenants do not see each other even on a shared name.
func (s *Service) MaySee(viewer *Account, user string) bool {
	if viewer.UsesAll() || viewer.Name == user {
		return true
	}
	other := s.Account(user)
	return other != nil && !other.permissions.Names.Empty() &&
		viewer.permissions.Names.Covers(other.permissions.Names)
}

// redact returns a copy of an event without the texts that the follower may not see, or nil if it
// may see them all. An event about a session has no name, and the log does not say whose session
// it is. The session's client learns these texts from its next renewal.
func (f *EventFilter) redact(event *transport.Event) *transport.Event {
	if f.within == nil || event.Name.Key != "" || event.Actor == "" && event.Why == "" ||
		f.within.Latest().UsesAll() {
		return nil
	}
	redacted := *event
	redacted.Actor, redacted.Why = "", ""
	return &redacted
}

// filterMoves removes the moves that do not concern the account from a reply of MOVE.INFO.
func (a *Account) filterMoves(reply command.Reply) command.Reply {
	hidden := func(move command.Reply) bool { return !a.seesMove(move) }
	switch {
	case reply.Type == command.ReplyArray:
		reply.Elements = slices.DeleteFunc(slices.Clone(reply.Elements), hidden)
	case reply.Type == command.ReplyMap && hidden(reply):
		return command.Nil()
	}
	return reply
}

// seesMove reports whether the account may use a move's lock or some of its names. A move is shown
// whole or not at all, because a proxy that lacked a prefix would send its names to the wrong side.
func (a *Account) seesMove(move command.Reply) bool {
	if name, _ := move.Lookup("move"); a.Uses(command.MoveLockPrefix + string(name.Text)) {
		return true
	}
	return slices.ContainsFunc(rowsIn(move, "prefixes"), func(moved command.Reply) bool {
		prefix := string(moved.Text)
		return a.Uses(prefix) || slices.ContainsFunc(a.permissions.Names.Prefixes, func(own string) bool {
			return strings.HasPrefix(own, prefix)
		})
	})
}
