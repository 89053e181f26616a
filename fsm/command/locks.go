package command

// The first kinds of native locks. No door proposes them; see [HoldAcquire].

// LockAcquire takes an exclusive lock, or a place in its queue. The reply is a map: token,
// remaining_ms, now_ms, deadline_ms, waiter when granted; a map with queued (place from 1) and
// waiter when it waits; or a HELD error.
type LockAcquire struct {
	Name string `told:"lock"`
	// Zero: the lock has a TTL of its own and its token is its owner's credential.
	Session    SessionID `told:"session"`
	SecretHash [32]byte  `told:"-"` // with Session
	// The owner inside the session; different owners of one session exclude each other.
	Owner string `told:"owner"`
	// Without Session: the lock's own TTL.
	TTLMilliseconds int64 `told:"ttl_ms"`
	// 0: try; the answer is HELD when the lock is not free.
	WaitMilliseconds int64 `told:"wait_ms"`
}

// Kind implements Op.
func (LockAcquire) Kind() Kind { return KindLockAcquire }

// ReadOnly implements Op.
func (LockAcquire) ReadOnly() bool { return false }

func (o *LockAcquire) code(c *coder) {
	c.Text(&o.Name)
	c.position(&o.Session)
	c.Hash(&o.SecretHash)
	c.Text(&o.Owner)
	c.Int(&o.TTLMilliseconds)
	c.Int(&o.WaitMilliseconds)
}

// LockRenew extends a lock without a session to now + TTL. Reply as for a granted LockAcquire, or
// NOTHELD.
type LockRenew struct {
	Name  string `told:"lock"`
	Token Token  `told:"token"`
	// 0: the TTL given at acquire.
	TTLMilliseconds int64 `told:"ttl_ms"`
}

// Kind implements Op.
func (LockRenew) Kind() Kind { return KindLockRenew }

// ReadOnly implements Op.
func (LockRenew) ReadOnly() bool { return false }

func (o *LockRenew) code(c *coder) { c.Text(&o.Name); c.token(&o.Token); c.Int(&o.TTLMilliseconds) }

// LockRelease ends a hold. The reply is OK, or NOTHELD when the name is not held with that token.
// For a session's lock the session's secret is needed.
type LockRelease struct {
	Name       string    `told:"lock"`
	Token      Token     `told:"token"`
	Session    SessionID `told:"session"`
	SecretHash [32]byte  `told:"-"`
}

// Kind implements Op.
func (LockRelease) Kind() Kind { return KindLockRelease }

// ReadOnly implements Op.
func (LockRelease) ReadOnly() bool { return false }

func (o *LockRelease) code(c *coder) {
	c.Text(&o.Name)
	c.token(&o.Token)
	c.position(&o.Session)
	c.Hash(&o.SecretHash)
}

// LockCancel withdraws a waiter, or releases its grant if that came first. The reply is OK in every
// case, so it can be repeated.
type LockCancel struct {
	Name   string   `told:"lock"`
	Waiter WaiterID `told:"waiter"`
}

// Kind implements Op.
func (LockCancel) Kind() Kind { return KindLockCancel }

// ReadOnly implements Op.
func (LockCancel) ReadOnly() bool { return false }

func (o *LockCancel) code(c *coder) { c.Text(&o.Name); c.position(&o.Waiter) }

func init() {
	describe("lock_acquire", lock(func(o LockAcquire) string { return o.Name }), takes,
		native(func(o LockAcquire) int { return len(o.Owner) }), noEvents)
	describe("lock_renew", lock(func(o LockRenew) string { return o.Name }), keeps, point, noEvents)
	describe("lock_release", lock(func(o LockRelease) string { return o.Name }), takes,
		native(func(LockRelease) int { return 0 }), noEvents)
	describe("lock_cancel", lock(func(o LockCancel) string { return o.Name }), takes, point, noEvents)
}
