package command

// The kinds of worker pools.
const (
	KindPoolCreate      Kind = 160
	KindPoolAlter       Kind = 161
	KindPoolDelete      Kind = 162
	KindPoolJoin        Kind = 163
	KindPoolLeave       Kind = 164
	KindPoolAcknowledge Kind = 165
	KindPoolEvict       Kind = 166
	KindPoolPin         Kind = 167
	KindPoolList        Kind = 176
	KindPoolInfo        Kind = 177
	KindPoolTable       Kind = 178
	KindPoolAssignment  Kind = 179
	KindPoolExplain     Kind = 180
)

// The limits of worker pools, part of the replicated contract as those in limits.go are.
const (
	MaxPools           = 1024
	MaxPoolPartitions  = 1 << 16 // of one pool
	MaxPartitionsInAll = 1 << 20 // of all pools together
	MaxWorkersPerPool  = 1024
	MaxPoolsPerSession = 4096 // memberships of one session
	MaxWorkerBytes     = 128  // a worker's id
	MaxZoneBytes       = 64
	MaxAddressBytes    = 256
	MaxWeight          = 1 << 20
	MaxPins            = 1024        // of one pool
	MaxReleases        = 4096        // partitions of one acknowledgement
	MaxDebounce        = 60_000      // ms
	MinDrain           = 100         // ms
	MaxDrain           = 3600 * 1000 // ms
	MaxGrace           = 600_000     // ms for which the place of a worker that has gone is kept
	MaxOperatorBytes   = 256         // who evicts
	PoolQuietFactor    = 5           // a rebalance waits for quiet at most so many times the debounce
	DefaultDebounce    = 1000        // ms, what doors give when nobody says
	DefaultDrain       = 30_000      // ms, likewise
	DefaultPartitions  = 4096        // partitions, likewise
)

// PoolSettings are the settings of a pool that can be altered.
type PoolSettings struct {
	// A place in PoolZoneRules; what they mean stands at ring.Zones.
	Zones uint8 `inspect:"zones"`
	// Milliseconds of quiet after a join before anything moves for it.
	Debounce int64 `inspect:"debounce_ms"`
	// Milliseconds after which a draining partition counts as overdue.
	Drain int64 `inspect:"drain_ms"`
	// How many partitions drain at once; 0: max(32, a sixteenth of the pool's).
	Moves uint32 `inspect:"moves"`
}

// PoolZoneRules are the words of PoolSettings.Zones, by its value.
var PoolZoneRules = []string{"ignored", "apart", "even"}

func (c *coder) poolSettings(s *PoolSettings) {
	c.Byte(&s.Zones, 2)
	c.Int(&s.Debounce)
	c.Int(&s.Drain)
	c.Uint32(&s.Moves)
}

// PoolMember names a membership, and proves that the session is the caller's.
type PoolMember struct {
	Pool       string    `inspect:"pool"`
	Worker     string    `inspect:"worker"`
	Session    SessionID `inspect:"session"`
	SecretHash [32]byte  `inspect:"-"`
}

func (c *coder) poolMember(m *PoolMember) {
	c.Text(&m.Pool)
	c.Text(&m.Worker)
	c.position(&m.Session)
	c.Hash(&m.SecretHash)
}

// PoolCreate makes a pool. The reply is its map. The same again changes nothing; other settings for
// the same name are refused with POOLEXISTS.
type PoolCreate struct {
	Pool       string       `inspect:"pool"`
	Partitions uint32       `inspect:"partitions"`
	Settings   PoolSettings `inspect:"settings"`
}

// Kind implements Op.
func (PoolCreate) Kind() Kind { return KindPoolCreate }

// ReadOnly implements Op.
func (PoolCreate) ReadOnly() bool { return false }

func (o *PoolCreate) code(c *coder) {
	c.Text(&o.Pool)
	c.Uint32(&o.Partitions)
	c.poolSettings(&o.Settings)
}

// PoolField says which settings a PoolAlter changes.
type PoolField uint8

