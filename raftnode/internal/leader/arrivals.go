package leader

import (
	"sync/atomic"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/hashicorp/raft"
)

// Arrivals estimates when the leader stamped the last entry that this process has stored. The
// estimate is never too early, because an entry arrives after its stamp. The time at which an entry
// is applied would be too late: the last entries before an outage are committed only after it.
//
// The zero value is ready to use. It is safe for concurrent use.
type Arrivals struct{ last atomic.Pointer[arrival] }

type arrival struct {
	index     uint64
	stamp     command.Stamp // OutagesMs is the highest total so far
	monotonic time.Duration // of the stamp, at the latest
}

// Unstopped returns what replicated time would be at a monotonic reading if it had kept running
// since the last entry. It returns 0 if no entry has arrived.
func (a *Arrivals) Unstopped(monotonic time.Duration) command.Instant {
	last := a.last.Load()
	if last == nil {
		return 0
	}
	return last.stamp.Now.Add((monotonic - last.monotonic).Milliseconds())
}

// includes reports whether the last arrival was the last entry of the state, or followed it in the
// same term.
func (a *Arrivals) includes(state fsm.Timeline) bool {
	last := a.last.Load()
	return last != nil && last.stamp.Term == state.Term && last.stamp.Now >= state.Now
}

// follow corrects an arrival by that of the previous entry. An entry can arrive very late, as when
// this process was paused, but elapsed time tells how long after its predecessor it was stamped.
// The allowance of an eighth keeps a difference between the clocks' rates from adding up.
func (next *arrival) follow(previous *arrival) {
	unrecorded := next.stamp.SetsOffset && next.stamp.OutagesMs == 0 // before machine version 16
	if previous.index+1 != next.index || previous.stamp.Term != next.stamp.Term || unrecorded {
		return
	}
	next.stamp.OutagesMs = max(next.stamp.OutagesMs, previous.stamp.OutagesMs)
	elapsed := time.Millisecond * time.Duration(
		int64(next.stamp.Now-previous.stamp.Now)+next.stamp.OutagesMs-previous.stamp.OutagesMs)
	next.monotonic = min(next.monotonic, previous.monotonic+elapsed+elapsed/8)
}

// Log returns a store that records its entries in a. currentTerm returns Raft's term.
func (a *Arrivals) Log(
	store raft.LogStore, machine *fsm.Machine, clock Clock, currentTerm func() uint64,
) raft.LogStore {
	return &arrivalLog{store, a, machine, clock, currentTerm}
}

type arrivalLog struct {
	raft.LogStore
	arrivals    *Arrivals
	machine     *fsm.Machine
	clock       Clock
	currentTerm func() uint64
}

// IsMonotonic implements raft.MonotonicLogStore by asking the wrapped store.
func (l *arrivalLog) IsMonotonic() bool {
	monotonic, ok := l.LogStore.(raft.MonotonicLogStore)
	return ok && monotonic.IsMonotonic()
}

// StoreLogs implements raft.LogStore. It ignores entries of earlier terms, which a new leader may
// send long after they were stamped.
func (l *arrivalLog) StoreLogs(logs []*raft.Log) error {
	term, now := l.currentTerm(), l.clock.Monotonic()
	for _, log := range logs {
		if log.Type != raft.LogCommand || log.Term != term {
			continue
		}
		if stamp, err := command.ReadStamp(log.Data); err == nil && stamp.Term == term {
			l.record(&arrival{log.Index, stamp, now})
		}
	}
	return l.LogStore.StoreLogs(logs)
}

func (l *arrivalLog) record(next *arrival) {
	if last := l.arrivals.last.Load(); last != nil {
		previous := *last
		if previous.stamp.OutagesMs == 0 && next.stamp.OutagesMs != 0 {
			// This process has not seen the entry with the previous total.
			previous.stamp.OutagesMs = l.machine.Timeline().OutagesMs
		}
		next.follow(&previous)
	}
	l.arrivals.last.Store(next)
}
