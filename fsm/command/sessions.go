package command

// SessionOpen opens a session. The reply is a map: session, ttl_ms, now_ms, deadline_ms.
type SessionOpen struct {
	// SHA-256 of the secret that its client keeps; zero for a node session.
	SecretHash      [32]byte `inspect:"-"`
	TTLMilliseconds int64    `inspect:"ttl_ms"`
	ClientName      string   `inspect:"client_name"`
	Metadata        []byte   `inspect:"metadata"`
	// A node's own session, which numbers the Redis commands of the node's connections.
	Node bool `inspect:"node"`
}

// Kind implements Op.
func (SessionOpen) Kind() Kind { return KindSessionOpen }

// ReadOnly implements Op.
func (SessionOpen) ReadOnly() bool { return false }

func (o *SessionOpen) code(c *coder) {
	c.Hash(&o.SecretHash)
	c.Int(&o.TTLMilliseconds)
	c.Text(&o.ClientName)
	c.Data(&o.Metadata)
	c.Bool(&o.Node)
}

// SessionKeepAlive extends a session to now + its TTL. The reply is a map: session, ttl_ms, now_ms,
// deadline_ms. A retry runs again instead of returning a stored reply.
type SessionKeepAlive struct {
	Session    SessionID `inspect:"session"`
	SecretHash [32]byte  `inspect:"-"`
}

// Kind implements Op.
func (SessionKeepAlive) Kind() Kind { return KindSessionKeepAlive }

// ReadOnly implements Op.
func (SessionKeepAlive) ReadOnly() bool { return false }

func (o *SessionKeepAlive) code(c *coder) { c.position(&o.Session); c.Hash(&o.SecretHash) }

// SessionClose ends a session and releases what it holds. The reply is OK, even if the session had
// already ended.
type SessionClose struct {
	Session    SessionID `inspect:"session"`
	SecretHash [32]byte  `inspect:"-"`
}

// Kind implements Op.
func (SessionClose) Kind() Kind { return KindSessionClose }

// ReadOnly implements Op.
func (SessionClose) ReadOnly() bool { return false }

func (o *SessionClose) code(c *coder) { c.position(&o.Session); c.Hash(&o.SecretHash) }

// The kinds for early end, in the range of sessions.
const (
	KindSessionOpenEarly Kind = 24
	KindSessionEndEarly  Kind = 25
)

// SessionOpenEarly opens a session that the leader may end before its TTL has passed, but only
// after EarlyMilliseconds without a renewal. Its reply and the replies to its renewals are those of
// SessionOpen plus early_ms.
type SessionOpenEarly struct {
	SecretHash      [32]byte `inspect:"-"`
	TTLMilliseconds int64    `inspect:"ttl_ms"`
	ClientName      string   `inspect:"client_name"`
	Metadata        []byte   `inspect:"metadata"`
	// At least MinEarlyEnd, at most the TTL.
	EarlyMilliseconds int64 `inspect:"early_ms"`
}

// Kind implements Op.
func (SessionOpenEarly) Kind() Kind { return KindSessionOpenEarly }

// ReadOnly implements Op.
func (SessionOpenEarly) ReadOnly() bool { return false }

func (o *SessionOpenEarly) code(c *coder) {
	c.Hash(&o.SecretHash)
	c.Int(&o.TTLMilliseconds)
	c.Text(&o.ClientName)
	c.Data(&o.Metadata)
	c.Int(&o.EarlyMilliseconds)
}

// SessionEndEarly ends a session that was opened with SessionOpenEarly, if its last renewal is
// still the one at Renewed and is at least EarlyMilliseconds old. Otherwise it changes nothing. The
// reply is a map: session, ended (1 or 0), why, now_ms.
type SessionEndEarly struct {
	Session SessionID `inspect:"session"`
	// The time of the last renewal that the leader had seen.
	Renewed Instant `inspect:"renewed_ms"`
}

// Kind implements Op.
func (SessionEndEarly) Kind() Kind { return KindSessionEndEarly }

// ReadOnly implements Op.
func (SessionEndEarly) ReadOnly() bool { return false }

func (o *SessionEndEarly) code(c *coder) {
	c.position(&o.Session)
	c.instant(&o.Renewed)
}

