package store

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

// DefaultWriteLimit is how long one StoreLogs of a leader may take before the node counts as stuck.
const DefaultWriteLimit = 2 * time.Second

// FollowerWriteLimit is how long one StoreLogs may take on a node that does not lead. A follower that waits for its disk holds up nobody as long as the others are a majority, and when
// all disks of a cluster stall together, as virtual ones do, its end would cost that majority.
const FollowerWriteLimit = 10 * time.Second

// watchStep is the longest single wait for a slow write.
const watchStep = 250 * time.Millisecond

// watchdog notices writes that take long. After the patience it says that the disk stalls, so that
// a leader can let another lead; after the limit, or when a write fails, it calls its alarm, once.
type watchdog struct {
	limit atomic.Int64
	leads atomic.Pointer[func() bool]
	once  sync.Once
	alarm func(error)

	endedWithin func(<-chan struct{}, time.Duration) bool // tests replace it to simulate a pause

	patience atomic.Int64
	advanced atomic.Pointer[time.Time] // when the current write began or last made progress
	stalls   atomic.Pointer[func()]    // told when a stall begins, and when it ends
	wrote    atomic.Pointer[func(time.Duration)]
}

func newWatchdog(alarm func(error)) *watchdog {
	w := &watchdog{alarm: alarm, endedWithin: endedWithin}
	w.limit.Store(int64(DefaultWriteLimit))
	return w
}

// setLimit sets the limit; what is not positive brings the default back.
func (w *watchdog) setLimit(limit time.Duration) {
	if limit <= 0 {
		limit = DefaultWriteLimit
	}
	w.limit.Store(int64(limit))
}

// fatal raises the alarm, on a goroutine of its own so that neither Raft nor a timer waits for it.
func (w *watchdog) fatal(err error) {
	w.once.Do(func() { go w.alarm(err) })
}

// setLeads says how to learn whether this node leads. Until then it counts as a leader.
func (w *watchdog) setLeads(leads func() bool) { w.leads.Store(&leads) }

// follows reports whether this node is known not to lead.
func (w *watchdog) follows() bool {
	leads := w.leads.Load()
	return leads != nil && !(*leads)()
}

// onStall says from when on a write counts as stalled, and whom to tell.
func (w *watchdog) onStall(patience time.Duration, changed func()) {
	w.stalls.Store(&changed)
	w.patience.Store(int64(patience))
}

// stalled reports whether the current write has made no progress for too long.
func (w *watchdog) stalled() bool { return w.patience.Load() > 0 && w.untilStall() <= 0 }

// untilStall returns the time that the current write has left for its next step.
func (w *watchdog) untilStall() time.Duration {
	left := time.Duration(w.patience.Load())
	if advanced := w.advanced.Load(); advanced != nil {
		left -= time.Since(*advanced)
	}
	return left
}

// progress records that a step of the current write has completed. A write that has stalled stays
// stalled, because its leader has already yielded.
func (w *watchdog) progress() {
	if advanced, now := w.advanced.Load(), time.Now(); advanced != nil && !w.stalled() {
		w.advanced.CompareAndSwap(advanced, &now)
	}
}

// guard runs one write under the limit.
func (w *watchdog) guard(what string, write func() error) error {
	limit := time.Duration(w.limit.Load())
	first := limit
	if patience := time.Duration(w.patience.Load()); patience > 0 {
		first = min(patience, limit)
	}
	began, ended := time.Now(), make(chan struct{})
	w.advanced.Store(&began)
	timer := time.AfterFunc(first, func() { w.endure(what, first, limit, ended) })
	err := write()
	w.advanced.Store(nil)
	if wrote := w.wrote.Load(); wrote != nil {
		(*wrote)(time.Since(began))
	}
	timer.Stop()
	close(ended)
	return err
}

// endure follows a slow write until it ends or exceeds its limit. It adds up short waits instead of
// reading the clock, so that a pause of the process does not count as a hanging disk.
func (w *watchdog) endure(what string, waited, limit time.Duration, ended <-chan struct{}) {
	endsBy := func(total time.Duration) bool {
		for waited < total {
			step := min(total-waited, watchStep)
			if w.endedWithin(ended, step) {
				return true
			}
			waited += step
		}
		return false
	}
	for !w.stalled() && waited < limit {
		if endsBy(min(waited+w.untilStall(), limit)) {
			return
		}
	}
	if changed := w.stalls.Load(); changed != nil {
		(*changed)()
		defer (*changed)()
	}
	if endsBy(limit) {
		return
	}
	if w.follows() && limit < FollowerWriteLimit {
		if limit = FollowerWriteLimit; endsBy(limit) {
			return
		}
	}
	w.fatal(hanging(what, limit))
}

// endedWithin waits for the end of a write.
func endedWithin(ended <-chan struct{}, most time.Duration) bool {
	timer := time.NewTimer(most)
	defer timer.Stop()
	select {
	case <-ended:
		return true
	case <-timer.C:
		return false
	}
}

func hanging(what string, limit time.Duration) error {
	return fmt.Errorf(
		"%s has been hanging for %v; this node must stop, because Raft cannot work without its disk",
		what, limit)
}
