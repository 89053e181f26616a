package command

import "github.com/coordd/coordd/fsm/internal/versions"

const (
	kindPoolCondition Kind = 181
	kindPoolIfLatest  Kind = 182
	kindPoolPark      Kind = 183
	kindPoolResume    Kind = 184
	kindPoolResumeBy  Kind = 185
)

// The limits of the ops in this file. They are part of machine version 16.
const (
	MaxHealthReasonBytes = 256
	MaxParked            = 1024 // partitions of one pool
)

// PoolCondition stores what a worker reports about itself. Unless Number is above that of the
// worker's last report, only Basic has an effect. The reply is the membership's map with "report",
// which is the stored number, or NOWORKER.
type PoolCondition struct {
	Member PoolMember `inspect:"member"`
	Number uint64     `inspect:"report"`
	// Basic says that the worker neither prepares nor reports loads. It lasts for the membership.
	Basic bool `inspect:"basic"`
	// Crashed makes the end of the worker's session count as a death, even if it is closed.
	Crashed bool `inspect:"crashed"`
	// Unhealthy is why the worker's health check fails, or empty.
	Unhealthy string `inspect:"unhealthy"`
	// Failing is the number of the worker's functions that keep failing.
	Failing uint32 `inspect:"failing"`
}

// Kind implements Op.
func (PoolCondition) Kind() Kind { return kindPoolCondition }

// ReadOnly implements Op.
func (PoolCondition) ReadOnly() bool { return false }

func (o *PoolCondition) code(c *coder) {
	c.poolMember(&o.Member)
	c.Uint(&o.Number)
	c.Bool(&o.Basic)
	c.Bool(&o.Crashed)
	c.Text(&o.Unhealthy)
	c.Uint32(&o.Failing)
}

// PoolIfLatest runs a part of a worker's report, unless a PoolCondition with a higher number has
// run. The reply is then an empty map.
type PoolIfLatest struct {
	// Op is a PoolStarted, PoolLeave, PoolReady or PoolReport.
	Op     Op     `inspect:"command"`
	Number uint64 `inspect:"report"`
}

// Kind implements Op.
func (PoolIfLatest) Kind() Kind { return kindPoolIfLatest }

// ReadOnly implements Op.
func (PoolIfLatest) ReadOnly() bool { return false }

// Member returns the worker of Op.
func (o PoolIfLatest) Member() PoolMember {
	switch op := o.Op.(type) {
	case PoolStarted:
		return op.Member
	case PoolLeave:
		return op.Member
	case PoolReady:
		return op.Member
	case PoolReport:
		return op.Member
	}
	return PoolMember{}
}

func (o *PoolIfLatest) code(c *coder) {
	c.inner(&o.Op, func(kind Kind) bool {
		return kind == kindPoolStarted || kind == KindPoolLeave || kind == KindPoolReady ||
			kind == KindPoolReport
	})
	c.Uint(&o.Number)
}

// PoolPark drains a partition, and leaves it without an owner until PoolResume. From machine
// version 17 on, it replaces the reason and the actor of a parked partition. The reply is OK.
type PoolPark struct {
	Pool      string `inspect:"pool"`
	Partition uint32 `inspect:"partition"`
	Reason    string `inspect:"why"`
	Actor     string `inspect:"actor"`
}

// Kind implements Op.
func (PoolPark) Kind() Kind { return kindPoolPark }

// ReadOnly implements Op.
func (PoolPark) ReadOnly() bool { return false }

func (o *PoolPark) code(c *coder) {
	c.Text(&o.Pool)
	c.Uint32(&o.Partition)
	c.Text(&o.Reason)
	c.Text(&o.Actor)
}

// PoolResume lets a parked partition have an owner again, and forgets the deaths of its earlier
// owners. The reply is OK.
type PoolResume struct {
	Pool      string `inspect:"pool"`
	Partition uint32 `inspect:"partition"`
}

// Kind implements Op.
func (PoolResume) Kind() Kind { return kindPoolResume }

// ReadOnly implements Op.
func (PoolResume) ReadOnly() bool { return false }

func (o *PoolResume) code(c *coder) {
	c.Text(&o.Pool)
	c.Uint32(&o.Partition)
}

// PoolResumeBy is a PoolResume that names the operator, for the event.
type PoolResumeBy struct {
	Pool      string `inspect:"pool"`
	Partition uint32 `inspect:"partition"`
	Actor     string `inspect:"actor"`
}

// Kind implements Op.
func (PoolResumeBy) Kind() Kind { return kindPoolResumeBy }

// ReadOnly implements Op.
func (PoolResumeBy) ReadOnly() bool { return false }

func (o *PoolResumeBy) code(c *coder) {
	c.Text(&o.Pool)
	c.Uint32(&o.Partition)
	c.Text(&o.Actor)
}

func init() {
	introduce(versions.Jobs, "pool_condition", nowhere, keeps,
		native(func(o PoolCondition) int { return o.Member.bytes() + len(o.Unhealthy) }), noEvents)
	introduce(versions.Jobs, "pool_if_latest", nowhere, keeps,
		func(o PoolIfLatest, p Profile) Profile { return p.wrapping(o.Op) }, noEvents)
	introduce(versions.Jobs, "pool_park", nowhere, keeps,
		native(func(o PoolPark) int { return len(o.Pool) + len(o.Reason) + len(o.Actor) }), noEvents)
	introduce(versions.Jobs, "pool_resume", nowhere, keeps,
		native(func(o PoolResume) int { return len(o.Pool) }), noEvents)
	introduce(versions.Failures, "pool_resume_by", nowhere, keeps,
		native(func(o PoolResumeBy) int { return len(o.Pool) + len(o.Actor) }), noEvents)
}
