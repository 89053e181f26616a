package lifecycle

import (
	"container/heap"
	"time"
)

// HasLockDelay reports whether the release of the handle must begin with WaiveLockDelay.
func (h Handle) HasLockDelay() bool { return h.delayed }

// WaiveLockDelay records that the program has released a handle with a LockDelay. The delay still
// applies if the session was lost first.
func (s *Session[T]) WaiveLockDelay(now time.Duration) {
	if s.CheckDeadline(now) == Live {
		s.delayedHandles--
	}
}

// ReleaseAction says what the client does to release a handle.
type ReleaseAction int

// The results of Release.
const (
	SendNothing         ReleaseAction = iota
	SendRelease                       // until it is answered or the session ends
	SendAcknowledgement               // in a keepalive
	ConsiderLateRelease               // see PlanLateRelease
)

// Release removes a handle whose work has stopped. FinishRelease must follow the action.
func (s *Session[T]) Release(h *Hold[T]) ReleaseAction {
	h.handles--
	switch {
	case s.status == Live && h.loss == nil:
		return SendRelease
	case h.InUse(): // work may still run under another handle
		return SendNothing
	case s.status == Live:
		s.unacknowledged[h.ID] = struct{}{}
		return SendAcknowledgement
	case s.status.IsLost() && s.status != Adopted && h.loss == nil:
		return ConsiderLateRelease
	}
	return SendNothing
}

// PlanLateRelease reports whether to send a release although the session is lost. No safety depends
// on its arrival. If onlyIfGone is set, the client must first see that the cluster does not have
// the session, because the release would cancel the hold's LockDelay.
func (s *Session[T]) PlanLateRelease(h *Hold[T], now time.Duration) (send, onlyIfGone bool) {
	// This lock must not wait for the TTL because another lock has a LockDelay.
	wouldWait := !h.delayed && s.mustExpire() && s.status != Gone
	// The release lets the cluster report an overrun. Our deadline is earlier than the cluster's,
	// so work that stops within a tenth of the TTL after it has not overrun.
	overran := now-s.ttlDeadline >= s.timing.TTL/10 && s.status != Killed
	return wouldWait || overran, h.delayed
}

// FinishRelease removes the hold unless it is still in use.
func (s *Session[T]) FinishRelease(h *Hold[T]) {
	if s.holds[h.ID] != h || h.InUse() {
		return
	}
	delete(s.holds, h.ID)
	if h.heapPosition != 0 {
		heap.Remove(&s.maxHolds, h.heapPosition-1)
	}
}
