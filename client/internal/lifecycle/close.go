package lifecycle

import "time"

// CloseEvent is an event after which this process does not use a session any more.
type CloseEvent int

// The events of Close.
const (
	CloseCalled      CloseEvent = iota // the program has called Session.Close
	WorkStopped                        // a Locker or Election.Run has seen all its work return
	WorkerEnded                        // a pool's worker has no running work and will not rejoin
	WorkerFailed                       // a pool's worker is stuck or has panicked
	ReleasedAfterEnd                   // a release has finished after the session's end
)

// Close ends a Live session, and reports whether to send SESSION.CLOSE. Otherwise the session
// expires in the cluster. A close frees the locks up to a TTL sooner, even after an outage, because
// sessions do not age during one.
func (s *Session[T]) Close(event CloseEvent, now time.Duration) (send bool) {
	s.CheckDeadline(now)
	s.End(Closed)
	if s.mustExpire() {
		return false
	}
	switch event {
	case CloseCalled: // after a loss, the client cannot know whether the work has stopped
		return !s.status.IsLost()
	case WorkStopped:
		return true
	case WorkerEnded: // a worker that timed out has already waited a TTL for the cluster
		return s.status != TimedOut
	case ReleasedAfterEnd: // the locks of a killed session stay reserved until its close or its TTL
		return s.status == Killed && len(s.holds) == 0 && s.RemainingTTL(now) > 0
	default: // WorkerFailed: its partitions must not move sooner than after a crash
		return false
	}
}

// mustExpire reports whether a close would free another process's locks, or cancel a LockDelay.
func (s *Session[T]) mustExpire() bool {
	return s.status == Adopted || (s.status.IsLost() && s.delayedHandles > 0)
}

// ShareCredentials records that another process may have the session's secret.
func (s *Session[T]) ShareCredentials() { s.credentialsShared = true }

// CredentialsShared reports whether the client must check for an adoption after each keepalive.
func (s *Session[T]) CredentialsShared() bool { return s.credentialsShared }

// MayBeAdopted reports whether the client must check for an adoption before it sends a close. A
// process that was paused or cut off does not learn of one.
func (s *Session[T]) MayBeAdopted() bool { return s.status == TimedOut && s.credentialsShared }