// The settings that can be altered; they are added up.
const (
	PoolZones    PoolField = 1
	PoolDebounce PoolField = 2
	PoolDrain    PoolField = 4
	PoolMoves    PoolField = 8

	AllPoolFields = PoolZones | PoolDebounce | PoolDrain | PoolMoves
)

// PoolAlter changes settings of a pool. The reply is its map.
type PoolAlter struct {
	Pool     string       `inspect:"pool"`
	Fields   PoolField    `inspect:"-"`
	Settings PoolSettings `inspect:"settings"` // of Fields
}

// Kind implements Op.
func (PoolAlter) Kind() Kind { return KindPoolAlter }

// ReadOnly implements Op.
func (PoolAlter) ReadOnly() bool { return false }

func (o *PoolAlter) code(c *coder) {
	c.Text(&o.Pool)
	c.Byte((*byte)(&o.Fields), byte(AllPoolFields))
	c.poolSettings(&o.Settings)
}

// PoolDelete removes a pool without workers. The reply is OK, also when that incarnation has gone
// already.
type PoolDelete struct {
	Pool        string   `inspect:"pool"`
	Incarnation Position `inspect:"incarnation"`
}

// Kind implements Op.
func (PoolDelete) Kind() Kind { return KindPoolDelete }

// ReadOnly implements Op.
func (PoolDelete) ReadOnly() bool { return false }

func (o *PoolDelete) code(c *coder) { c.Text(&o.Pool); c.position(&o.Incarnation) }

// PoolJoin makes the session a member under the worker's id. The reply is the membership's map, or
// WORKERBUSY when another live session has that id.
type PoolJoin struct {
	Member  PoolMember `inspect:"member"`
	Weight  uint32     `inspect:"weight"`
	Zone    string     `inspect:"zone"`
	Address string     `inspect:"address"`
	// Milliseconds for which the place is kept when the session ends.
	Grace int64 `inspect:"grace_ms"`
	// Take the id over from this session, whose secret the caller has.
	Old           SessionID `inspect:"takeover"`
	OldSecretHash [32]byte  `inspect:"-"`
}

// Kind implements Op.
func (PoolJoin) Kind() Kind { return KindPoolJoin }

// ReadOnly implements Op.
func (PoolJoin) ReadOnly() bool { return false }

func (o *PoolJoin) code(c *coder) {
	c.poolMember(&o.Member)
	c.Uint32(&o.Weight)
	c.Text(&o.Zone)
	c.Text(&o.Address)
	c.Int(&o.Grace)
	c.position(&o.Old)
	c.Hash(&o.OldSecretHash)
}

// PoolLeave begins to hand over what the worker owns; it is a member until it owns nothing. With
// Restart it has stopped all work, owns nothing at once, and its place is kept for so many ms. The
// reply is the membership's map.
type PoolLeave struct {
	Member  PoolMember `inspect:"member"`
	Restart int64      `inspect:"restart_ms"`
}

// Kind implements Op.
func (PoolLeave) Kind() Kind { return KindPoolLeave }

// ReadOnly implements Op.
func (PoolLeave) ReadOnly() bool { return false }

func (o *PoolLeave) code(c *coder) { c.poolMember(&o.Member); c.Int(&o.Restart) }

// Release is a partition given back, under the token with which it was owned.
type Release struct {
	Partition uint32 `inspect:"partition"`
	Token     Token  `inspect:"token"`
}

// PoolAcknowledge says that work on partitions has stopped. What the worker does not own with that
// token is passed over. The reply is a map: released, version.
type PoolAcknowledge struct {
	Member   PoolMember `inspect:"member"`
	Releases []Release  `inspect:"releases"`
}

// Kind implements Op.
func (PoolAcknowledge) Kind() Kind { return KindPoolAcknowledge }

// ReadOnly implements Op.
func (PoolAcknowledge) ReadOnly() bool { return false }

