package command

import (
	"cmp"

	"github.com/coordd/coordd/fsm/internal/versions"
)

// The kinds of warm hand-overs and of balancing by load.
const (
	KindPoolCreateWithPolicy Kind = 168
	KindPoolAlterWithPolicy  Kind = 169
	KindPoolReady            Kind = 170
	KindPoolReport           Kind = 171
)

// The limits and defaults of a PoolPolicy and of reports. They are part of machine version 8.
const (
	MaxWarmup        = 3600 * 1000 // ms
	MinReport        = 100         // ms
	MaxReport        = 3600 * 1000 // ms
	DefaultReport    = 10_000      // ms
	MaxTolerance     = 200         // percent
	DefaultTolerance = 10          // percent
	MaxPartitionLoad = 1_000_000_000_000
	HottestListed    = 10 // partitions in the reply to PoolInfo
)

// PoolBalance says what the workers of a pool get equal amounts of. It indexes PoolBalanceRules.
type PoolBalance uint8

// The balance rules.
const (
	BalanceCount PoolBalance = 0 // partitions
	BalanceLoad  PoolBalance = 1 // reported load
)

// PoolBalanceRules are the names of the values of PoolBalance.
var PoolBalanceRules = []string{"count", "load"}

// PoolPolicy holds the settings of a pool that machine version 8 added. The zero value turns all of
// them off.
type PoolPolicy struct {
	// Warmup is how long, in ms, the next owner may prepare before a partition moves anyway. 0 turns
	// warm hand-overs off.
	Warmup  int64       `inspect:"warmup_ms"`
	Balance PoolBalance `inspect:"balance"`
	// Report is the time between a worker's load reports, in ms. 0 means DefaultReport with
	// BalanceLoad, and otherwise no reports.
	Report int64 `inspect:"report_ms"`
	// Tolerance is how far a worker's load may exceed its share, in percent. 0 means
	// DefaultTolerance.
	Tolerance uint32 `inspect:"tolerance"`
}

// Effective returns the policy with its defaults filled in.
func (p PoolPolicy) Effective() PoolPolicy {
	if p.Balance == BalanceLoad {
		p.Report = cmp.Or(p.Report, DefaultReport)
	}
	p.Tolerance = cmp.Or(p.Tolerance, DefaultTolerance)
	return p
}

func (c *coder) poolPolicy(p *PoolPolicy) {
	c.Int(&p.Warmup)
	c.Byte((*byte)(&p.Balance), byte(BalanceLoad))
	c.Int(&p.Report)
	c.Uint32(&p.Tolerance)
}

// PolicyField is a set of the fields of a PoolPolicy.
type PolicyField uint8

// The fields of a PoolPolicy.
const (
	PolicyWarmup    PolicyField = 1
	PolicyBalance   PolicyField = 2
	PolicyReport    PolicyField = 4
	PolicyTolerance PolicyField = 8

	AllPolicyFields = PolicyWarmup | PolicyBalance | PolicyReport | PolicyTolerance
)

// With returns p with the given fields taken from changes.
func (p PoolPolicy) With(fields PolicyField, changes PoolPolicy) PoolPolicy {
	if fields&PolicyWarmup != 0 {
		p.Warmup = changes.Warmup
	}
	if fields&PolicyBalance != 0 {
		p.Balance = changes.Balance
	}
	if fields&PolicyReport != 0 {
		p.Report = changes.Report
	}
	if fields&PolicyTolerance != 0 {
		p.Tolerance = changes.Tolerance
	}
	return p
}

// PoolCreateWithPolicy is PoolCreate for a pool with a policy. If the pool exists, its policy must
// be the same too.
type PoolCreateWithPolicy struct {
	Create PoolCreate `inspect:"create"`
	Policy PoolPolicy `inspect:"policy"`
}

// Kind implements Op.
func (PoolCreateWithPolicy) Kind() Kind { return KindPoolCreateWithPolicy }

// ReadOnly implements Op.
func (PoolCreateWithPolicy) ReadOnly() bool { return false }

func (o *PoolCreateWithPolicy) code(c *coder) {
	o.Create.code(c)
	c.poolPolicy(&o.Policy)
}

// PoolAlterWithPolicy is PoolAlter that also changes the given fields of the policy.
type PoolAlterWithPolicy struct {
	Alter  PoolAlter   `inspect:"alter"`
	Fields PolicyField `inspect:"-"`
	Policy PoolPolicy  `inspect:"policy"`
}

// Kind implements Op.
func (PoolAlterWithPolicy) Kind() Kind { return KindPoolAlterWithPolicy }

// ReadOnly implements Op.
func (PoolAlterWithPolicy) ReadOnly() bool { return false }

func (o *PoolAlterWithPolicy) code(c *coder) {
	o.Alter.code(c)
	c.Byte((*byte)(&o.Fields), byte(AllPolicyFields))
	c.poolPolicy(&o.Policy)
}

// PoolReady says that the worker has prepared partitions, each named with the token of its current
// owner. Those that it is not preparing are ignored. The reply is a map: ready, version.
type PoolReady struct {
	Member     PoolMember `inspect:"member"`
	Partitions []Release  `inspect:"prepared"`
}

// Kind implements Op.
func (PoolReady) Kind() Kind { return KindPoolReady }

// ReadOnly implements Op.
func (PoolReady) ReadOnly() bool { return false }

func (o *PoolReady) code(c *coder) {
	c.poolMember(&o.Member)
	list(c, &o.Partitions, func(c *coder, r *Release) { c.Uint32(&r.Partition); c.token(&r.Token) })
}

// PartitionLoad is one sample of a partition's load, in units of work per minute.
type PartitionLoad struct {
	Partition uint32 `inspect:"partition"`
	Load      uint64 `inspect:"load"`
}

// PoolReport reports the load of up to MaxReleases partitions. Those that the worker does not own,
// or that were reported within a quarter of the pool's interval, are ignored. The reply is a map:
// accepted, report_ms.
type PoolReport struct {
	Member PoolMember      `inspect:"member"`
	Loads  []PartitionLoad `inspect:"loads"`
}

// Kind implements Op.
func (PoolReport) Kind() Kind { return KindPoolReport }

// ReadOnly implements Op.
func (PoolReport) ReadOnly() bool { return false }

func (o *PoolReport) code(c *coder) {
	c.poolMember(&o.Member)
	list(c, &o.Loads, func(c *coder, l *PartitionLoad) { c.Uint32(&l.Partition); c.Uint(&l.Load) })
}

func init() {
	const pairBytes = 15 // up to 5 bytes of partition and 10 of token or load
	introduce(versions.Capacity, "pool_create_with_policy", nowhere, keeps,
		native(func(o PoolCreateWithPolicy) int { return len(o.Create.Pool) }), noEvents)
	introduce(versions.Capacity, "pool_alter_with_policy", nowhere, keeps,
		native(func(o PoolAlterWithPolicy) int { return len(o.Alter.Pool) }), noEvents)
	introduce(versions.Capacity, "pool_ready", nowhere, keeps, native(func(o PoolReady) int {
		return o.Member.bytes() + pairBytes*len(o.Partitions)
	}), noEvents)
	introduce(versions.Capacity, "pool_report", nowhere, keeps, native(func(o PoolReport) int {
		return o.Member.bytes() + pairBytes*len(o.Loads)
	}), noEvents)
}
