package heldup

import (
	"maps"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/pause"
	"github.com/coordd/coordd/raftnode/internal/request"
)

// A request is stalled while it cannot reach the leader and other requests can. The sender reports
// its long outages, and the leader subtracts even its short ones. So neither an election nor a
// pause of all nodes is a stall, and the errors of a long wait in a queue do not add up to one.

// stallTolerance is tolerance for a stall. It is shorter, so that it ends well before an election.
const stallTolerance = 2 * pause.Interval

// sender says when the requests of another node reached this leader.
type sender struct {
	last    time.Duration
	resumed time.Duration // the first one after a silence of maxStall
}

// RecordContact takes how long ago this node last heard a leader. From the first contact on, either
// it or RecordLeading is called once per pause.Interval.
func (t *Tracker) RecordContact(age time.Duration) {
	now := t.pauses.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.contacts.observe(now - age)
}

// measureStall returns the stall of an attempt that starts now. t.mu is held.
func (t *Tracker) measureStall(arrival pause.Arrival, now time.Duration) request.Stall {
	arrival.At = arrival.Best()
	s := request.Stall{
		Paused: arrival.Upstream + t.runs.between(arrival.At, now, pause.Threshold),
		Away:   arrival.Upstream + t.contacts.between(arrival.At, now, t.maxStall),
	}
	if s != (request.Stall{}) {
		began := arrival.At - arrival.Upstream
		s.Age, s.Applied = now-began, t.history.appliedBy(began)
	}
	return s
}

// judgeStall reports whether an attempt that reaches this leader now has exceeded maxStall. If so,
// it returns the index of the last entry whose writes the request may harm.
func (t *Tracker) judgeStall(r *request.Request) (index uint64, stalled bool) {
	s := r.Delay.Stall
	if !r.Remote && s == (request.Stall{}) {
		return 0, false
	}
	now := t.pauses.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	sent := now
	if r.Delay.Sent.Clock == t.clockID {
		sent = min(now, t.origin+r.Delay.Sent.Time)
	}
	// The transit counts only up to the end of a silence. While other requests of the same node
	// arrive, the link is busy and not cut.
	var cut time.Duration
	if r.Remote {
		cut = max(0, t.receiveFrom(r.ID.Session, now).resumed-sent)
	}
	if max(s.Paused, s.Away)+cut <= t.maxStall {
		return 0, false
	}
	// A paused leader's clients move as soon as it is replaced, so its pause includes the election.
	arrival := sent - s.Age
	paused := s.Paused - t.runs.unobserved(arrival, now)
	away := s.Away - t.contacts.unobserved(arrival, now)
	if max(paused, away)+cut <= t.maxStall {
		return 0, false
	}
	return max(s.Applied, t.history.storedAfter(arrival+stallTolerance-pause.Interval)), true
}

// receiveFrom records a request from the node that has a session. t.mu is held.
func (t *Tracker) receiveFrom(session command.SessionID, now time.Duration) sender {
	s, known := t.senders[session]
	if !known {
		s.resumed = now
	}
	s.last = now
	t.senders[session] = s
	return s
}

// forgetSilentSenders makes the next request of such a sender end a silence. t.mu is held.
func (t *Tracker) forgetSilentSenders(now time.Duration) {
	maps.DeleteFunc(t.senders, func(_ command.SessionID, s sender) bool {
		return now-s.last >= t.maxStall
	})
}
