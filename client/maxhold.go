package client

import (
	"container/heap"
	"context"
	"sync/atomic"
	"time"

	"github.com/coordd/coordd/transport/resp/wire"
)

// maxHolds tracks the holds of a session that have a MaxHold limit, in a min-heap by deadline. The
// session checks them on every acquire and after every keepalive, and the heap makes that check
// O(1). The session's mutex must be held.
type maxHolds struct {
	clock leaseClock
	known reading // the clock reading that gives the latest deadlines
	heap  holdHeap
}

// measure takes a new reading of the cluster's clock. Every reading gives deadlines that are
// earlier than the true ones, and the reading that gives later deadlines does so for all holds, so
// only that one is kept. It is usually the newer one.
func (m *maxHolds) measure(known reading) {
	if m.known == (reading{}) || m.clock.deadline(known,
		known.committedMs) >= m.clock.deadline(m.known, known.committedMs) {
		m.known = known
	}
}

// refreshReading gets a recent reading for a new grant with a MaxHold. The allowance for clock
// drift grows with the age of the reading, and that of the last keepalive could use up the hold.
func (s *Session) refreshReading(ctx context.Context, a *acquisition, grant wire.Value) {
	limit, f := a.options.maxHold, mapOf(grant)
	s.mu.Lock()
	// A named owner may get an existing hold, which was requested before this acquire was sent.
	if until := f.number("until_ms"); until != 0 && !a.named {
		requested := until - limit.Milliseconds() - f.number("waited_ms")
		s.holds.ending.measure(reading{sent: a.sent, committedMs: requested})
	}
	known := s.holds.ending.known
	s.mu.Unlock()
	// A keepalive costs the holder a round trip, so it must gain a noticeable part of the hold.
	granted := f.number("until_ms") - limit.Milliseconds()
	if granted-known.committedMs <= limit.Milliseconds()/4 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, limit/2)
	defer cancel()
	if s.client.work(func() {
		defer cancel()
		// If this fails, the old reading remains safe.
		_ = s.exchange(new(atomic.Pointer[connection]), s.sendKeepalive)
	}) {
		<-ctx.Done()
	}
}

// deadline returns when a hold reaches its MaxHold, on the client's clock. limited is false if the
// hold has no limit.
func (m *maxHolds) deadline(item *hold) (deadline time.Duration, limited bool) {
	return m.clock.deadline(m.known, item.grant.untilMs), item.grant.untilMs != 0
}

func (m *maxHolds) add(item *hold) {
	if item.grant.untilMs != 0 {
		heap.Push(&m.heap, item)
	}
}

func (m *maxHolds) remove(item *hold) {
	if item.heapPos != 0 {
		heap.Remove(&m.heap, item.heapPos-1)
	}
}

// popExpired removes and returns the holds whose deadline has passed.
func (m *maxHolds) popExpired(now time.Duration) (expired []*hold) {
	for {
		next, found := m.next()
		if !found || next > now {
			return expired
		}
		expired = append(expired, m.heap[0])
		m.remove(m.heap[0])
	}
}

// next returns the earliest deadline, if there is one.
func (m *maxHolds) next() (deadline time.Duration, found bool) {
	if len(m.heap) == 0 {
		return 0, false
	}
	return m.deadline(m.heap[0])
}

// holdHeap orders holds by deadline.
type holdHeap []*hold

// Len implements heap.Interface.
func (h holdHeap) Len() int { return len(h) }

// Less implements heap.Interface.
func (h holdHeap) Less(i, j int) bool { return h[i].grant.untilMs < h[j].grant.untilMs }

// Swap implements heap.Interface.
func (h holdHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].heapPos, h[j].heapPos = i+1, j+1
}

// Push implements heap.Interface.
func (h *holdHeap) Push(added any) {
	item := added.(*hold) //nolint:forcetypeassert // only holds are pushed
	*h = append(*h, item)
	item.heapPos = len(*h)
}

// Pop implements heap.Interface.
func (h *holdHeap) Pop() any {
	last := len(*h) - 1
	item := (*h)[last]
	(*h)[last], *h = nil, (*h)[:last]
	item.heapPos = 0
	return item
}