func (o *PoolAcknowledge) code(c *coder) {
	c.poolMember(&o.Member)
	list(c, &o.Releases, func(c *coder, r *Release) { c.Uint32(&r.Partition); c.token(&r.Token) })
}

// PoolEvict makes a worker leave. With Now its partitions are given on at once and only tokens
// protect. The reply is a map: partitions, version.
type PoolEvict struct {
	Pool   string `inspect:"pool"`
	Worker string `inspect:"worker"`
	Reason string `inspect:"why"`
	Actor  string `inspect:"actor"`
	Now    bool   `inspect:"now"`
}

// Kind implements Op.
func (PoolEvict) Kind() Kind { return KindPoolEvict }

// ReadOnly implements Op.
func (PoolEvict) ReadOnly() bool { return false }

func (o *PoolEvict) code(c *coder) {
	c.Text(&o.Pool)
	c.Text(&o.Worker)
	c.Text(&o.Reason)
	c.Text(&o.Actor)
	c.Bool(&o.Now)
}

// PoolPin makes a partition that of a worker whenever it is a member; an empty worker takes the pin
// away. The reply is OK.
type PoolPin struct {
	Pool      string `inspect:"pool"`
	Partition uint32 `inspect:"partition"`
	Worker    string `inspect:"worker"`
}

// Kind implements Op.
func (PoolPin) Kind() Kind { return KindPoolPin }

// ReadOnly implements Op.
func (PoolPin) ReadOnly() bool { return false }

func (o *PoolPin) code(c *coder) { c.Text(&o.Pool); c.Uint32(&o.Partition); c.Text(&o.Worker) }

// PoolList answers an array of the maps of all pools.
type PoolList struct{}

// Kind implements Op.
func (PoolList) Kind() Kind { return KindPoolList }

// ReadOnly implements Op.
func (PoolList) ReadOnly() bool { return true }

func (o *PoolList) code(*coder) {}

// PoolInfo answers the map of a pool with its workers, or NOPOOL.
type PoolInfo struct {
	Pool string `inspect:"pool"`
}

// Kind implements Op.
func (PoolInfo) Kind() Kind { return KindPoolInfo }

// ReadOnly implements Op.
func (PoolInfo) ReadOnly() bool { return true }

func (o *PoolInfo) code(c *coder) { c.Text(&o.Pool) }

// PoolTable answers who owns what: all of it, or, with Since of the same Incarnation, what has
// changed after that version.
type PoolTable struct {
	Pool        string   `inspect:"pool"`
	Since       uint64   `inspect:"since"`
	Incarnation Position `inspect:"incarnation"`
}

// Kind implements Op.
func (PoolTable) Kind() Kind { return KindPoolTable }

// ReadOnly implements Op.
func (PoolTable) ReadOnly() bool { return true }

func (o *PoolTable) code(c *coder) { c.Text(&o.Pool); c.Uint(&o.Since); c.position(&o.Incarnation) }

// PoolAssignment answers a worker what it owns and what it is to hand over.
type PoolAssignment struct {
	Member PoolMember `inspect:"member"`
}

// Kind implements Op.
func (PoolAssignment) Kind() Kind { return KindPoolAssignment }

// ReadOnly implements Op.
func (PoolAssignment) ReadOnly() bool { return true }

func (o *PoolAssignment) code(c *coder) { c.poolMember(&o.Member) }

// PoolExplain answers where a key is and why.
type PoolExplain struct {
	Pool string `inspect:"pool"`
	Key  string `inspect:"key"`
}

// Kind implements Op.
func (PoolExplain) Kind() Kind { return KindPoolExplain }

// ReadOnly implements Op.
func (PoolExplain) ReadOnly() bool { return true }

func (o *PoolExplain) code(c *coder) { c.Text(&o.Pool); c.Text(&o.Key) }

