package heldup

import (
	"time"

	"github.com/coordd/coordd/internal/pause"
	"github.com/coordd/coordd/raftnode/internal/request"
)

// A leader that is cut off takes requests until it steps down, and their clients can move as soon
// as it is replaced. So the election does not excuse the wait of such a request, as it does at a
// follower. The successor cannot date the request either: the former leader may not have read its
// clock yet, and retransmissions can make the transit long.

// unknownTransit is added to the age of such a request. The successor's record of its log then
// gives an earlier position than request.Stall.Applied, which therefore decides.
const unknownTransit = time.Minute

// RecordLeading is RecordContact for a node that serves as the leader.
func (t *Tracker) RecordLeading() {
	now := t.pauses.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.contacts.observe(now)
	t.ledAt = now
}

// RecordTermEnd is called once this node has noticed that it no longer serves as the leader. A
// later request may follow a grant of the successor, so this node's log cannot date it.
func (t *Tracker) RecordTermEnd() {
	now := t.pauses.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.ledAt = min(now, t.ledAt+pause.Interval)
}

// isStalledAtFormerLeader reports whether a request that goes to another node arrived while this
// one led, and has waited for longer than maxStall. t.mu is held.
func (t *Tracker) isStalledAtFormerLeader(arrival pause.Arrival, now time.Duration) bool {
	if arrival.At > t.ledAt || now-arrival.At <= t.maxStall {
		return false
	}
	// After a pause, a leader may serve for a moment although it was replaced long ago. Its requests
	// may then follow writes of its successor, and measureStall dates them.
	return t.runs.between(t.ledAt-t.maxStall, now, pause.Threshold) == 0
}

// stallOfFormerLeader is measureStall for such a request. t.mu is held.
func (t *Tracker) stallOfFormerLeader(arrival pause.Arrival, now time.Duration) request.Stall {
	began := arrival.At - arrival.Upstream
	age := now - began + unknownTransit
	return request.Stall{
		Age: age, Paused: age, Away: age, Applied: t.history.appliedBy(began + stallTolerance),
	}
}
