package command

// Delete removes names (DEL, UNLINK) and answers how many there were.
type Delete struct {
	Names []Name `told:"names"`
}

// Kind implements Op.
func (Delete) Kind() Kind { return KindDelete }

// ReadOnly implements Op.
func (Delete) ReadOnly() bool { return false }

func (o *Delete) code(c *coder) { c.names(&o.Names) }

// DeleteIf removes a name under a condition (DELEX, DELIFEQ): Always, IfEqual, IfNotEqual.
type DeleteIf struct {
	Name      Name      `told:"name"`
	Condition Condition `told:"condition"`
	Operand   []byte    `told:"operand"`
}

// Kind implements Op.
func (DeleteIf) Kind() Kind { return KindDeleteIf }

// ReadOnly implements Op.
func (DeleteIf) ReadOnly() bool { return false }

func (o *DeleteIf) code(c *coder) { c.name(&o.Name); c.condition(&o.Condition); c.Data(&o.Operand) }

// Exists counts how many of the names exist; a name given twice counts twice.
type Exists struct {
	Names []Name `told:"names"`
}

// Kind implements Op.
func (Exists) Kind() Kind { return KindExists }

// ReadOnly implements Op.
func (Exists) ReadOnly() bool { return true }

func (o *Exists) code(c *coder) { c.names(&o.Names) }

// Type answers the type of a name: "string" or "none".
type Type struct {
	Name Name `told:"name"`
}

// Kind implements Op.
func (Type) Kind() Kind { return KindType }

// ReadOnly implements Op.
func (Type) ReadOnly() bool { return true }

func (o *Type) code(c *coder) { c.name(&o.Name) }

// ExpireKey sets a deadline (EXPIRE, PEXPIRE, EXPIREAT, PEXPIREAT) and answers 1 or 0. Condition:
// Always, IfNoExpiry, IfExpiry, IfGreater, IfLess, or IfExpiry|… combinations as Redis allows them
// (XX with GT or LT), kept in Conditions.
type ExpireKey struct {
	Name       Name        `told:"name"`
	Expiry     Expiry      `told:"expiry"` // relative or absolute
	Conditions []Condition `told:"conditions"`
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

// TimeToLiveForm says what TimeToLive answers.
type TimeToLiveForm uint8

// The forms.
const (
	RemainingSeconds      TimeToLiveForm = 0 // TTL
	RemainingMilliseconds TimeToLiveForm = 1 // PTTL
	DeadlineSeconds       TimeToLiveForm = 2 // EXPIRETIME
	DeadlineMilliseconds  TimeToLiveForm = 3 // PEXPIRETIME
)

// TimeToLive answers what is left of a name's life: -1 without a deadline, -2 without the name.
type TimeToLive struct {
	Name Name           `told:"name"`
	Form TimeToLiveForm `told:"form"`
}

// Kind implements Op.
func (TimeToLive) Kind() Kind { return KindTimeToLive }

// ReadOnly implements Op.
func (TimeToLive) ReadOnly() bool { return true }

func (o *TimeToLive) code(c *coder) {
	c.name(&o.Name)
	c.Byte((*byte)(&o.Form), byte(DeadlineMilliseconds))
}

// Persist takes a name's deadline away.
type Persist struct {
	Name Name `told:"name"`
}

// Kind implements Op.
func (Persist) Kind() Kind { return KindPersist }

// ReadOnly implements Op.
func (Persist) ReadOnly() bool { return false }

func (o *Persist) code(c *coder) { c.name(&o.Name) }

// Scan walks the names of a database in order. Cursor is 0 at first; the reply is [next cursor,
// names]. Cursors are stable under changes: a name that is there during the whole walk is returned
// exactly once.
type Scan struct {
	Database uint8  `told:"database"`
	Cursor   uint64 `told:"cursor"`
	Match    string `told:"match"` // glob; empty for all
	Count    int64  `told:"count"`
	OfType   string `told:"-"` // empty for all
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
	Database uint8  `told:"database"`
	Match    string `told:"match"`
}

// Kind implements Op.
func (Keys) Kind() Kind { return KindKeys }

// ReadOnly implements Op.
func (Keys) ReadOnly() bool { return true }

func (o *Keys) code(c *coder) { c.Byte(&o.Database, MaxDatabases-1); c.Text(&o.Match) }

// DatabaseSize counts the names of a database.
type DatabaseSize struct {
	Database uint8 `told:"database"`
}

// Kind implements Op.
func (DatabaseSize) Kind() Kind { return KindDatabaseSize }

// ReadOnly implements Op.
func (DatabaseSize) ReadOnly() bool { return true }

func (o *DatabaseSize) code(c *coder) { c.Byte(&o.Database, MaxDatabases-1) }

// Time answers Unix time as [seconds, microseconds] from the replicated clock.
type Time struct{}

// Kind implements Op.
func (Time) Kind() Kind { return KindTime }

// ReadOnly implements Op.
func (Time) ReadOnly() bool { return true }

func (o *Time) code(*coder) {}

// Fence answers the fencing token of a name as an integer, or nil when it is free. With HasValue
// only while the name holds that value.
type Fence struct {
	Name     Name   `told:"name"`
	HasValue bool   `told:"-"`
	Value    []byte `told:"value"`
}

// Kind implements Op.
func (Fence) Kind() Kind { return KindFence }

// ReadOnly implements Op.
func (Fence) ReadOnly() bool { return true }

func (o *Fence) code(c *coder) { c.name(&o.Name); c.Bool(&o.HasValue); c.Data(&o.Value) }

// Revisions answers, for each name, a number that changes whenever the name does (for WATCH).
type Revisions struct {
	Names []Name `told:"names"`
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
