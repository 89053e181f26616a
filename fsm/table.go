package fsm

import (
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/coordd/coordd/fsm/internal/canonical"
	"github.com/coordd/coordd/fsm/internal/ordered"
)

// table is one ordered map of the state. Its tree is copy-on-write and its rows are never changed in place, so a snapshot copies it in constant time. Every
// change goes through put and remove, which feed the sum of hashes and the undo list: no part of the state can change unseen.
type table[K comparable, V any] struct {
	id      byte
	cost    int64 // see rowOverhead
	journal *journal
	tree    *ordered.Map[K, *row[V]]
	code    func(*canonical.Coder, *K, *V)     // fields of a row
	watch   func(key K, before, after *row[V]) // sees each change; may be nil
	undos   []change[K, V]
	fresh   []freshRow[K, V]
	saved   []V    // the values that amend has overwritten, for undo
	amended row[V] // the last of them, for watch
	read    decodedRow[K, V]
	recent  recentRow[K, V]
	sought  soughtKey[K]
}

// soughtKey is the key that was last searched for in the tree. Most changes follow such a search.
type soughtKey[K any] struct {
	key   K
	place ordered.Place
}

// recentRow is the key that a command asked for or changed last. It does so many times in a row.
type recentRow[K, V any] struct {
	key   K
	row   *row[V] // nil: the table has none
	known bool
}

// decodedRow is where the rows of a snapshot are decoded, so that each needs no memory for that.
type decodedRow[K, V any] struct {
	key   K
	value V
}

// row is what lies under a key. Only what concerns the sum of hashes changes after it was made.
type row[V any] struct {
	value  V
	hash   uint64
	size   uint32 // bytes that the hash covers
	summed bool   // hash is known, and part of the sum while the row is in the table
	fresh  bool   // the row is in the table's list of fresh ones
	gone   bool   // the row was taken out before its hash was asked for
}

// change is one change of a table: the rows before and after it, or nil for none. After amend they
// are the same row.
type change[K, V any] struct {
	key      K
	old, new *row[V]
}

// freshRow is one that is not part of the sum yet.
type freshRow[K, V any] struct {
	key K
	row *row[V]
}

// anyTable is what snapshots need from a table, whatever it holds.
type anyTable interface {
	tableID() byte
	copyForSnapshot() frozenTable
	readRow(c *canonical.Coder) bool
	share(from anyTable)
}

// frozenTable is a table as it was at one moment.
type frozenTable struct {
	id   byte
	rows int
	each func(yield func(encoded []byte) bool)
}

func newTable[K comparable, V any](
	j *journal, id byte, compare func(a, b K) int, code func(*canonical.Coder, *K, *V),
) *table[K, V] {
	tree := ordered.NewMap[K, *row[V]](compare)
	return &table[K, V]{id: id, cost: overheadOf(id), journal: j, tree: tree, code: code}
}

// find is the row of a key, or nil.
func (t *table[K, V]) find(key K) *row[V] {
	if t.tree.Len() == 0 {
		return nil
	}
	if t.recent.known && t.recent.key == key {
		return t.recent.row
	}
	if !t.journal.applying { // many goroutines may read at once
		r, _ := t.tree.Get(key)
		return r
	}
	r, _ := t.tree.Find(key, &t.sought.place)
	t.sought.key, t.recent = key, recentRow[K, V]{key, r, true}
	return r
}

// placeOf is what is known of the place of a key that is about to change.
func (t *table[K, V]) placeOf(key K) *ordered.Place {
	if t.sought.key != key {
		return &nowhere
	}
	return &t.sought.place
}

// nowhere is always stale.
var nowhere ordered.Place

func (t *table[K, V]) get(key K) (value V, found bool) {
	if r := t.find(key); r != nil {
		return r.value, true
	}
	return value, false
}

func (t *table[K, V]) has(key K) bool { return t.find(key) != nil }

// put gives a key a value, and answers the one it had.
func (t *table[K, V]) put(key K, value V) (old V, replaced bool) {
	c := change[K, V]{key: key, new: &row[V]{value: value}}
	c.old, _ = t.tree.SetAt(t.placeOf(key), key, c.new)
	t.note(c)
	if c.old == nil {
		return old, false
	}
	return c.old.value, true
}

// amend is put for a value that is there already and often changes again within one entry: then it
// is overwritten where it lies.
func (t *table[K, V]) amend(key K, value V) {
	r := t.find(key)
	if r == nil || !r.fresh {
		t.put(key, value)
		return
	}
	// The row is new in this entry, so no snapshot shares it.
	if t.journal.written++; t.journal.recording {
		t.saved = append(t.saved, r.value)
		t.record(change[K, V]{key, r, r})
	}
	t.overwrite(key, r, value)
}

func (t *table[K, V]) overwrite(key K, r *row[V], value V) {
	t.amended = *r
	r.value = value
	if t.watch != nil {
		t.watch(key, &t.amended, r)
	}
}

func (t *table[K, V]) remove(key K) {
	if t.tree.Len() == 0 {
		return
	}
	if old, removed := t.tree.DeleteAt(t.placeOf(key), key); removed {
		t.note(change[K, V]{key: key, old: old})
	}
}

// note tells everybody who follows the table about a change that was made.
func (t *table[K, V]) note(c change[K, V]) {
	t.follow(c)
	t.journal.written++
	if t.journal.recording {
		t.record(c)
	}
}

