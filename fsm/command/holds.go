package command

// The ops of native holds: locks, permits and leaderships, and the sessions that own them. They
// came after the exclusive locks of kinds 32-35, which stay readable for ever and work on the same
// names.

// The kinds of native holds and of what operators do to them.
const (
	KindNumbered     Kind = 19
	KindSessionRenew Kind = 20
	KindSessionKill  Kind = 21
	KindSessionList  Kind = 22
	KindSessionInfo  Kind = 23

	KindHoldAcquire  Kind = 36
	KindHoldRenew    Kind = 37
	KindHoldRelease  Kind = 38
	KindHoldCancel   Kind = 39
	KindHoldDescribe Kind = 40
	KindHoldCheck    Kind = 41
	KindLockInfo     Kind = 42
	KindLockList     Kind = 43
	KindLockHistory  Kind = 44
	KindHoldOutcome  Kind = 45

	KindElectionTransfer Kind = 144
	KindElectionLeader   Kind = 145

	KindForceUnlock Kind = 352
)

// Mode is how a hold shares its names with others.
type Mode uint8

// The modes. A multi-lock is an exclusive hold of several names.
const (
	Exclusive Mode = 0
	Shared    Mode = 1
	Semaphore Mode = 2
)

// String is the mode's name in answers.
func (m Mode) String() string {
	switch m {
	case Shared:
		return "shared"
	case Semaphore:
		return "semaphore"
	}
	return "exclusive"
}

// Credentials say which session asks, and prove it. The zero value is nobody's.
type Credentials struct {
	Session SessionID
	Secret  [32]byte // SHA-256 of the secret that the session's client keeps
}

// HoldRef names a hold of a name: by the acquire that made it, or by its token. A token alone names
// an exclusive hold; one of several holds of a name needs the acquire's id, or its session and
// owner.
type HoldRef struct {
	Token  Token
	Waiter WaiterID
}

func (c *coder) mode(m *Mode) { c.Byte((*byte)(m), byte(Semaphore)) }

func (c *coder) credentials(by *Credentials) {
	c.position(&by.Session)
	c.Hash(&by.Secret)
}

func (c *coder) hold(h *HoldRef) {
	c.token(&h.Token)
	c.position(&h.Waiter)
}

// Numbered runs an op of a session under a request number of that session, at most once. The op is
// one of those that change holds; the answer is the op's, or from memory what it was.
type Numbered struct {
	By       Credentials `inspect:"session"`
	Number   uint64      `inspect:"number"`
	LowWater uint64      `inspect:"low_water"`
	Op       Op          `inspect:"command"`
}

// Kind implements Op.
func (Numbered) Kind() Kind { return KindNumbered }

// ReadOnly implements Op.
func (Numbered) ReadOnly() bool { return false }

func (o *Numbered) code(c *coder) {
	c.credentials(&o.By)
	c.Uint(&o.Number)
	c.Uint(&o.LowWater)
	c.inner(&o.Op, Numberable)
}

// Numberable reports whether ops of the kind may stand in a Numbered.
func Numberable(kind Kind) bool {
	switch kind {
	case KindHoldAcquire, KindHoldRenew, KindHoldRelease, KindHoldDescribe, KindElectionTransfer,
		kindJobAcquire:
		return true
	}
	return false
}

// HoldAcquire takes a hold, or a place in the queues of its names. The reply is a map: of the
// grant, or of the place (queued, waiter, …); or an error: HELD for a try that failed, CONFLICT,
// DEADLOCK, LIMIT.
type HoldAcquire struct {
	// One, or with Exclusive several: all or nothing, under one token.
	Names []string `inspect:"locks"`
	Mode  Mode     `inspect:"mode"`
	// With Semaphore: how many of Limit.
	Permits uint32      `inspect:"permits"`
	Limit   uint32      `inspect:"limit"` // with Semaphore
	By      Credentials `inspect:"session"`
	Owner   string      `inspect:"owner"` // with a session
	// Without a session: the hold's own TTL.
	TTLMilliseconds  int64 `inspect:"ttl_ms"`
	WaitMilliseconds int64 `inspect:"wait_ms"` // 0: try
	// A hold of the same owner is counted up.
	Reentrant bool `inspect:"reentrant"`
	// Milliseconds after the grant; 0 for none.
	MaxHold int64 `inspect:"max_hold_ms"`
	// Milliseconds for which the names stay reserved when the hold ended other than by its holder's
	// wish.
	Delay int64 `inspect:"delay_ms"`
	// Milliseconds after the grant for which the names stay reserved, however the hold ends.
	AtLeast  int64  `inspect:"at_least_ms"`
	Metadata []byte `inspect:"metadata"`
}

