package command

import (
	"fmt"

	"github.com/coordd/coordd/fsm/internal/versions"
)

const (
	kindLockFingerprint Kind = 56
	kindForceUnlockIf   Kind = 57
)

// Fingerprint identifies the holders of a name. It changes when a holder comes or goes, but not
// with a renewal or with the queue. It detects mistakes, and is not a secret.
type Fingerprint struct {
	// Newest is the highest ID among the native holds and reservations, or zero. A forced unlock
	// that takes several entries stops there, and so spares the readers that join meanwhile.
	Newest WaiterID `inspect:"newest"`
	Hash   uint64   `inspect:"hash"`
}

// String returns the form that clients see, which they must not interpret.
func (f Fingerprint) String() string { return fmt.Sprintf("%016x.%s", f.Hash, f.Newest) }

// LockFingerprint reads the Fingerprint of a name in database 0. The reply is its text.
type LockFingerprint struct {
	Name string `inspect:"lock"`
}

// Kind implements Op.
func (LockFingerprint) Kind() Kind { return kindLockFingerprint }

// ReadOnly implements Op.
func (LockFingerprint) ReadOnly() bool { return true }

func (o *LockFingerprint) code(c *coder) { c.Text(&o.Name) }

// ForceUnlockIf runs Unlock if the name still has this fingerprint. Otherwise the reply is
// CONFLICT, or NOTHELD if the name is free.
type ForceUnlockIf struct {
	Unlock      ForceUnlock `inspect:"unlock"`
	Fingerprint Fingerprint `inspect:"fingerprint"`
}

// Kind implements Op.
func (ForceUnlockIf) Kind() Kind { return kindForceUnlockIf }

// ReadOnly implements Op.
func (ForceUnlockIf) ReadOnly() bool { return false }

func (o *ForceUnlockIf) code(c *coder) {
	o.Unlock.code(c)
	c.position(&o.Fingerprint.Newest)
	c.Uint(&o.Fingerprint.Hash)
}

func init() {
	introduce(versions.Retries, "lock_fingerprint",
		lock(func(o LockFingerprint) string { return o.Name }), keeps, point, noEvents)
	introduce(versions.Retries, "force_unlock_if",
		lock(func(o ForceUnlockIf) string { return o.Unlock.Name }), takes,
		payload(func(o ForceUnlockIf) int { return len(o.Unlock.Reason) + len(o.Unlock.Actor) }),
		noEvents)
}
