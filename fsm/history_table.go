package fsm

import (
	"encoding/binary"
	"slices"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/canonical"
)

const historyTableID = 18

// historyTable stores past holders. Every release adds the newest row and usually evicts an old
// one, so the rows are stored in the order of their age. Snapshots have them in the order of their
// names.
type historyTable struct {
	rows   *flatTable[historyKey, pastRecord]
	byName *flatTable[nameKey, ageList] // derived from rows
	last   historyKey                   // the row that readRow has added last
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

func newHistoryTable(j *journal) *historyTable {
	byName := newFlatTable(j, 0, nameKeys, func(c *canonical.Coder, l *ageList) {
		c.Uint32(&l.count)
		c.Data(&l.varints)
	})
	byName.derived = true
	rows := newFlatTable(j, historyTableID, historyKeys, codePastRecord)
	return &historyTable{rows: rows, byName: byName}
}

// add inserts a row that is newer than all others. It evicts the name's oldest row if the name is
// at its limit, or else the oldest row of a full table. It returns the age of that row, or 0.
func (t *historyTable) add(key historyKey, past *pastRecord) (evicted uint64) {
	ages, _ := t.byName.get(key.name)
	if ages.count >= command.MaxHistoryPerLock {
		evicted = ages.pop()
		t.rows.remove(historyKey{key.name, evicted})
	}
	ages.push(key.age)
	t.byName.put(key.name, ages)
	t.rows.put(key, *past)
	if t.rows.len() <= command.MaxHistory {
		return evicted
	}
	oldest, _ := t.rows.firstKey()
	t.rows.remove(oldest)
	if ages, _ = t.byName.get(oldest.name); ages.count == 1 {
		t.byName.remove(oldest.name)
	} else {
		ages.pop()
		t.byName.put(oldest.name, ages)
	}
	return oldest.age
}

// each walks the past holders of a name, newest first, until yield returns false.
func (t *historyTable) each(name nameKey, yield func(pastRecord) bool) {
	ages := make([]uint64, 0, command.MaxHistoryPerLock)
	for list, _ := t.byName.get(name); list.count > 0; {
		ages = append(ages, list.pop())
	}
	for _, age := range slices.Backward(ages) {
		if past, _ := t.rows.get(historyKey{name, age}); !yield(past) {
			return
		}
	}
}

func (t *historyTable) tableID() byte { return historyTableID }

func (t *historyTable) share(from anyTable) {
	t.rows.share(from.(*historyTable).rows)
	t.byName.share(from.(*historyTable).byName)
}

func (t *historyTable) copyForSnapshot() frozenTable {
	rows, byName := t.rows.frozen(), t.byName.frozen()
	return frozenTable{id: historyTableID, rows: rows.len(), each: func(yield func([]byte) bool) {
		d := rows.decoder()
		var c canonical.Coder
		byName.all(func(name nameKey, ages ageList) bool {
			for ages.count > 0 {
				d.key = historyKey{name, ages.pop()}
				if d.value, _ = rows.get(d.key); !yield(d.encode(&c)[1:]) {
					return false
				}
			}
			return true
		})
	}}
}

func (t *historyTable) readRow(c *canonical.Coder) bool {
	var key historyKey
	var past pastRecord
	codeHistoryKey(c, &key)
	codePastRecord(c, &past)
	if c.Failed || len(c.Bytes) > 0 || t.rows.len() > 0 && compareHistory(t.last, key) >= 0 {
		return false
	}
	ages, _ := t.byName.get(key.name)
	ages.push(key.age)
	t.byName.put(key.name, ages)
	_, sameAge := t.rows.put(key, past)
	t.last = key
	return !sameAge && ages.count <= command.MaxHistoryPerLock
}
