package fsm

import (
	"cmp"
	"strings"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/canonical"
	"github.com/coordd/coordd/fsm/internal/table"
)

// policyTables are the tables that machine version 8 added to pools. They have no rows for a pool
// that uses neither warm hand-overs nor load reports.
type policyTables struct {
	policies     *table.Map[string, policyRecord]
	preparations *table.Map[preparationKey, preparationRecord]
	loads        *table.Map[chunkKey, []loadRecord]
}

func newPolicyTables(j *table.Journal) policyTables {
	return policyTables{
		policies:     table.NewMap(j, 40, strings.Compare, codePolicy),
		preparations: table.NewMap(j, 41, comparePreparations, codePreparation),
		loads:        table.NewMap(j, 42, compareChunks, codeLoads),
	}
}

func (t *policyTables) list() []table.Table {
	return []table.Table{t.policies, t.preparations, t.loads}
}

// policyRecord is the policy of a pool.
type policyRecord struct {
	command.PoolPolicy
	balanced command.Instant // when a report last caused a check of the balance
}

func codePolicy(c *canonical.Coder, pool *string, r *policyRecord) {
	c.Text(pool)
	c.Int(&r.Warmup)
	c.Byte((*byte)(&r.Balance), byte(command.BalanceLoad))
	c.Int(&r.Report)
	c.Uint32(&r.Tolerance)
	c.Int((*int64)(&r.balanced))
}

// policyOf returns the policy of a pool, with its defaults filled in.
func (s *reader) policyOf(pool string) command.PoolPolicy {
	record, _ := s.policies.Get(pool)
	return record.Effective()
}

func checkPolicy(p command.PoolPolicy) *command.Reply {
	var problem command.Reply
	switch {
	case p.Warmup < 0 || p.Warmup > command.MaxWarmup:
		problem = command.Errorf(command.CodeGeneric, "the warm-up must be 0 to %d ms, not %d",
			command.MaxWarmup, p.Warmup)
	case p.Report != 0 && (p.Report < command.MinReport || p.Report > command.MaxReport):
		problem = command.Errorf(command.CodeGeneric,
			"the report interval must be 0, or %d to %d ms, not %d",
			command.MinReport, command.MaxReport, p.Report)
	case p.Tolerance > command.MaxTolerance:
		problem = command.Errorf(command.CodeGeneric, "the tolerance must be at most %d percent, not %d",
			command.MaxTolerance, p.Tolerance)
	default:
		return nil
	}
	return &problem
}

func (e *effects) createPoolWithPolicy(op command.PoolCreateWithPolicy) command.Reply {
	s, name := e.m.state, op.Create.Pool
	if problem := checkPolicy(op.Policy); problem != nil {
		return *problem
	}
	existed := s.pools.Has(name)
	if existed && s.policyOf(name) != op.Policy.Effective() {
		return command.Errorf(command.CodePoolExists, "pool %s exists with other settings for warm-up "+
			"or balance; change them with POOL.ALTER", quote(name))
	}
	if reply := e.createPool(op.Create); existed || reply.IsError() {
		return reply
	}
	s.setPolicy(name, op.Policy)
	record, _ := s.pools.Get(name)
	return e.view().poolReply(name, record, false)
}

func (e *effects) alterPoolWithPolicy(op command.PoolAlterWithPolicy) command.Reply {
	s, name := e.m.state, op.Alter.Pool
	old, _ := s.policies.Get(name)
	policy := old.With(op.Fields, op.Policy)
	if problem := checkPolicy(policy); problem != nil {
		return *problem
	}
	if reply := e.alterPool(op.Alter); reply.IsError() || policy == old.PoolPolicy {
		return reply
	}
	p, _ := e.findPool(name)
	s.setPolicy(name, policy)
	p.reason = reasonAltered
	p.change()
	if policy.Effective().Report == 0 {
		p.removeLoads()
	}
	if old.Balance == command.BalanceLoad && policy.Balance != command.BalanceLoad {
		p.schedule()
	}
	p.advance()
	p.close()
	return e.view().poolReply(name, p.record, false)
}

func (s *state) setPolicy(pool string, policy command.PoolPolicy) {
	if policy == (command.PoolPolicy{}) {
		s.policies.Remove(pool)
		return
	}
	s.policies.Put(pool, policyRecord{PoolPolicy: policy})
}

// policyFields returns the fields that describe a pool's policy in its map.
func policyFields(p command.PoolPolicy) []command.Reply {
	return []command.Reply{
		text("warmup_ms"), command.Integer(p.Warmup),
		text("balance"), text(command.PoolBalanceRules[p.Balance]),
		text("report_ms"), command.Integer(p.Report),
		text("tolerance"), command.Integer(int64(p.Tolerance)),
	}
}

// preparationKey names a partition that is being prepared.
type preparationKey struct {
	pool      string
	partition uint32
}

func comparePreparations(a, b preparationKey) int {
	return cmp.Or(strings.Compare(a.pool, b.pool), cmp.Compare(a.partition, b.partition))
}
