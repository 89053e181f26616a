package table

import (
	"bytes"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/coordd/coordd/fsm/internal/canonical"
	"github.com/coordd/coordd/fsm/internal/paged"
)

// Flat is a table whose rows are stored encoded: the table's ID, and the bytes of the row in a
// snapshot. The same bytes are hashed. A row needs no allocation and has no pointers.
//
// Strings and byte slices in decoded rows refer to the page of the row. They stay valid for ever,
// but keep the page in memory, so they must be copied before they go into a table of pointers.
type Flat[K comparable, V any] struct {
	FlatReader[K, V]
	// Derived marks an index that is not part of the state hash or of snapshots.
	Derived bool
	// Watch sees each change, with nil for a missing row. It may be nil.
	Watch func(key K, before, after *V)
	// Redact returns the value that the state hash covers, if that differs. It may be nil.
	Redact func(V) (hashed V, differs bool)

	journal  *Journal
	overhead int64 // of a row
	undos    []flatChange[K]
	recent   recentFlatRow[K, V]
	former   V
}

// NewFlat returns an empty table. codeValue reads or writes the fields of a value.
func NewFlat[K comparable, V any](
	j *Journal, id byte, keys Keys[K], codeValue func(*canonical.Coder, *V),
) *Flat[K, V] {
	format := &rowFormat[K, V]{id: id, keys: keys, codeValue: codeValue}
	t := &Flat[K, V]{journal: j, overhead: j.rowOverhead(id)}
	t.FlatReader = FlatReader[K, V]{
		rowFormat: format, tree: new(paged.New()), bytes: new(int64), view: &j.view, writer: t,
	}
	t.recent.format, t.walker.format = format, format
	j.tables = append(j.tables, t)
	return t
}

// flatChange is the undo record for one change.
type flatChange[K any] struct {
	key      K
	old, new paged.Row
}

// recentFlatRow caches the key that was used last. A command uses one key many times in a row.
type recentFlatRow[K comparable, V any] struct {
	rowDecoder[K, V]
	cursor  paged.Cursor
	row     paged.Row // zero if the table does not have the key
	known   bool
	decoded bool // value is that of row
}

// largeRow is a row that is too long for a page. It stays decoded, because a command may read it
// many times: a lock of a thousand names is looked up for each of them.
type largeRow[K, V any] struct {
	key   K
	value V
	hash  uint64
	size  int
}

// maxCopiedBytes is the size up to which a large row gets its own copy of its strings. For longer
// rows, a page that they keep in memory matters less than the cost of copying.
const maxCopiedBytes = 8 << 10

// seek looks up key and caches its row.
func (t *Flat[K, V]) seek(key K) *recentFlatRow[K, V] {
	r := &t.recent
	if !r.known || r.sought != key {
		r.row, r.known, r.decoded = paged.Row{}, true, false
		if r.seek(t.tree, &r.cursor, key) {
			r.row = r.cursor.Row()
		}
	}
	return r
}

// current returns the value of the recent key, which is zero if it has no row.
func (r *recentFlatRow[K, V]) current() *V {
	if !r.decoded {
		r.decode(r.row)
		r.decoded = true
	}
	return &r.value
}

// Put sets the value of a key, and returns the one that it had.
func (t *Flat[K, V]) Put(key K, value V) (old V, replaced bool) {
	r := t.seek(key)
	if replaced = r.row.Exists(); replaced {
		old = *r.current()
	}
	t.walker.key, t.walker.value = key, value
	data := t.walker.encode(&t.journal.coder)
	t.view.measure(costOfWrite + t.meteredBytes(len(data))/writtenBytesPerUnit)
	t.change(t.pack(data, len(data) <= maxCopiedBytes))
	return old, replaced
}

// pack returns the row for data, which is the encoding of the walker's key and value. If it is a
// large row and detach is set, the walker's strings are replaced by copies.
func (t *Flat[K, V]) pack(data []byte, detach bool) paged.Row {
	if len(data) <= paged.MaxInline {
		return paged.Row{Data: data}
	}
	w := &t.walker
	if detach {
		w.decode(paged.Row{Data: bytes.Clone(data)})
	}
	hash, size := t.hash(data, w.key, &w.value)
	return paged.Row{Box: &paged.Box{Value: &largeRow[K, V]{w.key, w.value, hash, size}}}
}

// Remove deletes the row of a key, if there is one.
func (t *Flat[K, V]) Remove(key K) {
	t.view.measure(costOfWrite)
	if t.tree.Len() > 0 && t.seek(key).row.Exists() {
		t.change(paged.Row{})
	}
}

// change is store with an undo record.
func (t *Flat[K, V]) change(row paged.Row) {
	old := t.recent.row
	t.store(row)
	t.journal.written++
	if t.journal.recording {
		t.undos = append(doubled(t.undos), flatChange[K]{t.recent.sought, old, t.recent.row})
		t.journal.steps = append(doubled(t.journal.steps), undoer(t))
	}
}

