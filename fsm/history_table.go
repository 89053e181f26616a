package fsm

import (
	"encoding/binary"
	"slices"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/canonical"
	"github.com/coordd/coordd/fsm/internal/table"
)

const historyTableID = 18

// historyTable stores past holders. Every release adds the newest row and usually evicts an old
// one, so the rows are stored in the order of their age. Snapshots have them in the order of their
// names.
type historyTable struct {
	rows   *table.Flat[historyKey, pastRecord]
	byName *table.Flat[nameKey, ageList] // derived from rows
	last   historyKey                    // the row that ReadRow has added last
}

// ageList has the ages of a name's past holders, oldest first.
type ageList struct {
	count   uint32
	varints []byte
}

func (l *ageList) push(age uint64) {
	room := make([]byte, 0, len(l.varints)+binary.MaxVarintLen64)
	l.count, l.varints = l.count+1, binary.AppendUvarint(append(room, l.varints...), age)
}

func (l *ageList) pop() (oldest uint64) {
	oldest, size := binary.Uvarint(l.varints)
	l.count, l.varints = l.count-1, l.varints[size:]
	return oldest
}

func newHistoryTable(j *table.Journal) *historyTable {
	byName := table.NewFlat(j, 0, nameKeys, func(c *canonical.Coder, l *ageList) {
		c.Uint32(&l.count)
		c.Data(&l.varints)
	})
	byName.Derived = true
	rows := table.NewFlat(j, historyTableID, historyKeys, codePastRecord)
	return &historyTable{rows: rows, byName: byName}
}

// add inserts a row that is newer than all others. It evicts the name's oldest row if the name is
// at its limit, or else the oldest row of a full table. It returns the age of that row, or 0.
func (t *historyTable) add(key historyKey, past *pastRecord) (evicted uint64) {
	ages, _ := t.byName.Get(key.name)
	if ages.count >= command.MaxHistoryPerLock {
		evicted = ages.pop()
		t.rows.Remove(historyKey{key.name, evicted})
	}
	ages.push(key.age)
	t.byName.Put(key.name, ages)
	t.rows.Put(key, *past)
	if t.rows.Len() <= command.MaxHistory {
		return evicted
	}
	return t.evictOldest()
}

// evictOldest removes the oldest row and returns its age.
func (t *historyTable) evictOldest() uint64 {
	oldest, _ := t.rows.FirstKey()
	t.rows.Remove(oldest)
	if ages, _ := t.byName.Get(oldest.name); ages.count == 1 {
		t.byName.Remove(oldest.name)
	} else {
		ages.pop()
		t.byName.Put(oldest.name, ages)
	}
	return oldest.age
}

// historyReader reads a historyTable.
type historyReader struct {
	rows   *table.FlatReader[historyKey, pastRecord]
	byName *table.FlatReader[nameKey, ageList]
}

func (t *historyTable) reader(v *table.View) historyReader {
	return historyReader{t.rows.Reader(v), t.byName.Reader(v)}
}

// each walks the past holders of a name, newest first, until yield returns false.
func (t historyReader) each(name nameKey, yield func(pastRecord) bool) {
	t.eachRow(name, func(_ historyKey, past pastRecord) bool { return yield(past) })
}

// eachRow is each with the keys. yield may replace the row that it is given.
func (t historyReader) eachRow(name nameKey, yield func(historyKey, pastRecord) bool) {
	ages := make([]uint64, 0, command.MaxHistoryPerLock)
	for list, _ := t.byName.Get(name); list.count > 0; {
		ages = append(ages, list.pop())
	}
	for _, age := range slices.Backward(ages) {
		key := historyKey{name, age}
		if past, _ := t.rows.Get(key); !yield(key, past) {
			return
		}
	}
}

// ID implements table.Table.
func (t *historyTable) ID() byte { return historyTableID }

// Snapshot implements table.Table.
func (t *historyTable) Snapshot() table.Snapshot {
	var view table.View
	frozen := t.reader(&view)
	view.Freeze()
	each := func(yield func([]byte) bool) {
		own := new(table.View) // a snapshot may be written several times at once
		r := historyReader{frozen.rows.Reader(own), frozen.byName.Reader(own)}
		var c canonical.Coder
		for name, ages := range r.byName.All {
			for ages.count > 0 {
				key := historyKey{name, ages.pop()}
				past, _ := r.rows.Get(key)
				c = canonical.Coder{Writing: true, Bytes: c.Bytes[:0]}
				codeHistoryKey(&c, &key)
				codePastRecord(&c, &past)
				if !yield(c.Bytes) {
					return
				}
			}
		}
	}
	return table.Snapshot{ID: historyTableID, Rows: t.rows.Len(), Each: each}
}

// ReadRow implements table.Table.
func (t *historyTable) ReadRow(c *canonical.Coder) bool {
	var key historyKey
	var past pastRecord
	codeHistoryKey(c, &key)
	codePastRecord(c, &past)
	if c.Failed || len(c.Bytes) > 0 || t.rows.Len() > 0 && compareHistory(t.last, key) >= 0 {
		return false
	}
	ages, _ := t.byName.Get(key.name)
	ages.push(key.age)
	t.byName.Put(key.name, ages)
	_, sameAge := t.rows.Put(key, past)
	t.last = key
	return !sameAge && ages.count <= command.MaxHistoryPerLock
}
