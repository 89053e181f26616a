package command

import "github.com/coordd/coordd/fsm/internal/versions"

const (
	kindPoolJoinStarting Kind = 172
	kindPoolStarted      Kind = 173
)

// PoolJoinStarting is PoolJoin for a worker that takes no partitions from others until it sends
// PoolStarted. The reply also has start_ms, which is how long the worker must wait before that.
type PoolJoinStarting PoolJoin

// Kind implements Op.
func (PoolJoinStarting) Kind() Kind { return kindPoolJoinStarting }

// ReadOnly implements Op.
func (PoolJoinStarting) ReadOnly() bool { return false }

func (o *PoolJoinStarting) code(c *coder) { (*PoolJoin)(o).code(c) }

// PoolStarted says that a member is able to serve. The reply is the membership's map, or NOWORKER.
type PoolStarted struct {
	Member PoolMember `inspect:"member"`
}

// Kind implements Op.
func (PoolStarted) Kind() Kind { return kindPoolStarted }

// ReadOnly implements Op.
func (PoolStarted) ReadOnly() bool { return false }

func (o *PoolStarted) code(c *coder) { c.poolMember(&o.Member) }

func init() {
	introduce(versions.Readiness, "pool_join_starting", nowhere, keeps,
		func(o PoolJoinStarting, p Profile) Profile {
			return p.plusNative(o.Member.bytes() + len(o.Zone) + len(o.Address)).costing(membershipCost)
		}, noEvents)
	introduce(versions.Readiness, "pool_started", nowhere, keeps,
		func(o PoolStarted, p Profile) Profile {
			return p.plusNative(o.Member.bytes()).costing(membershipCost)
		}, noEvents)
}
