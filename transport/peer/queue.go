package peer

import "sync"

// boundedQueue is a FIFO queue for one producer and one consumer. It is full at maxItems or
// maxBytes, so it exceeds maxBytes by less than one item.
type boundedQueue[T any] struct {
	maxItems, maxBytes int

	mu      sync.Mutex
	changed sync.Cond
	items   []sized[T]
	bytes   int
	closed  bool
}

type sized[T any] struct {
	value T
	bytes int
}

func newBoundedQueue[T any](maxItems, maxBytes int) *boundedQueue[T] {
	q := &boundedQueue[T]{maxItems: maxItems, maxBytes: maxBytes}
	q.changed.L = &q.mu
	return q
}

// push blocks while the queue is full. It reports false if the queue is closed.
func (q *boundedQueue[T]) push(value T, bytes int) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	for !q.closed && (len(q.items) >= q.maxItems || q.bytes >= q.maxBytes) {
		q.changed.Wait()
	}
	if q.closed {
		return false
	}
	q.items, q.bytes = append(q.items, sized[T]{value, bytes}), q.bytes+bytes
	q.changed.Broadcast()
	return true
}

// peek waits for the oldest item. It reports false once the queue is closed and empty.
func (q *boundedQueue[T]) peek() (value T, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.items) == 0 {
		if q.closed {
			return value, false
		}
		q.changed.Wait()
	}
	return q.items[0].value, true
}

// pop removes the item that peek has returned.
func (q *boundedQueue[T]) pop() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.bytes -= q.items[0].bytes
	q.items[0] = sized[T]{}
	q.items = q.items[1:]
	q.changed.Broadcast()
}

func (q *boundedQueue[T]) len() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.items)
}

func (q *boundedQueue[T]) close() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.closed = true
	q.changed.Broadcast()
}
