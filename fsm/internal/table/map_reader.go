package table

import "github.com/coordd/coordd/fsm/internal/ordered"

// MapReader reads a Map. It belongs to one View, and is not safe for concurrent use.
type MapReader[K comparable, V any] struct {
	tree   *ordered.Map[K, *row[V]]
	view   *View
	writer *Map[K, V] // for its cache; nil except in the view of the journal
}

// Reader returns a reader of the same rows for a view.
func (t *MapReader[K, V]) Reader(v *View) *MapReader[K, V] {
	if v == t.view {
		return t
	}
	r := &MapReader[K, V]{tree: t.tree, view: v}
	v.readers = append(v.readers, r)
	return r
}

func (t *MapReader[K, V]) freeze() { t.tree = t.tree.Copy() }

// find returns the row of a key, or nil.
func (t *MapReader[K, V]) find(key K) *row[V] {
	if t.tree.Len() == 0 {
		return nil
	}
	t.view.measure(costOfLookup)
	if w := t.writer; w != nil {
		if !w.recent.known || w.recent.key != key {
			w.seek(key)
		}
		return w.recent.row
	}
	r, _ := t.tree.Get(key)
	return r
}

// Len returns the number of rows.
func (t *MapReader[K, V]) Len() int { return t.tree.Len() }

// Get returns the value of a key.
func (t *MapReader[K, V]) Get(key K) (value V, found bool) {
	if r := t.find(key); r != nil {
		return r.value, true
	}
	return value, false
}

// Has reports whether a key has a row.
func (t *MapReader[K, V]) Has(key K) bool { return t.find(key) != nil }

// First returns the row with the lowest key.
func (t *MapReader[K, V]) First() (key K, value V, ok bool) {
	key, r, ok := t.tree.Min()
	if ok {
		t.view.measure(costOfRow)
		value = r.value
	}
	return key, value, ok
}

// LastKey returns the highest key. It is not metered, so Watch may call it.
func (t *MapReader[K, V]) LastKey() (key K, ok bool) {
	key, _, ok = t.tree.Max()
	return key, ok
}

// All visits the rows in order until yield returns false. The table must not change meanwhile.
func (t *MapReader[K, V]) All(yield func(K, V) bool) {
	t.tree.Scan(func(key K, r *row[V]) bool {
		t.view.measure(costOfRow)
		return yield(key, r.value)
	})
}

// From is like All, but starts at key or at the next row after it.
func (t *MapReader[K, V]) From(key K, yield func(K, V) bool) {
	t.view.measure(costOfLookup)
	t.tree.Ascend(key, func(key K, r *row[V]) bool {
		t.view.measure(costOfRow)
		return yield(key, r.value)
	})
}
