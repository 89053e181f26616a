package command

// The machine's own housekeeping, proposed by the leader.

// Tick carries replicated time, and the leader's hash of the state at an index it has applied, so
// that a machine that differs can notice.
type Tick struct {
	HashIndex uint64 `told:"hash_index"` // 0 when no hash is carried
	Hash      uint64 `told:"hash"`
}

// Kind implements Op.
func (Tick) Kind() Kind { return KindTick }

// ReadOnly implements Op.
func (Tick) ReadOnly() bool { return false }

// Each code method lists the fields of one op in the order in which they lie in the log. The order
// and coding of a released op never change: a new field is a new kind.

func (o *Tick) code(c *coder) { c.Uint(&o.HashIndex); c.Uint(&o.Hash) }

// Expire ends what is due at the entry's instant, at most ExpireSlice ends; the machine judges by
// the deadlines in its state.
type Expire struct{}

// Kind implements Op.
func (Expire) Kind() Kind { return KindExpire }

// ReadOnly implements Op.
func (Expire) ReadOnly() bool { return false }

func (o *Expire) code(*coder) {}

// ClockOffset moves the distance between replicated time and Unix time. No deadline moves with it.
type ClockOffset struct {
	Milliseconds int64 `told:"offset_ms"`
}

// Kind implements Op.
func (ClockOffset) Kind() Kind { return KindClockOffset }

// ReadOnly implements Op.
func (ClockOffset) ReadOnly() bool { return false }

func (o *ClockOffset) code(c *coder) { c.Int(&o.Milliseconds) }

// Identity gives the cluster its id and name. It is the first command of a cluster; later ones with
// another id change nothing and answer an error.
type Identity struct {
	ClusterID   string `told:"cluster_id"`
	ClusterName string `told:"cluster_name"`
}

// Kind implements Op.
func (Identity) Kind() Kind { return KindIdentity }

// ReadOnly implements Op.
func (Identity) ReadOnly() bool { return false }

func (o *Identity) code(c *coder) { c.Text(&o.ClusterID); c.Text(&o.ClusterName) }

// Setting sets a replicated setting. An empty value removes it.
type Setting struct {
	Key   string `told:"setting"`
	Value string `told:"value"`
}

// Kind implements Op.
func (Setting) Kind() Kind { return KindSetting }

// ReadOnly implements Op.
func (Setting) ReadOnly() bool { return false }

func (o *Setting) code(c *coder) { c.Text(&o.Key); c.Text(&o.Value) }

// KindRaiseVersion raises the machine version.
const KindRaiseVersion Kind = 6

// RaiseVersion makes the machine mean by the later commands of the log what this version means;
// fsm/DESIGN.md lists the versions. A leader proposes it once every member knows the version. A
// version that the state has already changes nothing: it never falls. A build that does not know it
// stops. The reply is OK.
type RaiseVersion struct {
	Version uint32 `told:"version"`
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