// PoolOf is the name of the pool that an op is about; ok is false for ops of other families and for
// PoolList.
func PoolOf(op Op) (pool string, ok bool) {
	switch op := op.(type) {
	case PoolCreate:
		return op.Pool, true
	case PoolAlter:
		return op.Pool, true
	case PoolDelete:
		return op.Pool, true
	case PoolJoin:
		return op.Member.Pool, true
	case PoolJoinStarting:
		return op.Member.Pool, true
	case PoolStarted:
		return op.Member.Pool, true
	case PoolLeave:
		return op.Member.Pool, true
	case PoolAcknowledge:
		return op.Member.Pool, true
	case PoolEvict:
		return op.Pool, true
	case PoolPin:
		return op.Pool, true
	case PoolIf:
		return PoolOf(op.Op)
	case PoolJoinNumbered:
		return op.Join.Member.Pool, true
	case PoolCreateWithPolicy:
		return op.Create.Pool, true
	case PoolAlterWithPolicy:
		return op.Alter.Pool, true
	case PoolReady:
		return op.Member.Pool, true
	case PoolReport:
		return op.Member.Pool, true
	case PoolCondition:
		return op.Member.Pool, true
	case PoolIfLatest:
		return op.Member().Pool, true
	case PoolPark:
		return op.Pool, true
	case PoolResume:
		return op.Pool, true
	case PoolResumeBy:
		return op.Pool, true
	case PoolInfo:
		return op.Pool, true
	case PoolTable:
		return op.Pool, true
	case PoolAssignment:
		return op.Member.Pool, true
	case PoolExplain:
		return op.Pool, true
	}
	return "", false
}

func init() {
	describe("pool_create", nowhere, keeps, native(func(o PoolCreate) int { return len(o.Pool) }),
		noEvents)
	describe("pool_alter", nowhere, keeps, native(func(o PoolAlter) int { return len(o.Pool) }),
		noEvents)
	describe("pool_delete", nowhere, keeps, native(func(o PoolDelete) int { return len(o.Pool) }),
		noEvents)
	describe("pool_join", nowhere, keeps, func(o PoolJoin, p Profile) Profile {
		return p.plusNative(o.Member.bytes() + len(o.Zone) + len(o.Address)).costing(membershipCost)
	}, noEvents)
	describe("pool_leave", nowhere, keeps, func(o PoolLeave, p Profile) Profile {
		return p.plusNative(o.Member.bytes()).costing(membershipCost)
	}, noEvents)
	describe("pool_acknowledge", nowhere, keeps, native(func(o PoolAcknowledge) int {
		return o.Member.bytes() + 15*len(o.Releases) // up to 5 bytes of partition and 10 of token
	}), noEvents)
	describe("pool_evict", nowhere, keeps, native(func(o PoolEvict) int {
		return len(o.Pool) + len(o.Worker) + len(o.Reason) + len(o.Actor)
	}), noEvents)
	describe("pool_pin", nowhere, keeps,
		native(func(o PoolPin) int { return len(o.Pool) + len(o.Worker) }), noEvents)
	describe("pool_list", nowhere, keeps, func(_ PoolList, p Profile) Profile {
		return p.in(ClassListing)
	}, noEvents)
	describe("pool_info", nowhere, keeps, func(o PoolInfo, p Profile) Profile {
		return p.plus(len(o.Pool)).in(ClassListing)
	}, noEvents)
	describe[PoolTable]("pool_table", nowhere, keeps, poolTableProfile, noEvents)
	describe("pool_assignment", nowhere, keeps, func(o PoolAssignment, p Profile) Profile {
		return p.plusNative(o.Member.bytes()).in(ClassListing)
	}, noEvents)
	describe("pool_explain", nowhere, keeps,
		native(func(o PoolExplain) int { return len(o.Pool) + len(o.Key) }), noEvents)
}

func (m PoolMember) bytes() int { return len(m.Pool) + len(m.Worker) }

func poolTableProfile(o PoolTable, p Profile) Profile {
	if o.Since == 0 {
		return p.plus(len(o.Pool)).in(ClassTable)
	}
	return p.plus(len(o.Pool)).in(ClassListing)
}
