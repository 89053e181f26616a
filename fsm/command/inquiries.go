package command

// Looking at locks, and elections.

// LockInfo tells all about one name: holders, waiters, reservations.
type LockInfo struct {
	Name string `told:"lock"`
}

// Kind implements Op.
func (LockInfo) Kind() Kind { return KindLockInfo }

// ReadOnly implements Op.
func (LockInfo) ReadOnly() bool { return true }

func (o *LockInfo) code(c *coder) { c.Text(&o.Name) }

// LockList lists names that are held natively, reserved or waited for, in the order of SCAN, from
// Cursor. The reply is a map: cursor, position, now_ms, locks.
type LockList struct {
	// The last name of the page before; empty for the first page.
	Cursor string `told:"cursor"`
	Count  int64  `told:"count"`
	Match  string `told:"match"` // glob; empty for all
	// Names with a Redis value too.
	Redis bool `told:"redis"`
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

// LockHistory lists the last holders of a name, newest first.
type LockHistory struct {
	Name  string `told:"lock"`
	Count int64  `told:"count"`
}

// Kind implements Op.
func (LockHistory) Kind() Kind { return KindLockHistory }

// ReadOnly implements Op.
func (LockHistory) ReadOnly() bool { return true }

func (o *LockHistory) code(c *coder) { c.Text(&o.Name); c.Int(&o.Count) }

// ElectionTransfer ends an exclusive hold in favour of one that waits, out of turn. The candidate
// is a waiter, or the first with that owner id.
type ElectionTransfer struct {
	Name      string      `told:"lock"`
	Hold      HoldRef     `told:"hold"`
	By        Credentials `told:"session"`
	Owner     string      `told:"owner"`
	Waiter    WaiterID    `told:"to_waiter"`
	Candidate string      `told:"to"`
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

// ElectionLeader tells who leads: the holder of the name and its value, or that nobody does.
type ElectionLeader struct {
	Name string `told:"lock"`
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
