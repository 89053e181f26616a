package command

import "github.com/coordd/coordd/fsm/internal/versions"

// Restricted runs a Redis write, script or transaction for a client that has reached a limit. The
// machine runs Op and then checks its net effect. If Op added keys or elements, it is undone and
// fails with CodeOutOfMemory. An Op that releases something may write a few small records, as the
// unlock scripts of lock libraries do. It needs machine version 8.
type Restricted struct {
	Op Op `inspect:"command"`
	// Full also refuses an Op that makes existing values much longer.
	Full bool `inspect:"full"`
	// Overfull is for a state far above its limit: a release may add only what it removes.
	Overfull bool `inspect:"overfull"`
	// ReleasesOnly also refuses an Op that changes something and neither releases nor renews.
	ReleasesOnly bool `inspect:"releases_only"`
}

// Kind implements Op.
func (Restricted) Kind() Kind { return KindRestricted }

// ReadOnly implements Op.
func (Restricted) ReadOnly() bool { return false }

func (o *Restricted) code(c *coder) {
	c.inner(&o.Op, func(kind Kind) bool { return kind == KindTransaction || Nestable(kind) })
	c.Bool(&o.Full)
	c.Bool(&o.Overfull)
	c.Bool(&o.ReleasesOnly)
}

func init() {
	introduce(versions.Capacity, "restricted", anywhere[Restricted], dependsOnParts, restrictedProfile,
		noEvents)
}

func restrictedProfile(o Restricted, p Profile) Profile {
	p = p.wrapping(o.Op)
	p.Oversized = p.Cost > MaxNamesPerCommand
	return p
}
