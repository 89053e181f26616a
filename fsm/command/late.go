package command

import "github.com/coordd/coordd/fsm/internal/versions"

const kindLate Kind = 138

// Late runs a Redis write that was held up, so that its client may have given up and acquired the
// same lock again. If Op breaks one of the two rules below, it is undone and fails with
// CodeUnknownOutcome, and the later commands of its lane do not run in that entry. A PopWait does
// not run, and replies nil. It needs machine version 15.
//
// Each rule has the index of the first entry that followed the command's arrival at its node, or 0
// if the rule does not apply. Only the writes of other lanes count.
type Late struct {
	Op Op `inspect:"command"`
	// Op must not delete or decrement a key or member that was granted from GrantsFrom on.
	GrantsFrom uint64 `inspect:"grants_from"`
	// Op must not delete, overwrite, shorten or decrement a string or member that was written from
	// WritesFrom on. Keys without a TTL and counters in strings are exempt.
	WritesFrom uint64 `inspect:"writes_from"`
}

// CanBeLate reports whether op is a Redis write or a PopWait, and so may be the Op of a Late.
func CanBeLate(op Op) bool { return fitsLate(op.Kind()) && !op.ReadOnly() }

func fitsLate(kind Kind) bool { return kind == KindPopWait || fitsHeldUp(kind) }

// Kind implements Op.
func (Late) Kind() Kind { return kindLate }

// ReadOnly implements Op.
func (Late) ReadOnly() bool { return false }

func (o *Late) code(c *coder) {
	c.inner(&o.Op, fitsLate)
	c.Uint(&o.GrantsFrom)
	c.Uint(&o.WritesFrom)
}

func init() {
	introduce(versions.LateCommands, "late", anywhere[Late], dependsOnParts,
		func(o Late, p Profile) Profile { return p.wrapping(o.Op) }, noEvents)
}
