package fsm

import (
	"cmp"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/canonical"
	"github.com/coordd/coordd/fsm/internal/ordered"
)

// historyTable has the past holders. Snapshots and the state hash see one row for each, as in any
// table. Every release adds a row and drops one, which would move keys in two trees. So here a
// name has a list of its rows, and all rows are linked by age.
type historyTable struct {
	journal *journal
	// byName has the rows of a name, oldest first. Copies of the tree share these lists: a list may
	// be appended to, but never overwritten.
	byName *ordered.Map[nameKey, []*pastRow]
	ends   pastRow // closes the ring of all rows: newer is the oldest one, and older the newest
	rows   int
	bytes  int64 // its part of the journal's
	undos  []historyChange
}

// pastRow is a row of the history. Only its links change, and copies of the table read none.
type pastRow struct {
	older, newer *pastRow
	hash         uint64
	size         int64 // bytes that the hash covers
	key          historyKey
	packedPast
}

// packedPast is a pastRecord as a snapshot has it. Most are never read again, and in this form they
// take half the memory and give the garbage collector less to follow.
type packedPast struct {
	id    command.WaiterID
	token command.Token
	coded string
}

// pack makes what the rows of all names of a hold share.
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

// historyChange is what is needed to take back a change of one name.
type historyChange struct {
	name           nameKey
	before         []*pastRow
	added, dropped *pastRow // either may be nil
	behind         *pastRow // the row that was next older than the dropped one
}

const historyTableID = 18

func newHistoryTable(j *journal) *historyTable {
	t := &historyTable{journal: j, byName: ordered.NewMap[nameKey, []*pastRow](compareNames)}
	t.ends.older, t.ends.newer = &t.ends, &t.ends
	return t
}

// of lists the rows of a name, oldest first.
func (t *historyTable) of(name nameKey) []*pastRow {
	list, _ := t.byName.Get(name)
	return list
}

// add takes a row that is newer than all others. It returns the row that had to go for it, if any:
// the oldest of a name that has the most, or else the oldest of a full table.
func (t *historyTable) add(r *pastRow) (dropped *pastRow) {
	c := historyChange{name: r.key.name, added: r}
	place := t.byName.Edit(c.name)
	if place != nil {
		c.before = *place
	}
	list := c.before
	if len(list) >= command.MaxHistoryPerLock {
		c.dropped, list = list[0], list[1:]
	}
	if len(list) == cap(list) { // little room: dropped rows stay in memory until it is used up
		list = append(make([]*pastRow, 0, len(list)+len(list)/4+1), list...)
	}
	t.measure(r)
	t.change(c)
	if place != nil {
		*place = append(list, r)
	} else {
		t.list(c.name, append(list, r))
	}
	if t.rows > command.MaxHistory {
		oldest := t.ends.newer
		c = historyChange{name: oldest.key.name, before: t.of(oldest.key.name), dropped: oldest}
		t.change(c)
		t.list(c.name, slices.Clone(c.before[1:]))
	}
	return c.dropped
}

// change links and unlinks the rows by age. Its caller changes the name's list.
func (t *historyTable) change(c historyChange) {
	if c.dropped != nil {
		c.behind = c.dropped.older
		t.unlink(c.dropped)
	}
	if c.added != nil {
		t.link(c.added, t.ends.older)
	}
	if t.journal.recording {
		t.undos = append(t.undos, c)
		t.journal.steps = append(t.journal.steps, t)
	}
}

func (t *historyTable) list(name nameKey, rows []*pastRow) {
	if len(rows) == 0 {
		t.byName.Delete(name)
		return
	}
	t.byName.Set(name, rows)
}

func (t *historyTable) link(r, behind *pastRow) {
	r.older, r.newer = behind, behind.newer
	r.older.newer, r.newer.older = r, r
	t.rows++
	t.bytes += r.size
	t.journal.sum += r.hash
	t.journal.bytes += r.size
	t.journal.written++
}

func (t *historyTable) unlink(r *pastRow) {
	r.older.newer, r.newer.older = r.newer, r.older
	r.older, r.newer = nil, nil // or a list that still has the row would keep all later ones
	t.rows--
	t.bytes -= r.size
	t.journal.sum -= r.hash
	t.journal.bytes -= r.size
	t.journal.written++
}

// measure gives a row its hash and size.
func (t *historyTable) measure(r *pastRow) {
	c := &t.journal.coder
	*c = canonical.Coder{Writing: true, Bytes: append(c.Bytes[:0], historyTableID)}
	r.write(c)
	r.hash, r.size = xxhash.Sum64(c.Bytes), int64(len(c.Bytes))
}

func (r *pastRow) write(c *canonical.Coder) {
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
		t.link(c.dropped, c.behind)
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
		tree.Scan(func(_ nameKey, list []*pastRow) bool {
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

// readRow adds a row from a snapshot. These come by name, so sortByAge must follow the last one.
func (t *historyTable) readRow(c *canonical.Coder) bool {
	r := new(pastRow)
	var record pastRecord
	codeHistoryKey(c, &r.key)
	coded := c.Bytes
	codePastRecord(c, &record)
	if c.Failed || len(c.Bytes) > 0 || t.rows > 0 && compareHistory(t.ends.older.key, r.key) >= 0 {
		return false
	}
	r.packedPast = packedPast{record.id, record.token, string(coded)}
	t.measure(r)
	t.link(r, t.ends.older)
	t.list(r.key.name, append(t.of(r.key.name), r))
	return true
}

func (t *historyTable) sortByAge() {
	rows := make([]*pastRow, 0, t.rows)
	for t.rows > 0 {
		rows = append(rows, t.ends.newer)
		t.unlink(t.ends.newer)
	}
	slices.SortFunc(rows, func(a, b *pastRow) int { return cmp.Compare(a.key.age, b.key.age) })
	for _, r := range rows {
		t.link(r, t.ends.older)
	}
}
