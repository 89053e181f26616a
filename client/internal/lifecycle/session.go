package lifecycle

import "time"

// Status says whether a session has ended, and why. It changes only once.
type Status int

// The statuses. In the last four, the session is lost.
const (
	Live     Status = iota
	Closed          // this process has ended the session or its client
	TimedOut        // its deadline has passed, but the cluster may still have it
	Killed          // an operator has ended it, and the cluster reserves its locks for its TTL
	Adopted         // another process continues it
	Gone            // the cluster does not have it
)

// IsLost reports whether the session ended although this process did not end it.
func (s Status) IsLost() bool { return s != Live && s != Closed }

// Session is the state of a session and its holds. T is the caller's value for a hold. A new
// Session has no time left until the first call of Renew.
type Session[T any] struct {
	timing Timing
	drift  Drift
	status Status

	lastRenewal    time.Duration // when the latest answered keepalive was sent
	ttlDeadline    time.Duration // until then, the TTL has certainly not passed in the cluster
	earlyDeadline  time.Duration // the same for Timing.EarlyEnd
	gossipDeadline time.Duration // until then, gossip rules out an early end
	bestReading    Reading       // gives the latest deadlines for MaxHold

	holds          map[string]*Hold[T] // by ID
	maxHolds       maxHoldHeap[T]
	unacknowledged map[string]struct{} // the IDs of lost holds under which no work runs
	unknownLosses  map[string]error    // by ID; their grants may still arrive
	unknownOrder   []string            // the keys of unknownLosses, oldest first

	delayedHandles    int  // handles with a LockDelay that were not released while it was Live
	credentialsShared bool // another process may have the secret
}

// NewSession returns a Live session without holds.
func NewSession[T any](drift Drift) *Session[T] {
	return &Session[T]{
		drift: drift, holds: map[string]*Hold[T]{},
		unacknowledged: map[string]struct{}{}, unknownLosses: map[string]error{},
	}
}

// SetTiming records the times that the cluster has granted. It must precede Renew.
func (s *Session[T]) SetTiming(timing Timing) { s.timing = timing }

// Status returns the status. A passed deadline changes it only through CheckDeadline.
func (s *Session[T]) Status() Status { return s.status }

// End ends the session with a status, unless it has ended before.
func (s *Session[T]) End(status Status) {
	if s.status == Live {
		s.status = status
	}
}

// CheckDeadline ends the session if its deadline has passed, and returns the status.
func (s *Session[T]) CheckDeadline(now time.Duration) Status {
	if now >= s.deadline() {
		s.End(TimedOut)
	}
	return s.status
}

// Renew applies the reply to an open or a keepalive, which says that the session lasts until endMs.
// It returns false and has no effect if the deadline has passed, because a loss is final.
func (s *Session[T]) Renew(known Reading, endMs int64, now time.Duration) bool {
	if s.ttlDeadline != 0 && now >= s.deadline() {
		return false
	}
	earlyEndMs := known.CommittedMs + s.timing.EarlyEnd.Milliseconds()
	s.ttlDeadline = max(s.ttlDeadline, s.drift.Deadline(known, endMs))
	s.earlyDeadline = max(s.earlyDeadline, s.drift.Deadline(known, earlyEndMs))
	s.lastRenewal = max(s.lastRenewal, known.Sent)
	s.AddReading(known)
	return true
}

// deadline returns the time from which the session counts as lost.
func (s *Session[T]) deadline() time.Duration {
	if s.timing.EarlyEnd == 0 {
		return s.ttlDeadline
	}
	return min(s.ttlDeadline, max(s.earlyDeadline, s.gossipDeadline))
}

// Remaining returns how long the session is certainly held without a renewal, or 0 if it has ended.
func (s *Session[T]) Remaining(now time.Duration) time.Duration {
	if s.status != Live {
		return 0
	}
	return max(0, s.deadline()-now)
}

// RemainingTTL returns how long the TTL has certainly not passed in the cluster, in any status.
func (s *Session[T]) RemainingTTL(now time.Duration) time.Duration {
	return max(0, s.ttlDeadline-now)
}

// LastRenewal returns when the latest answered keepalive was sent.
func (s *Session[T]) LastRenewal() time.Duration { return s.lastRenewal }

// JeopardyTime returns when the first attempt of the next keepalive has timed out.
func (s *Session[T]) JeopardyTime() time.Duration {
	return s.lastRenewal + s.timing.KeepaliveInterval() + s.timing.KeepaliveTimeout()
}

// NextDeadline returns when time alone will next change a Live session or one of its holds.
func (s *Session[T]) NextDeadline(now time.Duration) time.Duration {
	next := s.deadline()
	if len(s.maxHolds) > 0 {
		next = min(next, s.maxHoldDeadline(s.maxHolds[0]))
	}
	if jeopardy := s.JeopardyTime(); jeopardy > now {
		next = min(next, jeopardy)
	}
	return next
}
