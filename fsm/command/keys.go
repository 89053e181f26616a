package command

// Delete removes names (DEL, UNLINK) and returns how many existed.
type Delete struct {
	Names []Name `inspect:"names"`
}

// Kind implements Op.
func (Delete) Kind() Kind { return KindDelete }

// ReadOnly implements Op.
func (Delete) ReadOnly() bool { return false }

func (o *Delete) code(c *coder) { c.names(&o.Names) }

// DeleteIf removes a name under a condition (DELEX, DELIFEQ): Always, IfEqual, IfNotEqual.
type DeleteIf struct {
	Name      Name      `inspect:"name"`
	Condition Condition `inspect:"condition"`
	Operand   []byte    `inspect:"operand"`
}

// Kind implements Op.
func (DeleteIf) Kind() Kind { return KindDeleteIf }

// ReadOnly implements Op.
func (DeleteIf) ReadOnly() bool { return false }

func (o *DeleteIf) code(c *coder) { c.name(&o.Name); c.condition(&o.Condition); c.Data(&o.Operand) }

// Exists counts how many of the names exist; a name given twice counts twice.
type Exists struct {
	Names []Name `inspect:"names"`
}

// Kind implements Op.
func (Exists) Kind() Kind { return KindExists }

// ReadOnly implements Op.
func (Exists) ReadOnly() bool { return true }

func (o *Exists) code(c *coder) { c.names(&o.Names) }

// Type returns the type of a name, such as "string", or "none".
type Type struct {
	Name Name `inspect:"name"`
}

// Kind implements Op.
func (Type) Kind() Kind { return KindType }

// ReadOnly implements Op.
func (Type) ReadOnly() bool { return true }

func (o *Type) code(c *coder) { c.name(&o.Name) }

// ExpireKey sets a deadline (EXPIRE, PEXPIRE, EXPIREAT, PEXPIREAT) and returns 1 or 0. Conditions
// may contain IfNoExpiry, IfExpiry, IfGreater and IfLess, in the combinations that Redis allows (XX
// with GT or LT).
type ExpireKey struct {
	Name       Name        `inspect:"name"`
	Expiry     Expiry      `inspect:"expiry"` // relative or absolute
	Conditions []Condition `inspect:"conditions"`
}

// Kind implements Op.
func (ExpireKey) Kind() Kind { return KindExpireKey }

// ReadOnly implements Op.
func (ExpireKey) ReadOnly() bool { return false }

func (o *ExpireKey) code(c *coder) {
	c.name(&o.Name)
	c.expiry(&o.Expiry)
	list(c, &o.Conditions, (*coder).condition)
}

// TimeToLiveForm selects what TimeToLive returns.
type TimeToLiveForm uint8

// The forms.
const (
	RemainingSeconds      TimeToLiveForm = 0 // TTL
	RemainingMilliseconds TimeToLiveForm = 1 // PTTL
	DeadlineSeconds       TimeToLiveForm = 2 // EXPIRETIME
	DeadlineMilliseconds  TimeToLiveForm = 3 // PEXPIRETIME
)

// TimeToLive returns the remaining time of a name: -1 if it has no deadline, -2 if it does not
// exist.
type TimeToLive struct {
	Name Name           `inspect:"name"`
	Form TimeToLiveForm `inspect:"form"`
}

// Kind implements Op.
func (TimeToLive) Kind() Kind { return KindTimeToLive }

// ReadOnly implements Op.
func (TimeToLive) ReadOnly() bool { return true }

func (o *TimeToLive) code(c *coder) {
	c.name(&o.Name)
	c.Byte((*byte)(&o.Form), byte(DeadlineMilliseconds))
}

// Persist removes a name's deadline.
type Persist struct {
	Name Name `inspect:"name"`
}

// Kind implements Op.
func (Persist) Kind() Kind { return KindPersist }

// ReadOnly implements Op.
func (Persist) ReadOnly() bool { return false }

func (o *Persist) code(c *coder) { c.name(&o.Name) }

// Scan iterates over the names of a database. The first Cursor is 0, and the reply is [next cursor,
// names]. Cursors are stable: a name that exists during the whole iteration is returned exactly
// once.
type Scan struct {
	Database uint8  `inspect:"database"`
	Cursor   uint64 `inspect:"cursor"`
	Match    string `inspect:"match"` // glob; empty for all
	Count    int64  `inspect:"count"`
	OfType   string `inspect:"-"` // empty for all
}

