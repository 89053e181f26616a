package lifecycle

import (
	"container/heap"
	"time"
)

// AddReading records a reading for the deadlines of MaxHold. Every reading gives safe deadlines,
// and one that gives a later deadline does so for all holds, so only that one is kept.
func (s *Session[T]) AddReading(known Reading) {
	atMs := known.CommittedMs
	if s.bestReading == (Reading{}) ||
		s.drift.Deadline(known, atMs) >= s.drift.Deadline(s.bestReading, atMs) {
		s.bestReading = known
	}
}

// BestReading returns the reading from which the deadlines of MaxHold are computed.
func (s *Session[T]) BestReading() Reading { return s.bestReading }

// HoldRemaining is Remaining for one hold, whose MaxHold may come first.
func (s *Session[T]) HoldRemaining(h *Hold[T], now time.Duration) time.Duration {
	if h.MaxHoldMs == 0 {
		return s.Remaining(now)
	}
	return min(s.Remaining(now), max(0, s.maxHoldDeadline(h)-now))
}

// ExpireHolds returns the holds that have reached their MaxHold since the last call.
func (s *Session[T]) ExpireHolds(now time.Duration) (expired []T) {
	for len(s.maxHolds) > 0 && now >= s.maxHoldDeadline(s.maxHolds[0]) {
		expired = append(expired, s.maxHolds[0].Value)
		heap.Pop(&s.maxHolds)
	}
	return expired
}

func (s *Session[T]) maxHoldDeadline(h *Hold[T]) time.Duration {
	return s.drift.Deadline(s.bestReading, h.MaxHoldMs)
}

// maxHoldHeap is a heap.Interface of the holds with a MaxHold. It is ordered by the cluster's time,
// so a new reading does not change it.
type maxHoldHeap[T any] []*Hold[T]

func (h maxHoldHeap[T]) Len() int { return len(h) }

func (h maxHoldHeap[T]) Less(i, j int) bool { return h[i].MaxHoldMs < h[j].MaxHoldMs }

func (h maxHoldHeap[T]) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].heapPosition, h[j].heapPosition = i+1, j+1
}

func (h *maxHoldHeap[T]) Push(added any) {
	item := added.(*Hold[T])
	*h = append(*h, item)
	item.heapPosition = len(*h)
}

func (h *maxHoldHeap[T]) Pop() any {
	last := len(*h) - 1
	item := (*h)[last]
	(*h)[last], *h = nil, (*h)[:last]
	item.heapPosition = 0
	return item
}
