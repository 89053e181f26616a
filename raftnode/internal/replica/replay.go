package replica

import (
	"sync"
	"time"
)

// ReplayTime is the time spent on the entries after the newest snapshot, which a restart would
// spend again. The zero value is ready, and it is safe for concurrent use.
type ReplayTime struct {
	mu      sync.Mutex
	total   time.Duration
	covered time.Duration // the part of total that is in a stored snapshot
}

// Add counts the time that an entry took.
func (r *ReplayTime) Add(took time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.total += took
}

// Load returns the time that no stored snapshot covers.
func (r *ReplayTime) Load() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.total - r.covered
}

// beginSnapshot returns a function to call once the current state is stored.
func (r *ReplayTime) beginSnapshot() (stored func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	total := r.total
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.covered = max(r.covered, total) // the leader may have sent a newer snapshot meanwhile
	}
}

// reset records that a snapshot has replaced the state.
func (r *ReplayTime) reset() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.covered = r.total
}
