package lifecycle

import (
	"container/heap"
	"iter"
	"maps"
)

// Hold is the state of one grant. A reentrant hold has a handle for each of its acquires.
type Hold[T any] struct {
	Value     T
	ID        string // the waiter ID
	MaxHoldMs int64  // when the cluster ends it in any case, or 0

	handles      int   // that have not been released
	delayed      bool  // one of its acquires had a LockDelay
	loss         error // what the cluster has reported about its end, or nil
	heapPosition int   // in Session.maxHolds, from 1; 0 if it is not there
}

// Handle is the state of one acquire of a hold.
type Handle struct {
	delayed bool // it counts in Session.delayedHandles
}

// Loss returns the loss that the cluster has reported for the hold, or nil.
func (h *Hold[T]) Loss() error { return h.loss }

// InUse reports whether the hold has a handle that has not been released.
func (h *Hold[T]) InUse() bool { return h.handles > 0 }

// FindHold returns the hold with an ID, or nil.
func (s *Session[T]) FindHold(id string) *Hold[T] { return s.holds[id] }

// Holds yields the holds whose release has not finished, in any order.
func (s *Session[T]) Holds() iter.Seq[*Hold[T]] { return maps.Values(s.holds) }

// Grant adds a handle to a new hold, or to one from FindHold. If the cluster has already reported
// the loss of the hold, Grant returns that loss and has no effect.
func (s *Session[T]) Grant(h *Hold[T], hasLockDelay bool) (Handle, error) {
	if loss := s.unknownLosses[h.ID]; loss != nil {
		return Handle{}, loss
	}
	if h.loss != nil {
		return Handle{}, h.loss
	}
	if s.holds[h.ID] == nil {
		s.holds[h.ID] = h
		if h.MaxHoldMs != 0 {
			heap.Push(&s.maxHolds, h)
		}
	}
	h.handles++
	h.delayed = h.delayed || hasLockDelay
	if h.delayed {
		s.delayedHandles++
	}
	return Handle{delayed: h.delayed}, nil
}

// maxUnknownLosses is how many losses are kept for grants that may still arrive.
const maxUnknownLosses = 1024

// Lose records a loss that the cluster has reported. It returns the hold if that is in use. The
// cluster reserves the lock until the loss is acknowledged, so that must wait for the release.
// Otherwise Lose returns nil, and the next keepalive acknowledges the loss.
func (s *Session[T]) Lose(id string, loss error) *Hold[T] {
	if h := s.holds[id]; h != nil && h.InUse() {
		h.loss = loss
		return h
	}
	s.unacknowledged[id] = struct{}{}
	if s.unknownLosses[id] == nil {
		s.unknownLosses[id] = loss
		s.unknownOrder = append(s.unknownOrder, id)
	}
	if len(s.unknownOrder) > maxUnknownLosses {
		delete(s.unknownLosses, s.unknownOrder[0])
		s.unknownOrder = s.unknownOrder[1:]
	}
	return nil
}

// UnknownLosses returns how many losses are kept for grants that may still arrive.
func (s *Session[T]) UnknownLosses() int { return len(s.unknownLosses) }

// maxAcknowledgements is how many losses one keepalive may acknowledge.
const maxAcknowledgements = 64

// Acknowledgements returns the IDs of the losses that the next keepalive acknowledges.
func (s *Session[T]) Acknowledgements() (ids []string) {
	for id := range s.unacknowledged {
		if len(ids) == maxAcknowledgements {
			break
		}
		ids = append(ids, id)
	}
	return ids
}

// FinishAcknowledgements records that the cluster has received them, and reports whether more wait.
func (s *Session[T]) FinishAcknowledgements(ids []string) (more bool) {
	for _, id := range ids {
		delete(s.unacknowledged, id)
	}
	return len(s.unacknowledged) > 0
}