// Kind implements Op.
func (Scan) Kind() Kind { return KindScan }

// ReadOnly implements Op.
func (Scan) ReadOnly() bool { return true }

func (o *Scan) code(c *coder) {
	c.Byte(&o.Database, MaxDatabases-1)
	c.Uint(&o.Cursor)
	c.Text(&o.Match)
	c.Int(&o.Count)
	c.Text(&o.OfType)
}

// Keys lists the names of a database that match a glob.
type Keys struct {
	Database uint8  `inspect:"database"`
	Match    string `inspect:"match"`
}

// Kind implements Op.
func (Keys) Kind() Kind { return KindKeys }

// ReadOnly implements Op.
func (Keys) ReadOnly() bool { return true }

func (o *Keys) code(c *coder) { c.Byte(&o.Database, MaxDatabases-1); c.Text(&o.Match) }

// DatabaseSize counts the names of a database.
type DatabaseSize struct {
	Database uint8 `inspect:"database"`
}

// Kind implements Op.
func (DatabaseSize) Kind() Kind { return KindDatabaseSize }

// ReadOnly implements Op.
func (DatabaseSize) ReadOnly() bool { return true }

func (o *DatabaseSize) code(c *coder) { c.Byte(&o.Database, MaxDatabases-1) }

// Time returns Unix time as [seconds, microseconds] from the replicated clock.
type Time struct{}

// Kind implements Op.
func (Time) Kind() Kind { return KindTime }

// ReadOnly implements Op.
func (Time) ReadOnly() bool { return true }

func (o *Time) code(*coder) {}

// Fence returns the fencing token of a name as an integer, or nil if the name is free. With
// HasValue, it also returns nil unless the name holds Value.
type Fence struct {
	Name     Name   `inspect:"name"`
	HasValue bool   `inspect:"-"`
	Value    []byte `inspect:"value"`
}

// Kind implements Op.
func (Fence) Kind() Kind { return KindFence }

// ReadOnly implements Op.
func (Fence) ReadOnly() bool { return true }

func (o *Fence) code(c *coder) { c.name(&o.Name); c.Bool(&o.HasValue); c.Data(&o.Value) }

// Revisions returns, for each name, a number that changes whenever the name does (for WATCH).
type Revisions struct {
	Names []Name `inspect:"names"`
}

// Kind implements Op.
func (Revisions) Kind() Kind { return KindRevisions }

// ReadOnly implements Op.
func (Revisions) ReadOnly() bool { return true }

func (o *Revisions) code(c *coder) { c.names(&o.Names) }

func init() {
	describe("delete", several(func(o Delete) []Name { return o.Names }), replaces, point, noEvents)
	describe("delete_if", one(func(o DeleteIf) Name { return o.Name }), deleteIfClaim,
		payload(func(o DeleteIf) int { return len(o.Operand) }), noEvents)
	describe("exists", several(func(o Exists) []Name { return o.Names }), keeps, point, noEvents)
	describe("type", one(func(o Type) Name { return o.Name }), keeps, point, noEvents)
	describe("expire_key", one(func(o ExpireKey) Name { return o.Name }), keeps,
		payload(func(o ExpireKey) int { return len(o.Conditions) }), keyEvent(eventExpire))
	describe("time_to_live", one(func(o TimeToLive) Name { return o.Name }), keeps, point, noEvents)
	describe("persist", one(func(o Persist) Name { return o.Name }), keeps, point,
		keyEvent(eventPersist))
	describe("scan", anywhere, keeps, func(o Scan, p Profile) Profile {
		return p.plus(len(o.Match) + len(o.OfType)).scanIf(o.Count > MaxListCount)
	}, noEvents)
	describe("keys", anywhere, keeps, func(o Keys, p Profile) Profile {
		return p.plus(len(o.Match)).in(ClassScan)
	}, noEvents)
	describe[DatabaseSize]("database_size", anywhere, keeps, point, noEvents)
	describe[Time]("time", nowhere, keeps, point, noEvents)
	describe("fence", one(func(o Fence) Name { return o.Name }), keeps,
		payload(func(o Fence) int { return len(o.Value) }), noEvents)
	describe("revisions", several(func(o Revisions) []Name { return o.Names }), keeps, point, noEvents)
}

func deleteIfClaim(o DeleteIf) Claim { return replacesUnless(o.Condition == IfEqual) }
