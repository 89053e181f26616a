package command

import "github.com/coordd/coordd/fsm/internal/versions"

// SetOwned is an idempotent Set with IfAbsent, for a client that may retry after losing the reply.
// If the name already has this value, it keeps its token, and the reply is that of a successful
// Set.
type SetOwned struct {
	Name   Name     `inspect:"name"`
	Value  []byte   `inspect:"value"`
	Expiry Expiry   `inspect:"expiry"`
	Reply  SetReply `inspect:"-"`
}

// Kind implements Op.
func (SetOwned) Kind() Kind { return KindSetOwned }

// ReadOnly implements Op.
func (SetOwned) ReadOnly() bool { return false }

// Bytes implements Sized.
func (o SetOwned) Bytes() int { return len(o.Value) }

func (o SetOwned) elements() ([][]byte, int64) { return [][]byte{o.Value}, 0 }

func (o *SetOwned) code(c *coder) {
	c.name(&o.Name)
	c.Data(&o.Value)
	c.expiry(&o.Expiry)
	c.Byte((*byte)(&o.Reply), byte(SetReplyOld))
}

func init() {
	introduce(versions.CompactLocks, "set_owned", one(func(o SetOwned) Name { return o.Name }), takes,
		setOwnedProfile, setOwnedEvents)
}

func setOwnedProfile(o SetOwned, p Profile) Profile {
	p.Reply.HasValues = o.Reply == SetReplyOld
	return p
}

func setOwnedEvents(op Op, name Name, removed bool) string {
	return setEvents(Set{Expiry: op.(SetOwned).Expiry}, name, removed)
}
