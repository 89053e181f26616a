package command

// The original native lock ops. They remain for old logs; current nodes propose [HoldAcquire] and
// its relatives.

// LockAcquire acquires an exclusive lock or joins its queue. A grant returns a map with token,
// remaining_ms, now_ms, deadline_ms and waiter. A wait returns a map with queued (the position,
// from 1) and waiter. A failed try returns a HELD error.
type LockAcquire struct {
	Name string `inspect:"lock"`
	// If zero, the lock has its own TTL, and its token is the owner's credential.
	Session    SessionID `inspect:"session"`
	SecretHash [32]byte  `inspect:"-"` // with Session
	// The owner inside the session; different owners of one session exclude each other.
	Owner string `inspect:"owner"`
	// Without Session: the lock's own TTL.
	TTLMilliseconds int64 `inspect:"ttl_ms"`
	// If 0, the op does not wait and returns HELD if the lock is not free.
	WaitMilliseconds int64 `inspect:"wait_ms"`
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
	Name  string `inspect:"lock"`
	Token Token  `inspect:"token"`
	// 0: the TTL given at acquire.
	TTLMilliseconds int64 `inspect:"ttl_ms"`
}

// Kind implements Op.
func (LockRenew) Kind() Kind { return KindLockRenew }

// ReadOnly implements Op.
func (LockRenew) ReadOnly() bool { return false }

func (o *LockRenew) code(c *coder) { c.Text(&o.Name); c.token(&o.Token); c.Int(&o.TTLMilliseconds) }

// LockRelease ends a hold. The reply is OK, or NOTHELD if the name is not held with that token. A
// session's lock requires the session's secret.
type LockRelease struct {
	Name       string    `inspect:"lock"`
	Token      Token     `inspect:"token"`
	Session    SessionID `inspect:"session"`
	SecretHash [32]byte  `inspect:"-"`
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

// LockCancel removes a waiter, or releases its lock if it was already granted. The reply is always
// OK, so the op can be retried.
type LockCancel struct {
	Name   string   `inspect:"lock"`
	Waiter WaiterID `inspect:"waiter"`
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
