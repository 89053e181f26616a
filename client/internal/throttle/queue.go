package throttle

import (
	"container/heap"
	"container/list"
	"slices"
	"time"
)

// Queue orders waiting requests. The oldest and the most urgent take turns, so that a batch and
// short requests do not starve each other. Neither overtakes an older request with the same name.
//
// In an overloaded queue the oldest request is always about to time out. If it has too little time
// left it is therefore passed over, and holds up no other. The zero value is empty.
type Queue[T any] struct {
	byAge      list.List
	byName     map[string]*link[T] // the oldest
	byDeadline deadlineHeap[T]
	late       list.List // these have left byDeadline with too little time; the last is most urgent
	passedOver list.List // oldest first; these are in none of the others
	oldestWent bool
	pushed     uint64
}

// Entry is a request in a Queue.
type Entry[T any] struct {
	Value T

	number   uint64 // an older request has a lower one
	deadline time.Time
	element  *list.Element // in byAge or passedOver
	late     *list.Element
	index    int        // in byDeadline, plus 1
	links    []link[T]  // one for each name
	single   [1]link[T] // saves an allocation, because a process in a peak is short of CPU too
}

// link is part of the circular list of the entries that have a name. next is nil outside the list.
type link[T any] struct {
	name       string
	entry      *Entry[T]
	prev, next *link[T]
}

// Len returns the number of entries.
func (q *Queue[T]) Len() int { return q.byAge.Len() + q.passedOver.Len() }

// Push adds a request. A zero deadline is none.
func (q *Queue[T]) Push(value T, names []string, deadline time.Time) *Entry[T] {
	if q.byName == nil {
		q.byName = map[string]*link[T]{}
	}
	q.pushed++
	e := &Entry[T]{Value: value, number: q.pushed, deadline: deadline}
	e.element = q.byAge.PushBack(e)
	e.links = slices.Grow(e.single[:0], len(names))[:len(names)]
	for i, name := range names {
		l := &e.links[i]
		*l = link[T]{name: name, entry: e, prev: l, next: l}
		if first := q.byName[name]; first != nil {
			l.prev, l.next = first.prev, first
			l.prev.next, first.prev = l, l
		} else {
			q.byName[name] = l
		}
	}
	if !deadline.IsZero() {
		heap.Push(&q.byDeadline, e)
	}
	return e
}

// Remove removes an entry if it is queued.
func (q *Queue[T]) Remove(e *Entry[T]) {
	q.byAge.Remove(e.element) // a list ignores the elements of other lists
	q.passedOver.Remove(e.element)
	if e.late != nil {
		q.late.Remove(e.late)
	}
	for i := range e.links {
		q.unlink(&e.links[i])
	}
	if e.index > 0 {
		heap.Remove(&q.byDeadline, e.index-1)
	}
}

func (q *Queue[T]) unlink(l *link[T]) {
	switch {
	case l.next == nil:
		return
	case l.next == l:
		delete(q.byName, l.name)
	case q.byName[l.name] == l:
		q.byName[l.name] = l.next
	}
	l.prev.next, l.next.prev = l.next, l.prev
	l.prev, l.next = nil, nil
}

// Next returns the entry to send, without removing it, or nil if the queue is empty. An entry has
// too little time left unless its deadline is more than two round trips away.
func (q *Queue[T]) Next(now time.Time, roundTrip time.Duration) *Entry[T] {
	reply := now.Add(2 * roundTrip)
	if e := entryAt[T](q.passedOver.Front()); e != nil && e.hasTime(reply) {
		return e // replies have become faster
	}
	oldest := entryAt[T](q.byAge.Front())
	for ; oldest != nil && !oldest.hasTime(reply); oldest = entryAt[T](q.byAge.Front()) {
		q.Remove(oldest)
		oldest.element = q.passedOver.PushBack(oldest)
	}
	if oldest == nil {
		return entryAt[T](q.passedOver.Back())
	}
	if q.oldestWent = !q.oldestWent; !q.oldestWent {
		if urgent := q.mostUrgent(now, roundTrip); urgent != nil {
			return q.firstOfNames(urgent)
		}
	}
	return oldest
}

func (e *Entry[T]) hasTime(reply time.Time) bool {
	return e.deadline.IsZero() || e.deadline.After(reply)
}

// mostUrgent returns nil if no entry is urgent. Of those with too little time, it prefers the one
// that has the most. One that would not see its reply is not urgent, because it would only take the
// turn of a caller that can succeed.
func (q *Queue[T]) mostUrgent(now time.Time, roundTrip time.Duration) *Entry[T] {
	for len(q.byDeadline) > 0 && !q.byDeadline[0].hasTime(now.Add(2*roundTrip)) {
		e, _ := heap.Pop(&q.byDeadline).(*Entry[T])
		e.late = q.late.PushBack(e)
	}
	if e := entryAt[T](q.late.Back()); e != nil && e.hasTime(now.Add(roundTrip)) {
		return e
	}
	if len(q.byDeadline) == 0 {
		return nil
	}
	return q.byDeadline[0]
}

// firstOfNames returns e, or an older entry that must be sent before it.
func (q *Queue[T]) firstOfNames(e *Entry[T]) *Entry[T] {
	for i := range e.links {
		if first := q.byName[e.links[i].name]; first != nil && first.entry.number < e.number {
			return q.firstOfNames(first.entry)
		}
	}
	return e
}

func entryAt[T any](element *list.Element) *Entry[T] {
	if element == nil {
		return nil
	}
	e, _ := element.Value.(*Entry[T])
	return e
}

// deadlineHeap implements heap.Interface.
type deadlineHeap[T any] []*Entry[T]

func (h *deadlineHeap[T]) Len() int { return len(*h) }

func (h *deadlineHeap[T]) Less(i, j int) bool {
	a, b := (*h)[i], (*h)[j]
	return a.deadline.Before(b.deadline) || a.deadline.Equal(b.deadline) && a.number < b.number
}

func (h *deadlineHeap[T]) Swap(i, j int) {
	all := *h
	all[i], all[j] = all[j], all[i]
	all[i].index, all[j].index = i+1, j+1
}

func (h *deadlineHeap[T]) Push(value any) {
	e, _ := value.(*Entry[T])
	*h = append(*h, e)
	e.index = len(*h)
}

func (h *deadlineHeap[T]) Pop() any {
	all, last := *h, len(*h)-1
	e := all[last]
	*h, all[last], e.index = all[:last], nil, 0
	return e
}
