package command

// The machine's own housekeeping, proposed by the leader.

// Tick advances replicated time. It carries the leader's state hash at an applied index, so that a
// machine can detect divergence.
type Tick struct {
	HashIndex uint64 `inspect:"hash_index"` // 0 when no hash is carried
	Hash      uint64 `inspect:"hash"`
}

// Kind implements Op.
func (Tick) Kind() Kind { return KindTick }

// ReadOnly implements Op.
func (Tick) ReadOnly() bool { return false }

// Each code method lists the fields of one op in their order in the log. The order and encoding of
// a released op never change: a new field requires a new kind.

func (o *Tick) code(c *coder) { c.Uint(&o.HashIndex); c.Uint(&o.Hash) }

// Expire removes up to ExpireSlice items whose deadlines in the state have passed at the entry's
// instant.
type Expire struct{}

// Kind implements Op.
func (Expire) Kind() Kind { return KindExpire }

// ReadOnly implements Op.
func (Expire) ReadOnly() bool { return false }

func (o *Expire) code(*coder) {}

// ClockOffset sets the offset between replicated time and Unix time. It does not move any deadline.
type ClockOffset struct {
	Milliseconds int64 `inspect:"offset_ms"`
}

// Kind implements Op.
func (ClockOffset) Kind() Kind { return KindClockOffset }

// ReadOnly implements Op.
func (ClockOffset) ReadOnly() bool { return false }

func (o *ClockOffset) code(c *coder) { c.Int(&o.Milliseconds) }

// Identity sets the cluster's id and name. It is the first command of a cluster. A later one with a
// different id changes nothing and returns an error.
type Identity struct {
	ClusterID   string `inspect:"cluster_id"`
	ClusterName string `inspect:"cluster_name"`
}

// Kind implements Op.
func (Identity) Kind() Kind { return KindIdentity }

// ReadOnly implements Op.
func (Identity) ReadOnly() bool { return false }

func (o *Identity) code(c *coder) { c.Text(&o.ClusterID); c.Text(&o.ClusterName) }

// Setting sets a replicated setting. An empty value removes it.
type Setting struct {
	Key   string `inspect:"setting"`
	Value string `inspect:"value"`
}

// Kind implements Op.
func (Setting) Kind() Kind { return KindSetting }

// ReadOnly implements Op.
func (Setting) ReadOnly() bool { return false }

func (o *Setting) code(c *coder) { c.Text(&o.Key); c.Text(&o.Value) }

// KindRaiseVersion raises the machine version.
const KindRaiseVersion Kind = 6

// RaiseVersion sets the machine version for the commands that follow; package versions lists the
// versions. The leader proposes it once every member supports the version. The version never
// decreases, so an older one has no effect. A build that does not know the version stops. The reply
// is OK.
type RaiseVersion struct {
	Version uint32 `inspect:"version"`
}

// Kind implements Op.
func (RaiseVersion) Kind() Kind { return KindRaiseVersion }

// ReadOnly implements Op.
func (RaiseVersion) ReadOnly() bool { return false }

func (o *RaiseVersion) code(c *coder) { c.Uint32(&o.Version) }

func init() {
	describe[Tick]("tick", nowhere, keeps, point, noEvents)
	describe[Expire]("expire", nowhere, keeps, point, noEvents)
	describe[ClockOffset]("clock_offset", nowhere, keeps, point, noEvents)
	describe("identity", nowhere, keeps,
		payload(func(o Identity) int { return len(o.ClusterID) + len(o.ClusterName) }), noEvents)
	describe("setting", nowhere, keeps,
		payload(func(o Setting) int { return len(o.Key) + len(o.Value) }), noEvents)
	describe[RaiseVersion]("raise_version", nowhere, keeps, point, noEvents)
}
