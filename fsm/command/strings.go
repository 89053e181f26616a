package command

// Condition selects when a write takes effect.
type Condition uint8

// The conditions.
const (
	Always     Condition = 0
	IfAbsent   Condition = 1 // NX
	IfPresent  Condition = 2 // XX
	IfEqual    Condition = 3 // IFEQ: the value equals Operand
	IfNotEqual Condition = 4 // IFNE: the value differs from Operand, or there is none
	IfNoExpiry Condition = 5 // EXPIRE … NX
	IfExpiry   Condition = 6 // EXPIRE … XX
	IfGreater  Condition = 7 // EXPIRE … GT
	IfLess     Condition = 8 // EXPIRE … LT
)

// ExpiryMode says what a write does to a key's deadline.
type ExpiryMode uint8

// The modes.
const (
	ExpiryClear    ExpiryMode = 0 // no deadline afterwards (plain SET, GETEX PERSIST)
	ExpiryKeep     ExpiryMode = 1 // the deadline stays (KEEPTTL, GETEX without option)
	ExpiryRelative ExpiryMode = 2 // milliseconds after the entry's instant
	// ExpiryAbsolute is a Unix time in milliseconds, converted once with the state's clock offset.
	ExpiryAbsolute ExpiryMode = 3
)

// Expiry is a mode and its milliseconds (zero unless relative or absolute; may be zero or negative
// for EXPIRE, which then deletes).
type Expiry struct {
	Mode         ExpiryMode
	Milliseconds int64
}

// SetReply selects the reply format of a Set.
type SetReply uint8

// The formats.
const (
	SetReplyStatus  SetReply = 0 // OK or nil
	SetReplyInteger SetReply = 1 // 1 or 0 (SETNX)
	SetReplyOld     SetReply = 2 // the previous value, or nil (SET … GET, GETSET)
)

// Set writes a string: SET with all its options, SETNX, SETEX, PSETEX, GETSET.
type Set struct {
	Name  Name   `inspect:"name"`
	Value []byte `inspect:"value"`
	// Always, IfAbsent, IfPresent, IfEqual, IfNotEqual.
	Condition Condition `inspect:"condition"`
	// With IfEqual and IfNotEqual.
	Operand []byte   `inspect:"operand"`
	Expiry  Expiry   `inspect:"expiry"`
	Reply   SetReply `inspect:"-"`
}

// Kind implements Op.
func (Set) Kind() Kind { return KindSet }

// ReadOnly implements Op.
func (Set) ReadOnly() bool { return false }

func (o *Set) code(c *coder) {
	c.name(&o.Name)
	c.Data(&o.Value)
	c.condition(&o.Condition)
	c.Data(&o.Operand)
	c.expiry(&o.Expiry)
	c.Byte((*byte)(&o.Reply), byte(SetReplyOld))
}

// Get reads a string. Virtual names (FencePrefix, FenceIfPrefix) return tokens.
type Get struct {
	Name Name `inspect:"name"`
}

// Kind implements Op.
func (Get) Kind() Kind { return KindGet }

// ReadOnly implements Op.
func (Get) ReadOnly() bool { return true }

func (o *Get) code(c *coder) { c.name(&o.Name) }

// GetDelete reads a string and deletes it.
type GetDelete struct {
	Name Name `inspect:"name"`
}

// Kind implements Op.
func (GetDelete) Kind() Kind { return KindGetDelete }

// ReadOnly implements Op.
func (GetDelete) ReadOnly() bool { return false }

func (o *GetDelete) code(c *coder) { c.name(&o.Name) }

// GetExpire reads a string and changes its deadline (GETEX).
type GetExpire struct {
	Name   Name   `inspect:"name"`
	Expiry Expiry `inspect:"expiry"`
}

// Kind implements Op.
func (GetExpire) Kind() Kind { return KindGetExpire }

// ReadOnly implements Op.
func (GetExpire) ReadOnly() bool { return false }

func (o GetExpire) event() string {
	if o.Expiry.Mode == ExpiryClear {
		return eventPersist
	}
	return eventExpire
}

func (o *GetExpire) code(c *coder) { c.name(&o.Name); c.expiry(&o.Expiry) }

// GetRefused returns nil if the name does not exist, and otherwise the error Text. It exists
// because Redis validates the expiry of a GETEX only if the name exists.
type GetRefused struct {
	Name Name   `inspect:"name"`
	Text string `inspect:"refusal"`
}

// Kind implements Op.
func (GetRefused) Kind() Kind { return KindGetRefused }

// ReadOnly implements Op.
func (GetRefused) ReadOnly() bool { return true }

func (o *GetRefused) code(c *coder) { c.name(&o.Name); c.Text(&o.Text) }

// GetRange reads part of a string; Start and End count from the end when negative.
type GetRange struct {
	Name  Name  `inspect:"name"`
	Start int64 `inspect:"start"`
	End   int64 `inspect:"end"`
}

// Kind implements Op.
func (GetRange) Kind() Kind { return KindGetRange }

// ReadOnly implements Op.
func (GetRange) ReadOnly() bool { return true }

