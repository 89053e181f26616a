package command

import "github.com/coordd/coordd/fsm/internal/versions"

const (
	kindUnlessStale      Kind = 26
	kindHoldAcquireOwned Kind = 47
	kindHoldAbandon      Kind = 48
)

// UnlessStale runs a HoldCancel or a SessionClose, unless the session's low-water mark has reached
// Number. The reply is then STALE. Unlike Numbered, it stores no reply in that session, so it needs
// no room there.
type UnlessStale struct {
	By     Credentials `inspect:"session"`
	Number uint64      `inspect:"number"`
	Op     Op          `inspect:"command"`
}

// Kind implements Op.
func (UnlessStale) Kind() Kind { return kindUnlessStale }

// ReadOnly implements Op.
func (UnlessStale) ReadOnly() bool { return false }

func (o *UnlessStale) code(c *coder) {
	c.credentials(&o.By)
	c.Uint(&o.Number)
	c.inner(&o.Op, func(kind Kind) bool { return kind == KindHoldCancel || kind == KindSessionClose })
}

// HoldAcquireOwned is a HoldAcquire without a session whose owner identifies the request. If that
// owner has an acquire with the same names, mode and permits, the reply is its grant, or its queue
// position with the additional field "joined". If the owner holds the first name in another way,
// the reply is CONFLICT. See [JoinRetryKey] for acquires that share an owner.
type HoldAcquireOwned HoldAcquire

// Kind implements Op.
func (HoldAcquireOwned) Kind() Kind { return kindHoldAcquireOwned }

// ReadOnly implements Op.
func (HoldAcquireOwned) ReadOnly() bool { return false }

func (o *HoldAcquireOwned) code(c *coder) { (*HoldAcquire)(o).code(c) }

// HoldAbandon ends a wait that a node no longer serves. It never ends a hold, because a retry at
// another node may have received the grant. The reply is OK if the op ended the wait, the grant if
// the acquire holds the lock, and nil otherwise.
type HoldAbandon struct {
	Name   string   `inspect:"lock"`
	Waiter WaiterID `inspect:"waiter"`
}

// Kind implements Op.
func (HoldAbandon) Kind() Kind { return kindHoldAbandon }

// ReadOnly implements Op.
func (HoldAbandon) ReadOnly() bool { return false }

func (o *HoldAbandon) code(c *coder) { c.Text(&o.Name); c.position(&o.Waiter) }

func init() {
	introduce(versions.Retries, "unless_stale",
		func(o UnlessStale) nameList { return namesOf(o.Op) }, dependsOnParts,
		func(o UnlessStale, p Profile) Profile { return p.wrapping(o.Op) }, noEvents)
	introduce(versions.Retries, "hold_acquire_owned",
		several(func(o HoldAcquireOwned) []Name { return lockNames(o.Names) }), takes,
		func(o HoldAcquireOwned, p Profile) Profile { return acquireProfile(HoldAcquire(o), p) },
		noEvents)
	introduce(versions.Retries, "hold_abandon",
		lock(func(o HoldAbandon) string { return o.Name }), takes, point, noEvents)
}