func (t *table[K, V]) record(c change[K, V]) {
	t.undos = append(roomy(t.undos), c)
	t.journal.steps = append(roomy(t.journal.steps), undoer(t))
}

// follow keeps the sum of hashes, and what is counted beside the table, true to a change. Rows that come and go within an entry are never hashed.
func (t *table[K, V]) follow(c change[K, V]) {
	t.recent = recentRow[K, V]{c.key, c.new, true}
	if c.old == nil {
		t.journal.overhead += t.cost
	}
	if c.new == nil {
		t.journal.overhead -= t.cost
	}
	if old := c.old; old != nil && old.summed {
		t.journal.sum -= old.hash
		t.journal.bytes -= int64(old.size)
	} else if old != nil {
		old.gone = true
	}
	if new := c.new; new != nil && new.summed {
		t.journal.sum += new.hash
		t.journal.bytes += int64(new.size)
	} else if new != nil {
		new.gone = false
		t.refresh(c.key, new)
	}
	if t.watch != nil {
		t.watch(c.key, c.old, c.new)
	}
}

// refresh lists a row whose hash will be wanted.
func (t *table[K, V]) refresh(key K, r *row[V]) {
	if r.fresh {
		return
	}
	if len(t.fresh) == 0 {
		t.journal.unsummed = append(t.journal.unsummed, t)
	}
	r.fresh = true
	t.fresh = append(roomy(t.fresh), freshRow[K, V]{key, r})
}

// addFresh implements summer.
func (t *table[K, V]) addFresh(c *canonical.Coder) (sum uint64) {
	for i := range t.fresh {
		r := t.fresh[i].row
		r.fresh = false
		if r.gone {
			continue
		}
		*c = canonical.Coder{Writing: true, Bytes: append(c.Bytes[:0], t.id)}
		t.code(c, &t.fresh[i].key, &r.value)
		r.hash, r.size, r.summed = xxhash.Sum64(c.Bytes), uint32(len(c.Bytes)), true
		t.journal.bytes += int64(r.size)
		sum += r.hash
	}
	clear(t.fresh)
	t.fresh = t.fresh[:0]
	return sum
}

// undo implements undoer.
func (t *table[K, V]) undo() {
	last := len(t.undos) - 1
	c := t.undos[last]
	t.undos[last] = change[K, V]{}
	t.undos = t.undos[:last]
	if c.old == c.new {
		last = len(t.saved) - 1
		t.overwrite(c.key, c.new, t.saved[last])
		t.saved = slices.Delete(t.saved, last, last+1)
		return
	}
	if c.old != nil {
		t.tree.Set(c.key, c.old)
	} else {
		t.tree.Delete(c.key)
	}
	t.follow(change[K, V]{key: c.key, old: c.new, new: c.old})
}

// forgetUndo implements undoer.
func (t *table[K, V]) forgetUndo() {
	clear(t.undos)
	clear(t.saved)
	t.undos, t.saved = t.undos[:0], t.saved[:0]
}

// all walks the rows in order until yield returns false. The table must not change during a walk.
func (t *table[K, V]) all(yield func(K, V) bool) {
	t.tree.Scan(func(key K, r *row[V]) bool { return yield(key, r.value) })
}

// from walks the rows at and after a key, in order, until yield answers false.
func (t *table[K, V]) from(key K, yield func(K, V) bool) {
	t.tree.Ascend(key, func(key K, r *row[V]) bool { return yield(key, r.value) })
}

func (t *table[K, V]) first() (key K, value V, ok bool) {
	key, r, ok := t.tree.Min()
	if ok {
		value = r.value
	}
	return key, value, ok
}

func (t *table[K, V]) len() int { return t.tree.Len() }

func (t *table[K, V]) tableID() byte { return t.id }

// share gives an empty table the rows that another of its kind has now, in constant time. It is for
// reading only.
func (t *table[K, V]) share(from anyTable) {
	t.tree, t.recent = from.(*table[K, V]).tree.Copy(), recentRow[K, V]{}
	t.sought = soughtKey[K]{}
}

func (t *table[K, V]) copyForSnapshot() frozenTable {
	tree := t.tree.Copy()
	return frozenTable{id: t.id, rows: tree.Len(), each: func(yield func([]byte) bool) {
		var c canonical.Coder
		var key K
		var value V
		tree.Scan(func(at K, r *row[V]) bool {
			// The machine and its readers look at the row meanwhile: it is not lent to anybody.
			key, value = at, r.value
			c = canonical.Coder{Writing: true, Bytes: c.Bytes[:0]}
			t.code(&c, &key, &value)
			return yield(c.Bytes)
		})
	}}
}

// readRow adds a row from a snapshot. Rows come in strictly rising order, so that a snapshot has one spelling and no row twice.
func (t *table[K, V]) readRow(c *canonical.Coder) bool {
	t.read = decodedRow[K, V]{}
	t.code(c, &t.read.key, &t.read.value)
	key, value := t.read.key, t.read.value
	if c.Failed || len(c.Bytes) > 0 {
		return false
	}
	if last, _, any := t.tree.Max(); any && t.tree.Compare(last, key) >= 0 {
		return false
	}
	t.put(key, value)
	t.journal.settleSum()
	return true
}
