package command

// SetOwned is a Set with IfAbsent that its client may have sent before, without hearing the answer.
// A name that has this very value counts as its own: it keeps its token, and the answer is that of
// the first time.
type SetOwned struct {
	Name   Name     `told:"name"`
	Value  []byte   `told:"value"`
	Expiry Expiry   `told:"expiry"`
	Reply  SetReply `told:"-"`
}

// Kind implements Op.
func (SetOwned) Kind() Kind { return KindSetOwned }

// ReadOnly implements Op.
func (SetOwned) ReadOnly() bool { return false }

// Bytes implements Sized.
func (o SetOwned) Bytes() int { return len(o.Value) }

func (o *SetOwned) code(c *coder) {
	c.name(&o.Name)
	c.Data(&o.Value)
	c.expiry(&o.Expiry)
	c.Byte((*byte)(&o.Reply), byte(SetReplyOld))
}

func init() {
	introduce(4, "set_owned", one(func(o SetOwned) Name { return o.Name }), takes, setOwnedProfile)
}

func setOwnedProfile(o SetOwned, p Profile) Profile {
	p.Reply.HasValues = o.Reply == SetReplyOld
	return p
}
