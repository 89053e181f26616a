package fsm

import (
	"fmt"

	"github.com/coordd/coordd/fsm/command"
)

// hashHistory keeps the hash chain at the last entries, so that a leader's tick about an earlier index can be checked. It is not state: a machine
// that has just been restored knows only what it ran since.
type hashHistory struct {
	ring [4096]struct{ index, hash uint64 }
}

func (h *hashHistory) add(index, hash uint64) {
	slot := &h.ring[index%uint64(len(h.ring))]
	slot.index, slot.hash = index, hash
}

// check compares the leader's hash with this machine's own at the same index, when it still knows it.
func (h *hashHistory) check(tick command.Tick, now uint64) error {
	if tick.HashIndex == 0 || tick.HashIndex >= now {
		return nil
	}
	slot := h.ring[tick.HashIndex%uint64(len(h.ring))]
	if slot.index != tick.HashIndex || slot.hash == tick.Hash {
		return nil
	}
	return &HashError{Index: tick.HashIndex, Local: slot.hash, Leader: tick.Hash}
}

// HashError is the Applied.Fatal of an entry in which the leader reports another state hash than
// this machine had.
type HashError struct {
	Index         uint64 // of the entry after which the hashes differ
	Local, Leader uint64
}

// Error implements error.
func (e *HashError) Error() string {
	return fmt.Sprintf("this node's state differs from its leader's at log index %d (hash %016x "+
		"here, %016x there): it must not serve; keep its data directory. If a majority still serves, "+
		"replace this node; otherwise stop all nodes and run coordd recover DIR --data-dir NEW "+
		"--grant-after DURATION --ignore-hashes, which keeps all entries "+
		"(see \"State hashes differ\" in docs/operations/troubleshoot.md)",
		e.Index, e.Local, e.Leader)
}

// IgnoreHashes makes Apply continue where it would fail with a HashError. It is for offline
// recovery; such a machine must not serve as a replica.
func (h *Machine) IgnoreHashes() {
	m := machineOf(h)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.ignoresHashes = true
}
