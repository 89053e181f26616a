package command

import "github.com/coordd/coordd/fsm/internal/versions"

const (
	kindPoolIf           Kind = 174
	kindPoolJoinNumbered Kind = 175
)

// PoolIf runs Op unless what its sender has seen is outdated. The reply is then CONFLICT, with the
// detail "current". Each kind of Op uses one of the other fields.
type PoolIf struct {
	// Op is a PoolCreate, PoolCreateWithPolicy, PoolDelete or PoolEvict.
	Op Op `inspect:"command"`
	// Deletions is how many pools the cluster has deleted. It matters only if Op creates a pool.
	Deletions uint64 `inspect:"deletions"`
	// Version is that of the pool that Op deletes.
	Version uint64 `inspect:"version"`
	// Epoch is that of the worker that Op evicts.
	Epoch Position `inspect:"epoch"`
}

// Kind implements Op.
func (PoolIf) Kind() Kind { return kindPoolIf }

// ReadOnly implements Op.
func (PoolIf) ReadOnly() bool { return false }

func (o *PoolIf) code(c *coder) {
	c.inner(&o.Op, fitsPoolIf)
	c.Uint(&o.Deletions)
	c.Uint(&o.Version)
	c.position(&o.Epoch)
}

func fitsPoolIf(kind Kind) bool {
	return kind == KindPoolCreate || kind == KindPoolCreateWithPolicy || kind == KindPoolDelete ||
		kind == KindPoolEvict
}

// PoolJoinNumbered runs a PoolJoin, or with Starting a PoolJoinStarting, at most once under a
// request number of the worker's session, as Numbered does for locks.
type PoolJoinNumbered struct {
	Join     PoolJoin `inspect:"join"`
	Starting bool     `inspect:"starting"`
	Number   uint64   `inspect:"number"`
	LowWater uint64   `inspect:"low_water"`
}

// Kind implements Op.
func (PoolJoinNumbered) Kind() Kind { return kindPoolJoinNumbered }

// ReadOnly implements Op.
func (PoolJoinNumbered) ReadOnly() bool { return false }

// Unwrap returns the join without its number.
func (o PoolJoinNumbered) Unwrap() Op {
	if o.Starting {
		return PoolJoinStarting(o.Join)
	}
	return o.Join
}

func (o *PoolJoinNumbered) code(c *coder) {
	o.Join.code(c)
	c.Bool(&o.Starting)
	c.Uint(&o.Number)
	c.Uint(&o.LowWater)
}

func init() {
	introduce(versions.LateCommands, "pool_if", nowhere, keeps,
		func(o PoolIf, p Profile) Profile { return p.wrapping(o.Op) }, noEvents)
	introduce(versions.LateCommands, "pool_join_numbered", nowhere, keeps,
		func(o PoolJoinNumbered, p Profile) Profile { return p.wrapping(o.Join) }, noEvents)
}
