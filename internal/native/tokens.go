package native

import (
	"context"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/tokenscale"
)

// parseTokens parses COORDD.TOKENS.
func parseTokens(request) (Call, *command.Reply) {
	return Call{Op: command.TokenInfo{}, answer: func(info command.Reply) command.Reply {
		clock := tokenscale.At(time.UnixMilli(numberIn(info, "now_unix_ms")))
		setField(&info, "clock_token", command.Integer(int64(clock)))
		return info
	}}, nil
}

// tokenRaise holds the arguments of COORDD.RAISETOKENS.
type tokenRaise struct {
	floor     uint64 // 0 for the clock
	ahead     bool   // floor may be ahead of the clock
	clusterID string // empty for any
}

// parseRaiseTokens parses COORDD.RAISETOKENS.
func parseRaiseTokens(r request) (Call, *command.Reply) {
	const maxClusterIDBytes = 256
	var raise tokenRaise
	o := &options{command: "COORDD.RAISETOKENS", left: r.argv[2:]}
	if !is(r.argv[1], "clock") {
		var refusal *command.Reply
		raise.floor, refusal = parsePositive("CLOCK or a fencing token", r.argv[1])
		o.check(refusal)
	}
	if raise.floor > tokenscale.MaxFloor {
		o.fail(errorf("%s: the token is at most %d", o.command, uint64(tokenscale.MaxFloor)))
	}
	for o.more() {
		switch {
		case o.flag("ahead"):
			raise.ahead = true
		case o.text("cluster", "a cluster ID", maxClusterIDBytes, &raise.clusterID):
		default:
			o.unknown()
		}
	}
	return Call{Wait: task(func(ctx context.Context, s *Service) command.Reply {
		return s.raiseTokens(ctx, r.who, raise)
	})}, o.problem()
}

// chooseTarget returns the token that new ones must exceed, given the reply to TokenInfo. It uses
// the cluster's time, which one wrong clock does not affect.
func (r tokenRaise) chooseTarget(info command.Reply) (uint64, *command.Reply) {
	if id, _ := info.Lookup("cluster_id"); r.clusterID != "" && r.clusterID != string(id.Text) {
		return 0, refuse("this is cluster %s, not %q; nothing was done", id.Text, r.clusterID)
	}
	now := time.UnixMilli(numberIn(info, "now_unix_ms"))
	clock := tokenscale.At(now)
	if r.floor == 0 {
		if err := tokenscale.CheckClock(now); err != nil {
			return 0, refuse("%v; set the clocks of the nodes, or give a token", err)
		}
		return clock, nil
	}
	if r.floor > clock && !r.ahead {
		return 0, refuse("token %d is ahead of the clock, which is at %d, so reinstalls and earlier "+
			"backups would need a token floor; add AHEAD to accept that, and then take a new backup",
			r.floor, clock)
	}
	return r.floor + tokenscale.Margin, nil
}

func (s *Service) raiseTokens(ctx context.Context, who Caller, raise tokenRaise) command.Reply {
	execute := func(op command.Op) command.Reply {
		replies, err := s.node.Execute(ctx, s.node.OpenLane(), []command.Op{op})
		if err != nil {
			return Refusal(err)
		}
		return replies[0]
	}
	info := execute(command.TokenInfo{})
	if info.IsError() {
		return info
	}
	target, refusal := raise.chooseTarget(info)
	if refusal != nil {
		return *refusal
	}
	if reply := execute(command.RaiseTokens{Above: command.Token(target)}); reply.IsError() {
		return reply
	}
	last := numberIn(info, "last_token")
	if int64(target) > last {
		s.logger.Warn("an operator raised the tokens", "from", last, "to", target, "by", who.actor())
	}
	return command.Integer(max(last, int64(target)))
}