// Kind implements Op.
func (HoldAcquire) Kind() Kind { return KindHoldAcquire }

// ReadOnly implements Op.
func (HoldAcquire) ReadOnly() bool { return false }

func (o *HoldAcquire) code(c *coder) {
	c.Texts(&o.Names)
	c.mode(&o.Mode)
	c.Uint32(&o.Permits)
	c.Uint32(&o.Limit)
	c.credentials(&o.By)
	c.Text(&o.Owner)
	c.Int(&o.TTLMilliseconds)
	c.Int(&o.WaitMilliseconds)
	c.Bool(&o.Reentrant)
	c.Int(&o.MaxHold)
	c.Int(&o.Delay)
	c.Int(&o.AtLeast)
	c.Data(&o.Metadata)
}

// HoldRenew extends a hold without a session to now + TTL. Reply as for a grant, or NOTHELD.
type HoldRenew struct {
	Name string  `inspect:"lock"`
	Hold HoldRef `inspect:"hold"`
	// 0: the TTL given at acquire.
	TTLMilliseconds int64 `inspect:"ttl_ms"`
}

// Kind implements Op.
func (HoldRenew) Kind() Kind { return KindHoldRenew }

// ReadOnly implements Op.
func (HoldRenew) ReadOnly() bool { return false }

func (o *HoldRenew) code(c *coder) { c.Text(&o.Name); c.hold(&o.Hold); c.Int(&o.TTLMilliseconds) }

// HoldRelease ends a hold at its holder's wish; a multi-lock ends on all its names. The reply is
// OK, or how often a reentrant hold is still held.
type HoldRelease struct {
	Name string  `inspect:"lock"`
	Hold HoldRef `inspect:"hold"`
	// Zero for a hold without a session.
	By Credentials `inspect:"session"`
	// Not empty: the hold must be this owner's.
	Owner string `inspect:"owner"`
	// Whatever the count of a reentrant hold.
	All bool `inspect:"all"`
}

// Kind implements Op.
func (HoldRelease) Kind() Kind { return KindHoldRelease }

// ReadOnly implements Op.
func (HoldRelease) ReadOnly() bool { return false }

func (o *HoldRelease) code(c *coder) {
	c.Text(&o.Name)
	c.hold(&o.Hold)
	c.credentials(&o.By)
	c.Text(&o.Owner)
	c.Bool(&o.All)
}

// HoldCancel withdraws an acquire, or ends its hold if the grant came first. The reply is OK in
// every case, so it can be repeated.
type HoldCancel struct {
	Name   string   `inspect:"lock"`
	Waiter WaiterID `inspect:"waiter"` // the acquire, or
	// The owner whose acquire it is, or.
	Owner string `inspect:"owner"`
	// The request number under which it was sent; one that has not run yet never will.
	Number uint64      `inspect:"number"`
	By     Credentials `inspect:"session"`
}

// Kind implements Op.
func (HoldCancel) Kind() Kind { return KindHoldCancel }

// ReadOnly implements Op.
func (HoldCancel) ReadOnly() bool { return false }

func (o *HoldCancel) code(c *coder) {
	c.Text(&o.Name)
	c.position(&o.Waiter)
	c.Text(&o.Owner)
	c.Uint(&o.Number)
	c.credentials(&o.By)
}

// HoldDescribe changes what others see of a holder.
type HoldDescribe struct {
	Name     string      `inspect:"lock"`
	Hold     HoldRef     `inspect:"hold"`
	By       Credentials `inspect:"session"`
	Owner    string      `inspect:"owner"`
	Metadata []byte      `inspect:"metadata"`
}

// Kind implements Op.
func (HoldDescribe) Kind() Kind { return KindHoldDescribe }

// ReadOnly implements Op.
func (HoldDescribe) ReadOnly() bool { return false }

func (o *HoldDescribe) code(c *coder) {
	c.Text(&o.Name)
	c.hold(&o.Hold)
	c.credentials(&o.By)
	c.Text(&o.Owner)
	c.Data(&o.Metadata)
}

// Check is one question of a HoldCheck.
type Check struct {
	Name string  `inspect:"lock"`
	Hold HoldRef `inspect:"hold"`
}

