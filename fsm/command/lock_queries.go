package command

// Lock queries and elections.

// LockInfo returns the holders, waiters and reservations of one name.
type LockInfo struct {
	Name string `inspect:"lock"`
}

// Kind implements Op.
func (LockInfo) Kind() Kind { return KindLockInfo }

// ReadOnly implements Op.
func (LockInfo) ReadOnly() bool { return true }

func (o *LockInfo) code(c *coder) { c.Text(&o.Name) }

// LockList lists the names that are held natively, reserved or waited for, in SCAN order, starting
// after Cursor. The reply is a map: cursor, position, now_ms, locks.
type LockList struct {
	// The last name of the previous page; empty for the first page.
	Cursor string `inspect:"cursor"`
	Count  int64  `inspect:"count"`
	Match  string `inspect:"match"` // glob; empty for all
	// Also list names that have a Redis value.
	Redis bool `inspect:"redis"`
}

// Kind implements Op.
func (LockList) Kind() Kind { return KindLockList }

// ReadOnly implements Op.
func (LockList) ReadOnly() bool { return true }

func (o *LockList) code(c *coder) {
	c.Text(&o.Cursor)
	c.Int(&o.Count)
	c.Text(&o.Match)
	c.Bool(&o.Redis)
}

// LockHistory lists the most recent holders of a name, newest first.
type LockHistory struct {
	Name  string `inspect:"lock"`
	Count int64  `inspect:"count"`
}

// Kind implements Op.
func (LockHistory) Kind() Kind { return KindLockHistory }

// ReadOnly implements Op.
func (LockHistory) ReadOnly() bool { return true }

func (o *LockHistory) code(c *coder) { c.Text(&o.Name); c.Int(&o.Count) }

// ElectionTransfer passes an exclusive hold to a chosen waiter, ahead of the queue. The waiter is
// identified by Waiter, or is the first one whose owner id is Candidate.
type ElectionTransfer struct {
	Name      string      `inspect:"lock"`
	Hold      HoldRef     `inspect:"hold"`
	By        Credentials `inspect:"session"`
	Owner     string      `inspect:"owner"`
	Waiter    WaiterID    `inspect:"to_waiter"`
	Candidate string      `inspect:"to"`
}

// Kind implements Op.
func (ElectionTransfer) Kind() Kind { return KindElectionTransfer }

// ReadOnly implements Op.
func (ElectionTransfer) ReadOnly() bool { return false }

func (o *ElectionTransfer) code(c *coder) {
	c.Text(&o.Name)
	c.hold(&o.Hold)
	c.credentials(&o.By)
	c.Text(&o.Owner)
	c.position(&o.Waiter)
	c.Text(&o.Candidate)
}

// ElectionLeader returns the holder of the name and its value, or that there is no leader.
type ElectionLeader struct {
	Name string `inspect:"lock"`
}

// Kind implements Op.
func (ElectionLeader) Kind() Kind { return KindElectionLeader }

// ReadOnly implements Op.
func (ElectionLeader) ReadOnly() bool { return true }

func (o *ElectionLeader) code(c *coder) { c.Text(&o.Name) }

func init() {
	describe("lock_info", lock(func(o LockInfo) string { return o.Name }), keeps, point, noEvents)
	describe("lock_list", anywhere, keeps, func(o LockList, p Profile) Profile {
		return p.plus(len(o.Cursor) + len(o.Match)).in(ClassScan)
	}, noEvents)
	describe("lock_history", lock(func(o LockHistory) string { return o.Name }), keeps, point,
		noEvents)
	describe("election_transfer", lock(func(o ElectionTransfer) string { return o.Name }), takes,
		native(func(o ElectionTransfer) int { return len(o.Owner) + len(o.Candidate) }), noEvents)
	describe("election_leader", lock(func(o ElectionLeader) string { return o.Name }), keeps, point,
		noEvents)
}