func (o *GetRange) code(c *coder) { c.name(&o.Name); c.Int(&o.Start); c.Int(&o.End) }

// Length returns the length of a string (STRLEN).
type Length struct {
	Name Name `inspect:"name"`
}

// Kind implements Op.
func (Length) Kind() Kind { return KindLength }

// ReadOnly implements Op.
func (Length) ReadOnly() bool { return true }

func (o *Length) code(c *coder) { c.name(&o.Name) }

// MultiGet reads several strings atomically.
type MultiGet struct {
	Names []Name `inspect:"names"`
}

// Kind implements Op.
func (MultiGet) Kind() Kind { return KindMultiGet }

// ReadOnly implements Op.
func (MultiGet) ReadOnly() bool { return true }

func (o *MultiGet) code(c *coder) { c.names(&o.Names) }

// Pair is a name and its new value.
type Pair struct {
	Name  Name   `inspect:"name"`
	Value []byte `inspect:"value"`
}

// MultiSet writes several strings atomically (MSET). With IfAbsent it writes none if one exists
// (MSETNX).
type MultiSet struct {
	Pairs    []Pair `inspect:"pairs"`
	IfAbsent bool   `inspect:"if_absent"`
}

// Kind implements Op.
func (MultiSet) Kind() Kind { return KindMultiSet }

// ReadOnly implements Op.
func (MultiSet) ReadOnly() bool { return false }

func (o *MultiSet) code(c *coder) {
	list(c, &o.Pairs, func(c *coder, p *Pair) { c.name(&p.Name); c.Data(&p.Value) })
	c.Bool(&o.IfAbsent)
}

// Increment adds to the integer in a string (INCR, DECR, INCRBY, DECRBY).
type Increment struct {
	Name  Name  `inspect:"name"`
	Delta int64 `inspect:"delta"`
}

// Kind implements Op.
func (Increment) Kind() Kind { return KindIncrement }

// ReadOnly implements Op.
func (Increment) ReadOnly() bool { return false }

func (o *Increment) code(c *coder) { c.name(&o.Name); c.Int(&o.Delta) }

// IncrementBy adds the floating-point number in Delta (INCRBYFLOAT).
type IncrementBy struct {
	Name  Name   `inspect:"name"`
	Delta string `inspect:"delta"`
}

// Kind implements Op.
func (IncrementBy) Kind() Kind { return KindIncrementBy }

// ReadOnly implements Op.
func (IncrementBy) ReadOnly() bool { return false }

func (o *IncrementBy) code(c *coder) { c.name(&o.Name); c.Text(&o.Delta) }

func init() {
	describe("set", one(func(o Set) Name { return o.Name }), setClaim, setProfile, setEvents)
	describe("get", one(func(o Get) Name { return o.Name }), keeps, point, noEvents)
	describe("get_delete", one(func(o GetDelete) Name { return o.Name }), replaces, returnsValue,
		noEvents)
	describe("get_expire", one(func(o GetExpire) Name { return o.Name }), keeps, returnsValue,
		keyEventBy(GetExpire.event))
	describe("get_refused", one(func(o GetRefused) Name { return o.Name }), keeps,
		payload(func(o GetRefused) int { return len(o.Text) }), noEvents)
	describe("get_range", one(func(o GetRange) Name { return o.Name }), keeps, point, noEvents)
	describe("length", one(func(o Length) Name { return o.Name }), keeps, point, noEvents)
	describe("multi_get", several(func(o MultiGet) []Name { return o.Names }), keeps, point, noEvents)
	describe("multi_set", several(namesOfPairs), multiSetClaim, multiSetProfile, keyEvent("$set"))
	describe("increment", one(func(o Increment) Name { return o.Name }), takes, point,
		keyEvent("$incrby"))
	describe("increment_by", one(func(o IncrementBy) Name { return o.Name }), takes,
		payload(func(o IncrementBy) int { return len(o.Delta) }), keyEvent("$incrbyfloat"))
}

func namesOfPairs(o MultiSet) []Name {
	names := make([]Name, len(o.Pairs))
	for i, pair := range o.Pairs {
		names[i] = pair.Name
	}
	return names
}

func setClaim(o Set) Claim {
	return replacesUnless(o.Condition == IfAbsent || o.Condition == IfEqual)
}

func setProfile(o Set, p Profile) Profile {
	p.Reply.HasValues = o.Reply == SetReplyOld
	return p.plus(len(o.Value) + len(o.Operand))
}

func setEvents(op Op, _ Name, removed bool) string {
	switch mode := op.(Set).Expiry.Mode; {
	case removed: // the deadline is in the past
		return "$set " + eventExpire + " xexpired"
	case mode == ExpiryRelative || mode == ExpiryAbsolute:
		return "$set " + eventExpire
	}
	return "$set"
}

func multiSetClaim(o MultiSet) Claim { return replacesUnless(o.IfAbsent) }

func multiSetProfile(o MultiSet, p Profile) Profile {
	for _, pair := range o.Pairs {
		p.Bytes += len(pair.Value)
	}
	p.Cost = 1 + len(o.Pairs)
	p.Oversized = p.Cost > MaxNamesPerCommand
	return p
}
