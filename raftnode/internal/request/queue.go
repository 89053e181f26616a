package request

import (
	"iter"
	"slices"
	"sort"
)

// FairQueue orders requests so that connections share a resource by weight.
//
// A connection has one request in the queue at a time. All waiting requests earn the same credit,
// and the request whose weight exceeds its credit least comes first. A light request therefore
// passes heavy ones, and a heavy one reaches the front after a bounded wait. Requests of equal
// weight keep their order. The zero value is empty; it is not safe for concurrent use.
type FairQueue[T any] struct {
	credit float64     // earned since the queue was last empty
	items  []queued[T] // sorted by due
}

type queued[T any] struct {
	due   float64 // the value of credit at which the item has earned its weight
	value T
}

// Len returns the number of items.
func (q *FairQueue[T]) Len() int { return len(q.items) }

// Push adds an item.
func (q *FairQueue[T]) Push(value T, weight int) {
	if len(q.items) == 0 {
		q.credit = 0
	}
	due := q.credit + float64(weight)
	at := sort.Search(len(q.items), func(i int) bool { return q.items[i].due > due })
	q.items = slices.Insert(q.items, at, queued[T]{due, value})
}

// Credit gives every waiting item the same credit, in units of weight.
func (q *FairQueue[T]) Credit(amount float64) { q.credit += amount }

// All iterates over the items in order. The queue must not change meanwhile.
func (q *FairQueue[T]) All() iter.Seq[T] {
	return func(yield func(T) bool) {
		for i := range q.items {
			if !yield(q.items[i].value) {
				return
			}
		}
	}
}

// DeleteFunc calls del once for each item, in order, and removes those for which it returns true.
func (q *FairQueue[T]) DeleteFunc(del func(T) bool) {
	q.items = slices.DeleteFunc(q.items, func(item queued[T]) bool { return del(item.value) })
}
