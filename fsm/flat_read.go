package fsm

import (
	"sync"

	"github.com/coordd/coordd/fsm/internal/canonical"
	"github.com/coordd/coordd/fsm/internal/paged"
)

// rowFormat describes the rows of a flatTable.
type rowFormat[K comparable, V any] struct {
	keyFormat[K]
	id        byte
	codeValue func(*canonical.Coder, *V)
	// redact returns the value that the state hash covers, if that differs. It may be nil.
	redact   func(V) (hashed V, differs bool)
	decoders sync.Pool // for reads outside the log
}

// rowDecoder is the memory in which one goroutine decodes and encodes rows.
type rowDecoder[K comparable, V any] struct {
	format *rowFormat[K, V]
	sought K
	prefix paged.Prefix // of sought
	unique bool         // see keyFormat.prefix
	key    K
	value  V
	coder  canonical.Coder
	lists  canonical.Arena
}

// seek moves c to the row of a key, or to where it belongs.
func (d *rowDecoder[K, V]) seek(tree *paged.Tree, c *paged.Cursor, key K) (found bool) {
	d.sought = key
	d.prefix, d.unique = d.format.prefix(key)
	return tree.Seek(c, d.prefix, d)
}

// Compare implements paged.Comparer for the sought key.
func (d *rowDecoder[K, V]) Compare(row paged.Row) int {
	if d.unique {
		return 0
	}
	d.decodeKey(row)
	return d.format.compare(d.sought, d.key)
}

func (d *rowDecoder[K, V]) decodeKey(row paged.Row) {
	if row.Box != nil {
		d.key = row.Box.(*largeRow[K, V]).key
		return
	}
	var zero K
	d.key, d.coder = zero, canonical.Coder{Bytes: row.Data[1:], Shared: true, Arena: &d.lists}
	d.format.codeKey(&d.coder, &d.key)
}

// decode sets key and value. The zero Row has the zero value.
func (d *rowDecoder[K, V]) decode(row paged.Row) {
	var zero V
	d.value = zero
	if row.Box != nil {
		large := row.Box.(*largeRow[K, V])
		d.key, d.value = large.key, large.value
	} else if row.Data != nil {
		d.decodeKey(row)
		d.format.codeValue(&d.coder, &d.value)
	}
}

// encode writes the table's ID, key and value to the memory of c.
func (d *rowDecoder[K, V]) encode(c *canonical.Coder) []byte {
	*c = canonical.Coder{Writing: true, Bytes: append(c.Bytes[:0], d.format.id)}
	d.format.codeKey(c, &d.key)
	d.format.codeValue(c, &d.value)
	return c.Bytes
}

// decoder returns a decoder for the calling goroutine, which must pass it to release. A walk may
// share it with the walks that it contains, because it keeps nothing there between two rows.
func (t *flatTable[K, V]) decoder() *rowDecoder[K, V] {
	if t.journal.applying {
		return &t.walker
	}
	if d, ok := t.decoders.Get().(*rowDecoder[K, V]); ok {
		return d
	}
	return &rowDecoder[K, V]{format: t.rowFormat}
}

func (t *flatTable[K, V]) release(d *rowDecoder[K, V]) {
	if d != &t.walker {
		t.decoders.Put(d)
	}
}

func (t *flatTable[K, V]) len() int { return t.tree.Len() }

func (t *flatTable[K, V]) get(key K) (value V, found bool) {
	switch {
	case t.tree.Len() == 0:
	case t.journal.applying:
		if r := t.seek(key); r.row.Exists() {
			return *r.current(), true
		}
	default:
		var c paged.Cursor
		d := t.decoder()
		if d.seek(&t.tree, &c, key) {
			d.decode(c.Row())
			value, found = d.value, true
		}
		t.release(d)
	}
	return value, found
}

func (t *flatTable[K, V]) has(key K) bool {
	if t.journal.applying {
		return t.tree.Len() > 0 && t.seek(key).row.Exists()
	}
	_, found := t.get(key)
	return found
}

func (t *flatTable[K, V]) firstKey() (key K, ok bool) {
	var c paged.Cursor
	if ok = t.tree.First(&c); ok {
		d := t.decoder()
		d.decodeKey(c.Row())
		key = d.key
		t.release(d)
	}
	return key, ok
}

// rank returns the number of rows before a key, which need not be in the table.
func (t *flatTable[K, V]) rank(key K) int {
	var c paged.Cursor
	d := t.decoder()
	d.seek(&t.tree, &c, key)
	t.release(d)
	return c.Rank()
}

// at returns the row that has rank rows before it.
func (t *flatTable[K, V]) at(rank int) (key K, value V, ok bool) {
	var c paged.Cursor
	if ok = t.tree.SeekRank(&c, rank); ok {
		d := t.decoder()
		d.decode(c.Row())
		key, value = d.key, d.value
		t.release(d)
	}
	return key, value, ok
}

// all walks the rows in order until yield returns false. The table must not change during a walk.
func (t *flatTable[K, V]) all(yield func(K, V) bool) {
	if c := (paged.Cursor{}); t.tree.First(&c) {
		t.walk(t.decoder(), &c, 0, 1, yield)
	}
}

// from is like all, but starts at key or at the next row after it.
func (t *flatTable[K, V]) from(key K, yield func(K, V) bool) {
	if t.tree.Len() > 0 {
		var c paged.Cursor
		d := t.decoder()
		d.seek(&t.tree, &c, key)
		t.walk(d, &c, 0, 1, yield)
	}
}

// before is like from, but walks backwards.
func (t *flatTable[K, V]) before(key K, yield func(K, V) bool) {
	var c paged.Cursor
	d, start := t.decoder(), -1
	if d.seek(&t.tree, &c, key) {
		start = 0
	}
	t.walk(d, &c, start, -1, yield)
}

// walk moves c by start rows and then by step at a time. It releases d. It must not read t once it
// has called yield: a long read freezes the state and lets Apply continue; see view.countRows.
func (t *flatTable[K, V]) walk(
	d *rowDecoder[K, V], c *paged.Cursor, start, step int, yield func(K, V) bool,
) {
	for more := c.Move(start); more; more = c.Move(step) {
		if d.decode(c.Row()); !yield(d.key, d.value) {
			break
		}
	}
	t.release(d)
}