// store sets or removes the row of the recent key. The walker must have the value of row.
func (t *Flat[K, V]) store(row paged.Row) {
	r := &t.recent
	if r.cursor.Stale() {
		t.tree.Seek(&r.cursor, r.prefix, &r.rowDecoder)
	}
	var before, after *V
	if r.row.Exists() {
		if t.Watch != nil || t.Redact != nil {
			t.former = *r.current()
		}
		before = &t.former
	}
	old := r.row
	switch r.decoded = row.Exists(); {
	case !row.Exists():
		t.tree.Delete(&r.cursor)
		r.row = row
	case before != nil:
		r.row, r.value, after = t.tree.Replace(&r.cursor, row), t.walker.value, &r.value
	default:
		r.row, r.value, after = t.tree.Insert(&r.cursor, r.prefix, row), t.walker.value, &r.value
	}
	t.account(old, before, -1)
	t.account(r.row, after, 1)
	if t.Watch != nil {
		t.Watch(r.sought, before, after)
	}
}

// account adds a row of the recent key to the journal's totals (sign 1) or subtracts it (sign -1).
func (t *Flat[K, V]) account(row paged.Row, value *V, sign int64) {
	if !row.Exists() || t.Derived {
		return
	}
	var hash uint64
	var size int
	if row.Box != nil {
		large := row.Box.Value.(*largeRow[K, V])
		hash, size = large.hash, large.size
	} else {
		hash, size = t.hash(row.Data, t.recent.sought, value)
	}
	t.journal.sum += uint64(sign) * hash
	t.journal.bytes += sign * int64(size)
	t.journal.overhead += sign * t.overhead
	*t.bytes += sign * int64(size)
}

// hash returns the hash of a row and the number of bytes that it covers. value is needed only if
// the table redacts values. It may overwrite the journal's coder.
func (t *Flat[K, V]) hash(data []byte, key K, value *V) (hash uint64, size int) {
	if t.Redact != nil {
		if hashed, differs := t.Redact(*value); differs {
			d := rowDecoder[K, V]{format: t.rowFormat, key: key, value: hashed}
			data = d.encode(&t.journal.coder)
		}
	}
	return xxhash.Sum64(data), len(data)
}

// Expect makes room at once for the undo records of so many changes.
func (t *Flat[K, V]) Expect(changes int) {
	t.undos = slices.Grow(t.undos, changes)
	t.journal.steps = slices.Grow(t.journal.steps, changes)
}

// undo implements undoer.
func (t *Flat[K, V]) undo() {
	last := len(t.undos) - 1
	c := t.undos[last]
	t.undos = slices.Delete(t.undos, last, last+1)
	t.seek(c.key)
	t.walker.decode(c.old)
	t.store(c.old)
}

// forgetUndo implements undoer.
func (t *Flat[K, V]) forgetUndo() {
	t.undos = emptied(t.undos)
}

// Change is one recorded change of a Flat. A missing row has the zero value.
type Change[K, V any] struct {
	Key             K
	Before, After   V
	Existed, Exists bool
}

// EachChange walks the running command's changes, oldest first.
func (t *Flat[K, V]) EachChange(yield func(Change[K, V])) {
	for _, c := range t.undos {
		t.walker.decode(c.old)
		before := t.walker.value
		t.walker.decode(c.new)
		yield(Change[K, V]{c.key, before, t.walker.value, c.old.Exists(), c.new.Exists()})
	}
}

// ID implements Table.
func (t *Flat[K, V]) ID() byte { return t.id }

// Snapshot implements Table.
func (t *Flat[K, V]) Snapshot() Snapshot {
	tree := t.tree.Freeze()
	return Snapshot{ID: t.id, Rows: tree.Len(), Each: func(yield func([]byte) bool) {
		d := rowDecoder[K, V]{format: t.rowFormat}
		var out canonical.Coder
		var c paged.Cursor
		for more := tree.First(&c); more; more = c.Move(1) {
			row := c.Row()
			if row.Box != nil {
				d.decode(row)
				row.Data = d.encode(&out)
			}
			if !yield(row.Data[1:]) {
				return
			}
		}
	}}
}

// ReadRow implements Table.
func (t *Flat[K, V]) ReadRow(c *canonical.Coder) bool {
	scratch, w := &t.journal.coder, &t.walker
	scratch.Bytes = append(append(scratch.Bytes[:0], t.id), c.Bytes...)
	data := scratch.Bytes
	if w.decode(paged.Row{Data: data}); w.coder.Failed || len(w.coder.Bytes) > 0 {
		return false
	}
	row := t.pack(data, true)
	r := t.seek(w.key)
	if end := r.cursor; end.Move(0) {
		return false
	}
	t.store(row)
	r.known = false // its key refers to the scratch space
	return true
}
