package native

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
)

// transferTimeout bounds a leadership transfer. After it, the outcome is reported as unknown.
const transferTimeout = 30 * time.Second

// task is a short call that does not go through the log.
type task func(ctx context.Context, s *Service) command.Reply

// Option implements Wait.
func (t task) Option() string { return "" }

func (t task) wait(ctx context.Context, s *Service, _ uint64, _ Client) command.Reply {
	return t(ctx, s)
}

// parseNodes parses COORDD.NODES.
func parseNodes(r request) (Call, *command.Reply) {
	withSettings := len(r.argv) == 2 && strings.EqualFold(string(r.argv[1]), "SETTINGS")
	if len(r.argv) > 1 && !withSettings {
		refusal := command.Errorf(command.CodeGeneric, "syntax error")
		return Call{}, &refusal
	}
	return Call{Wait: task(func(ctx context.Context, s *Service) command.Reply {
		var rows []command.Reply
		for _, health := range s.node.Survey(ctx) {
			if status := health.Status; status != nil && len(status.Problems) > 0 &&
				!r.who.Account.Operator { // the details may quote the node's files
				status.Problems = []string{"it has a fault; ask as an operator for the details"}
			}
			rows = append(rows, healthReply(health, withSettings && seesSettings(r.who.Account)))
		}
		return command.Array(rows...)
	})}, nil
}

// seesSettings reports whether an account gets the nodes' settings. Their digest of the users can
// confirm guessed passwords, so it is only for an account that could replace those passwords.
func seesSettings(a *Account) bool {
	return a.Operator && (a.Runs("acl|setuser") || a.Runs("coordd.users|set"))
}

// healthReply describes a member. Fields from its own status are empty if it did not respond.
func healthReply(health transport.Health, withSettings bool) command.Reply {
	status, uptime := transport.Status{}, time.Duration(0)
	if health.Status != nil {
		status = *health.Status
		uptime = max(time.Since(status.StartedAt), 0)
	}
	number := func(n uint64) command.Reply { return command.Integer(int64(n)) }
	var differing, problems, warnings, settings []command.Reply
	for _, warning := range status.Warnings {
		warnings = append(warnings, text(warning))
	}
	for _, problem := range status.Problems {
		problems = append(problems, text(problem))
	}
	for _, nodeID := range status.UsersDifferFrom {
		differing = append(differing, text(nodeID))
	}
	fields := []command.Reply{
		text("node_id"), text(health.NodeID),
		text("voter"), command.Bool(health.Voter),
		text("leader"), command.Bool(health.Leader),
		text("self"), command.Bool(health.Self),
		text("peer_address"), text(health.PeerAddress),
		text("redis_address"), text(health.RedisAddress),
		text("http_address"), text(health.HTTPAddress),
		text("gossip"), text(health.Gossip),
		text("answers"), command.Bool(health.Status != nil),
		text("problem"), text(health.Problem),
		text("round_trip_us"), command.Integer(health.RoundTrip.Microseconds()),
		text("role"), text(string(status.Role)),
		text("ready"), command.Bool(status.Ready),
		text("ready_reason"), text(status.ReadyReason),
		text("term"), number(status.Term),
		text("commit_index"), number(status.CommitIndex),
		text("applied_index"), number(status.AppliedIndex),
		text("last_index"), number(status.LastIndex),
		text("uptime_ms"), command.Integer(uptime.Milliseconds()),
		text("version"), text(status.Version),
		text("host"), text(health.Host),
		text("zone"), text(health.Zone),
		text("users_differ_from"), command.Array(differing...),
		text("problems"), command.Array(problems...),
		text("warnings"), command.Array(warnings...),
	}
	if status.WantedVoters > 0 {
		fields = append(fields, text("wanted_voters"), command.Integer(int64(status.WantedVoters)),
			text("may_found"), command.Bool(status.MayFound))
	}
	if withSettings {
		for _, name := range slices.Sorted(maps.Keys(status.Settings)) {
			settings = append(settings, text(name+"="+status.Settings[name]))
		}
		fields = append(fields, text("settings"), command.Array(settings...))
	}
	return command.Map(fields...)
}

// parseRates parses COORDD.RATES.
func parseRates(request) (Call, *command.Reply) {
	return Call{Wait: task(func(_ context.Context, s *Service) command.Reply {
		var rows []command.Reply
		for _, second := range s.node.Activity() {
			count := func(n int) command.Reply { return command.Integer(int64(n)) }
			rows = append(rows, command.Map(
				text("at_ms"), command.Integer(int64(second.At)),
				text("commands"), count(second.Commands),
				text("grants"), count(second.Grants),
				text("releases"), count(second.Releases),
				text("losses"), count(second.Losses),
				text("queued"), count(second.Queued),
				text("timeouts"), count(second.Timeouts),
			))
		}
		return command.Map(text("now_ms"), command.Integer(s.node.Status().NowMs),
			text("seconds"), command.Array(rows...))
	})}, nil
}

// parseWhoAmI parses COORDD.WHOAMI.
func parseWhoAmI(r request) (Call, *command.Reply) {
	return Call{Wait: task(func(_ context.Context, s *Service) command.Reply {
		return command.Map(
			text("name"), text(r.who.Account.Name),
			text("operator"), command.Bool(r.who.Account.Operator),
			text("password"), command.Bool(!s.Open()),
		)
	})}, nil
}

// parseTransfer parses COORDD.TRANSFER.
func parseTransfer(r request) (Call, *command.Reply) {
	to := ""
	switch len(r.argv) {
	case 1:
	case 2:
		if to = string(r.argv[1]); to == "" {
			return Call{}, refuse("the node ID is empty; omit it to let the leader choose")
		}
	default:
		return Call{}, refuse("COORDD.TRANSFER takes one node id at most")
	}
	return Call{Wait: task(func(ctx context.Context, s *Service) command.Reply {
		if err := s.TransferLeadership(ctx, r.who, to); err != nil {
			return Refusal(err)
		}
		return command.OK()
	})}, nil
}

// TransferLeadership transfers leadership to the voter to, or to one of the leader's choice if to
// is empty. The caller must be an operator. Its errors are those of transport.Admin.
func (s *Service) TransferLeadership(ctx context.Context, who Caller, to string) error {
	ctx, cancel := context.WithTimeout(ctx, transferTimeout)
	defer cancel()
	err := s.admin.TransferLeadership(ctx, to)
	if err == nil || CodeOf(err) == command.CodeUnknownOutcome {
		s.logger.Warn("an operator transferred leadership", "to", to, "by", who.actor(), "error", err)
	}
	return err
}