// SessionRenew extends a session to now + its TTL and acknowledges losses. The reply is a map:
// session, ttl_ms, now_ms, deadline_ms, losses, losses_total. A retry runs again instead of
// returning a stored reply.
type SessionRenew struct {
	By Credentials `inspect:"session"`
	// Losses that the client has acted on.
	Acknowledged []WaiterID `inspect:"acknowledged"`
}

// Kind implements Op.
func (SessionRenew) Kind() Kind { return KindSessionRenew }

// ReadOnly implements Op.
func (SessionRenew) ReadOnly() bool { return false }

func (o *SessionRenew) code(c *coder) {
	c.credentials(&o.By)
	list(c, &o.Acknowledged, func(c *coder, id *WaiterID) { c.position(id) })
}

// SessionKill ends a session at its current deadline and prevents renewals until then. With Now it
// ends the session immediately.
type SessionKill struct {
	Session SessionID `inspect:"session"`
	// Human-readable; must not be empty.
	Reason string `inspect:"reason"`
	Actor  string `inspect:"actor"` // the operator
	Now    bool   `inspect:"now"`
}

// Kind implements Op.
func (SessionKill) Kind() Kind { return KindSessionKill }

// ReadOnly implements Op.
func (SessionKill) ReadOnly() bool { return false }

func (o *SessionKill) code(c *coder) {
	c.position(&o.Session)
	c.Text(&o.Reason)
	c.Text(&o.Actor)
	c.Bool(&o.Now)
}

// SessionList lists sessions in the order of their ids, starting after Cursor. The reply is a map:
// cursor, position, now_ms, sessions.
type SessionList struct {
	Cursor SessionID `inspect:"cursor"`
	Count  int64     `inspect:"count"`
	// Glob over client names; empty for all.
	Match string `inspect:"match"`
	Nodes bool   `inspect:"nodes"` // include node sessions
}

// Kind implements Op.
func (SessionList) Kind() Kind { return KindSessionList }

// ReadOnly implements Op.
func (SessionList) ReadOnly() bool { return true }

func (o *SessionList) code(c *coder) {
	c.position(&o.Cursor)
	c.Int(&o.Count)
	c.Text(&o.Match)
	c.Bool(&o.Nodes)
}

// SessionInfo returns a session with its holds and waits.
type SessionInfo struct {
	Session SessionID `inspect:"session"`
}

// Kind implements Op.
func (SessionInfo) Kind() Kind { return KindSessionInfo }

// ReadOnly implements Op.
func (SessionInfo) ReadOnly() bool { return true }

func (o *SessionInfo) code(c *coder) { c.position(&o.Session) }

func init() {
	describe("session_open", nowhere, keeps, func(o SessionOpen, p Profile) Profile {
		p.OpensSession = true
		return p.plusNative(len(o.ClientName) + len(o.Metadata))
	}, noEvents)
	describe("session_keepalive", nowhere, keeps, func(_ SessionKeepAlive, p Profile) Profile {
		return p.plusNative(0).in(ClassKeepalive)
	}, noEvents)
	describe("session_close", nowhere, endsHolds, func(o SessionClose, p Profile) Profile {
		return p.plusNative(0).ending(o.Session)
	}, noEvents)
	describe("session_open_early", nowhere, keeps, func(o SessionOpenEarly, p Profile) Profile {
		p.OpensSession = true
		return p.plusNative(len(o.ClientName) + len(o.Metadata))
	}, noEvents)
	describe("session_end_early", nowhere, endsHolds, func(o SessionEndEarly, p Profile) Profile {
		return p.ending(o.Session)
	}, noEvents)
	describe("session_renew", nowhere, keeps, func(o SessionRenew, p Profile) Profile {
		return p.plusNative(16 * len(o.Acknowledged)).in(ClassKeepalive)
	}, noEvents)
	describe("session_kill", nowhere, endsHolds, func(o SessionKill, p Profile) Profile {
		return p.plus(len(o.Reason) + len(o.Actor)).ending(o.Session)
	}, noEvents)
	describe("session_list", nowhere, keeps, func(o SessionList, p Profile) Profile {
		return p.plus(len(o.Match)).scanIf(o.Count > 1 || o.Match != "" || !o.Nodes)
	}, noEvents)
	describe("session_info", nowhere, keeps, func(_ SessionInfo, p Profile) Profile {
		return p.in(ClassScan)
	}, noEvents)
}
