package table

import (
	"bytes"

	"github.com/coordd/coordd/fsm/internal/canonical"
	"github.com/coordd/coordd/fsm/internal/paged"
)

// recentFlatRow caches the key that was used last. A command uses one key many times in a row.
type recentFlatRow[K comparable, V any] struct {
	rowDecoder[K, V]
	cursor  paged.Cursor
	prefix  paged.Prefix    // of sought
	encoded canonical.Coder // has the encoding of sought, once a comparison has needed it
	row     paged.Row       // zero if the table does not have the key
	known   bool
	decoded bool // value is that of row
}

func (r *recentFlatRow[K, V]) is(key *K) bool { return r.known && r.sought == *key }

// lookUp makes key the recent one.
func (r *recentFlatRow[K, V]) lookUp(tree *paged.Tree, key *K) {
	r.sought = *key
	r.known, r.decoded = true, false
	r.encoded.Bytes = r.encoded.Bytes[:0]
	prefix, unique := r.format.keys.Prefix(*key)
	r.prefix = prefix
	var ties paged.Comparer
	if !unique {
		ties = r
	}
	if tree.Seek(&r.cursor, r.prefix, ties) {
		r.row = r.cursor.Row()
	} else {
		r.row = paged.Row{}
	}
}

// Compare implements paged.Comparer. A row with the same prefix usually has the sought key, and
// encoding that key costs less than decoding the row's. Iterations must not compare in this way,
// because their bounds need not be keys that can be encoded.
func (r *recentFlatRow[K, V]) Compare(row paged.Row) int {
	if row.Box != nil {
		return r.rowDecoder.Compare(row)
	}
	if compare := r.format.keys.CompareStart; compare != nil {
		if order := compare(&r.sought, r.reading(row.Data[1:])); order != 0 {
			return order
		}
	}
	if c := &r.encoded; len(c.Bytes) == 0 {
		c.Writing, c.Bytes = true, append(c.Bytes, r.format.id)
		r.format.keys.Code(c, &r.sought)
	}
	if bytes.HasPrefix(row.Data, r.encoded.Bytes) {
		return 0
	}
	return r.rowDecoder.Compare(row)
}

// current returns the value of the recent row, which must exist.
func (r *recentFlatRow[K, V]) current() *V {
	if !r.decoded {
		r.decodeValue()
	}
	return &r.value
}

func (r *recentFlatRow[K, V]) decodeValue() {
	r.decoded = true
	key := r.encoded.Bytes
	if len(key) == 0 || !bytes.HasPrefix(r.row.Data, key) {
		r.decode(r.row)
		return
	}
	var zero V
	r.value = zero
	r.format.codeValue(r.reading(r.row.Data[len(key):]), &r.value)
}
