package native

import (
	"context"
	"math"

	"github.com/coordd/coordd/fsm/command"
)

// poolCreation is a POOL.CREATE. Workers repeat it at every start, so a setting that it omits
// matches whatever an operator has made of it. The op cannot tell an omitted setting from its
// default, so the comparison is made here, which also works at every machine version.
type poolCreation struct {
	create command.PoolCreate
	policy command.PoolPolicy
	op     command.Op

	partitionsGiven bool
	settingsGiven   command.PoolField
	policyGiven     command.PolicyField
}

func parseCreatePool(r request) (Call, *command.Reply) {
	o := poolOptions("POOL.CREATE", r.argv, 2)
	c := &poolCreation{create: command.PoolCreate{
		Pool:     string(r.argv[1]),
		Settings: command.PoolSettings{Debounce: command.DefaultDebounce, Drain: command.DefaultDrain},
	}}
	partitions := uint64(command.DefaultPartitions)
	var condition poolCondition
	for o.more() {
		switch {
		case o.number("partitions", 1, command.MaxPoolPartitions, &partitions):
			c.partitionsGiven = true
		case o.poolSettings(&c.create.Settings, &c.settingsGiven):
		case o.poolPolicy(&c.policy, &c.policyGiven):
		case o.number("deletions", 0, math.MaxInt64, &condition.op.Deletions):
			condition.given = true
		default:
			o.unknown()
		}
	}
	c.create.Partitions = uint32(partitions)
	c.op = c.create
	if c.policyGiven != 0 {
		c.op = command.PoolCreateWithPolicy{Create: c.create, Policy: c.policy}
	}
	var refusal *command.Reply
	c.op, refusal = condition.apply(o, c.op)
	return Call{Wait: c}, refusal
}

// Option implements Wait.
func (*poolCreation) Option() string { return "" }

func (c *poolCreation) wait(ctx context.Context, s *Service, lane uint64, _ Client) command.Reply {
	for {
		created := s.execute(ctx, lane, c.op)
		if !created.IsError() || created.Code != command.CodePoolExists {
			return created
		}
		switch pool := s.execute(ctx, lane, command.PoolInfo{Pool: c.create.Pool}); {
		case pool.IsError() && pool.Code == command.CodeNoPool: // It was deleted in between.
		case pool.IsError():
			return pool
		case c.matches(pool):
			return withoutWorkers(pool)
		default:
			return created
		}
	}
}

// matches reports whether the reply to POOL.INFO has all the settings that were given.
func (c *poolCreation) matches(pool command.Reply) bool {
	settings, policy := c.create.Settings, c.policy.Effective()
	for _, setting := range []struct {
		given bool
		field string
		value command.Reply
	}{
		{c.partitionsGiven, "partitions", command.Integer(int64(c.create.Partitions))},
		{c.settingsGiven&command.PoolZones != 0, "zones", text(command.PoolZoneRules[settings.Zones])},
		{c.settingsGiven&command.PoolDebounce != 0, "debounce_ms", command.Integer(settings.Debounce)},
		{c.settingsGiven&command.PoolDrain != 0, "drain_ms", command.Integer(settings.Drain)},
		{c.settingsGiven&command.PoolMoves != 0, "moves", command.Integer(int64(settings.Moves))},
		{c.policyGiven&command.PolicyWarmup != 0, "warmup_ms", command.Integer(policy.Warmup)},
		{c.policyGiven&command.PolicyBalance != 0, "balance",
			text(command.PoolBalanceRules[policy.Balance])},
		{c.policyGiven&command.PolicyReport != 0, "report_ms", command.Integer(policy.Report)},
		{c.policyGiven&command.PolicyTolerance != 0, "tolerance",
			command.Integer(int64(policy.Tolerance))},
	} {
		got, _ := pool.Lookup(setting.field)
		same := got.Integer == setting.value.Integer && string(got.Text) == string(setting.value.Text)
		if setting.given && !same {
			return false
		}
	}
	return true
}

// withoutWorkers reduces the reply to POOL.INFO to the fields of the reply to POOL.CREATE.
func withoutWorkers(pool command.Reply) command.Reply {
	var fields []command.Reply
	for i := 0; i+1 < len(pool.Elements); i += 2 {
		if isList := pool.Elements[i+1].Type == command.ReplyArray; !isList {
			fields = append(fields, pool.Elements[i:i+2]...)
		}
	}
	return command.Map(fields...)
}
