package fsm

import (
	"cmp"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/canonical"
	"github.com/coordd/coordd/fsm/internal/ordered"
)

// historyTable stores past holders. Snapshots and the state hash see one row per holder, as in any
// table. Every release adds a row and drops one, which would move keys in two trees. To avoid that,
// each name has a slice of its rows, and all rows are in a linked list by age.
type historyTable struct {
	journal *journal
	// byName has the rows of a name, oldest first. Copies of the tree share these lists: a list may
	// be appended to, but never overwritten.
	byName *ordered.Map[nameKey, []*historyRow]
	root   historyRow // sentinel of the circular list: newer is the oldest row, older the newest
	rows   int
	bytes  int64 // this table's share of journal.bytes
	undos  []historyChange
}

// historyRow is a row of the history. Only its links change, and copies of the table do not read
// them.
type historyRow struct {
	older, newer *historyRow
	hash         uint64
	size         int64 // bytes that the hash covers
	key          historyKey
	packedPast
}

// packedPast is a pastRecord in its snapshot encoding. Most are never read again, and in this form
// they take half the memory and have fewer pointers for the garbage collector to scan.
type packedPast struct {
	id    command.WaiterID
	token command.Token
	coded string
}

// pack encodes a record. The rows of all names of a hold share the result.
func (t *historyTable) pack(r *pastRecord) packedPast {
	c := &t.journal.coder
	*c = canonical.Coder{Writing: true, Bytes: c.Bytes[:0]}
	codePastRecord(c, r)
	return packedPast{r.id, r.token, string(c.Bytes)}
}

func (p *packedPast) unpack() (r pastRecord) {
	codePastRecord(&canonical.Coder{Bytes: []byte(p.coded)}, &r)
	return r
}

// historyChange is the undo record for a change of one name.
type historyChange struct {
	name           nameKey
	before         []*historyRow
	added, dropped *historyRow // either may be nil
	previous       *historyRow // the dropped row's predecessor by age
}

const historyTableID = 18

func newHistoryTable(j *journal) *historyTable {
	t := &historyTable{journal: j, byName: ordered.NewMap[nameKey, []*historyRow](compareNames)}
	t.root.older, t.root.newer = &t.root, &t.root
	return t
}

// of returns the rows of a name, oldest first.
func (t *historyTable) of(name nameKey) []*historyRow {
	list, _ := t.byName.Get(name)
	return list
}

// add inserts a row that is newer than all others. It returns the evicted row, if any: the name's
// oldest if the name is at its limit, or else the oldest of a full table.
func (t *historyTable) add(r *historyRow) (dropped *historyRow) {
	c := historyChange{name: r.key.name, added: r}
	slot := t.byName.Edit(c.name)
	if slot != nil {
		c.before = *slot
	}
	list := c.before
	if len(list) >= command.MaxHistoryPerLock {
		c.dropped, list = list[0], list[1:]
	}
	if len(list) == cap(list) { // grow slowly: dropped rows stay in memory until the next copy
		list = append(make([]*historyRow, 0, len(list)+len(list)/4+1), list...)
	}
	t.measure(r)
	t.change(c)
	if slot != nil {
		*slot = append(list, r)
	} else {
		t.list(c.name, append(list, r))
	}
	if t.rows > command.MaxHistory {
		oldest := t.root.newer
		c = historyChange{name: oldest.key.name, before: t.of(oldest.key.name), dropped: oldest}
		t.change(c)
		t.list(c.name, slices.Clone(c.before[1:]))
	}
	return c.dropped
}

// change updates the list by age. The caller updates the name's slice.
func (t *historyTable) change(c historyChange) {
	if c.dropped != nil {
		c.previous = c.dropped.older
		t.unlink(c.dropped)
	}
	if c.added != nil {
		t.link(c.added, t.root.older)
	}
	if t.journal.recording {
		t.undos = append(t.undos, c)
		t.journal.steps = append(t.journal.steps, t)
	}
}

func (t *historyTable) list(name nameKey, rows []*historyRow) {
	if len(rows) == 0 {
		t.byName.Delete(name)
		return
	}
	t.byName.Set(name, rows)
}

func (t *historyTable) link(r, previous *historyRow) {
	r.older, r.newer = previous, previous.newer
	r.older.newer, r.newer.older = r, r
	t.rows++
	t.bytes += r.size
	t.journal.sum += r.hash
	t.journal.bytes += r.size
	t.journal.written++
}

func (t *historyTable) unlink(r *historyRow) {
	r.older.newer, r.newer.older = r.newer, r.older
	r.older, r.newer = nil, nil // otherwise a stale slice would keep all later rows alive
	t.rows--
	t.bytes -= r.size
	t.journal.sum -= r.hash
	t.journal.bytes -= r.size
	t.journal.written++
}

// measure sets a row's hash and size.
func (t *historyTable) measure(r *historyRow) {
	c := &t.journal.coder
	*c = canonical.Coder{Writing: true, Bytes: append(c.Bytes[:0], historyTableID)}
	r.write(c)
	r.hash, r.size = xxhash.Sum64(c.Bytes), int64(len(c.Bytes))
}

func (r *historyRow) write(c *canonical.Coder) {
	codeHistoryKey(c, &r.key)
	c.Bytes = append(c.Bytes, r.coded...)
}

// undo implements undoer.
func (t *historyTable) undo() {
	last := len(t.undos) - 1
	c := t.undos[last]
	t.undos = slices.Delete(t.undos, last, last+1)
	if c.added != nil {
		t.unlink(c.added)
	}
	if c.dropped != nil {
		t.link(c.dropped, c.previous)
	}
	t.list(c.name, c.before)
}

// forgetUndo implements undoer.
func (t *historyTable) forgetUndo() {
	clear(t.undos)
	t.undos = t.undos[:0]
}

func (t *historyTable) tableID() byte { return historyTableID }

func (t *historyTable) share(from anyTable) {
	other := from.(*historyTable)
	t.byName, t.rows = other.byName.Copy(), other.rows
}

func (t *historyTable) copyForSnapshot() frozenTable {
	tree := t.byName.Copy()
	return frozenTable{id: historyTableID, rows: t.rows, each: func(yield func([]byte) bool) {
		var c canonical.Coder
		tree.Scan(func(_ nameKey, list []*historyRow) bool {
			for _, r := range list {
				c = canonical.Coder{Writing: true, Bytes: c.Bytes[:0]}
				if r.write(&c); !yield(c.Bytes) {
					return false
				}
			}
			return true
		})
	}}
}

// readRow adds a row from a snapshot. Snapshots are ordered by name, so sortByAge must be called
// after the last row.
func (t *historyTable) readRow(c *canonical.Coder) bool {
	r := new(historyRow)
	var record pastRecord
	codeHistoryKey(c, &r.key)
	coded := c.Bytes
	codePastRecord(c, &record)
	if c.Failed || len(c.Bytes) > 0 || t.rows > 0 && compareHistory(t.root.older.key, r.key) >= 0 {
		return false
	}
	r.packedPast = packedPast{record.id, record.token, string(coded)}
	t.measure(r)
	t.link(r, t.root.older)
	t.list(r.key.name, append(t.of(r.key.name), r))
	return true
}

func (t *historyTable) sortByAge() {
	rows := make([]*historyRow, 0, t.rows)
	for t.rows > 0 {
		rows = append(rows, t.root.newer)
		t.unlink(t.root.newer)
	}
	slices.SortFunc(rows, func(a, b *historyRow) int { return cmp.Compare(a.key.age, b.key.age) })
	for _, r := range rows {
		t.link(r, t.root.older)
	}
}