// HoldCheck answers, for each pair and all at one moment, whether the hold is there (FENCE.CHECK).
// The reply is an array of maps.
type HoldCheck struct {
	Checks []Check `inspect:"checks"`
}

// Kind implements Op.
func (HoldCheck) Kind() Kind { return KindHoldCheck }

// ReadOnly implements Op.
func (HoldCheck) ReadOnly() bool { return true }

func (o *HoldCheck) code(c *coder) {
	list(c, &o.Checks, func(c *coder, check *Check) { c.Text(&check.Name); c.hold(&check.Hold) })
}

// HoldOutcome tells what became of an acquire: its grant, its place, or NOTHELD.
type HoldOutcome struct {
	Name   string   `inspect:"lock"`
	Waiter WaiterID `inspect:"waiter"`
}

// Kind implements Op.
func (HoldOutcome) Kind() Kind { return KindHoldOutcome }

// ReadOnly implements Op.
func (HoldOutcome) ReadOnly() bool { return true }

func (o *HoldOutcome) code(c *coder) { c.Text(&o.Name); c.position(&o.Waiter) }

// ForceUnlock ends every hold of a name, or one, at an operator's wish. Without Now the next grant
// waits until the holders have acknowledged the loss, or the deadline that they last had. A Redis
// value is deleted.
type ForceUnlock struct {
	Name   string   `inspect:"lock"`
	Waiter WaiterID `inspect:"waiter"` // zero: every hold
	// For people; must not be empty.
	Reason string `inspect:"reason"`
	Actor  string `inspect:"actor"`
	Now    bool   `inspect:"now"`
}

// Kind implements Op.
func (ForceUnlock) Kind() Kind { return KindForceUnlock }

// ReadOnly implements Op.
func (ForceUnlock) ReadOnly() bool { return false }

func (o *ForceUnlock) code(c *coder) {
	c.Text(&o.Name)
	c.position(&o.Waiter)
	c.Text(&o.Reason)
	c.Text(&o.Actor)
	c.Bool(&o.Now)
}

func init() {
	describe("numbered", func(o Numbered) nameList { return namesOf(o.Op) }, dependsOnParts,
		numberedProfile, noEvents)
	describe("hold_acquire", several(func(o HoldAcquire) []Name { return lockNames(o.Names) }), takes,
		acquireProfile, noEvents)
	describe("hold_renew", lock(func(o HoldRenew) string { return o.Name }), keeps, point, noEvents)
	describe("hold_release", lock(func(o HoldRelease) string { return o.Name }), takes, releaseProfile,
		noEvents)
	describe("hold_cancel", lock(func(o HoldCancel) string { return o.Name }), takes,
		native(func(o HoldCancel) int { return len(o.Owner) }), noEvents)
	describe("hold_describe", lock(func(o HoldDescribe) string { return o.Name }), keeps,
		native(func(o HoldDescribe) int { return len(o.Owner) + len(o.Metadata) }), noEvents)
	describe("hold_check", several(func(o HoldCheck) []Name {
		names := make([]Name, len(o.Checks))
		for i, check := range o.Checks {
			names[i].Key = check.Name
		}
		return names
	}), keeps, payload(func(o HoldCheck) int { return 24 * len(o.Checks) }), noEvents)
	describe("hold_outcome", lock(func(o HoldOutcome) string { return o.Name }), keeps, point,
		noEvents)
	describe("force_unlock", lock(func(o ForceUnlock) string { return o.Name }), takes,
		payload(func(o ForceUnlock) int { return len(o.Reason) + len(o.Actor) }), noEvents)
}

func lockNames(locks []string) []Name {
	names := make([]Name, len(locks))
	for i, lock := range locks {
		names[i].Key = lock
	}
	return names
}

func numberedProfile(o Numbered, p Profile) Profile {
	p = p.wrapping(o.Op)
	p.Reply = ReplyShape{Kind: KindNumbered}
	return p
}

func acquireProfile(o HoldAcquire, p Profile) Profile {
	p.Oversized = false // MaxNamesPerLock applies, which the limits of Redis requests do not change
	p.Queues = o.WaitMilliseconds != 0 && !o.Reentrant
	return p.plusNative(len(o.Owner) + len(o.Metadata)).costing(holdCost * len(o.Names))
}

func releaseProfile(o HoldRelease, p Profile) Profile {
	return p.plusNative(len(o.Owner)).costing(holdCost)
}
