package table

import (
	"github.com/coordd/coordd/fsm/internal/canonical"
	"github.com/coordd/coordd/fsm/internal/paged"
)

// Table is what a snapshot needs from a table of any kind.
type Table interface {
	// ID identifies the table in snapshots and in the hashes of its rows.
	ID() byte
	// Snapshot copies the table in constant time.
	Snapshot() Snapshot
	// ReadRow adds a row of a snapshot. It returns false if the row is malformed or out of order.
	ReadRow(c *canonical.Coder) bool
}

// Snapshot is a table as it was at one moment. Each may run while the table changes.
type Snapshot struct {
	ID   byte
	Rows int
	Each func(yield func(encoded []byte) bool)
}

// Journal sees every change of its tables. It keeps the sum of the hashes of all rows, and the
// records that undo the running command.
//
// The sum depends only on the rows, so an undone command leaves no trace in it, and a snapshot can
// be checked against it.
type Journal struct {
	view        View
	rowOverhead func(id byte) int64
	sum         uint64
	bytes       int64
	overhead    int64
	written     int
	unsummed    []summer
	changedMaps []interface{ forgetUndo() } // those with undo records
	recording   bool
	steps       []step // the recorded changes, in order
	coder       canonical.Coder
}

// NewJournal returns the journal of an empty state. meter may be nil. rowOverhead returns the
// memory that a row of a table needs in addition to its bytes.
func NewJournal(meter Meter, rowOverhead func(id byte) int64) *Journal {
	return &Journal{view: View{Meter: meter}, rowOverhead: rowOverhead}
}

// step is one recorded change. The rows are those of a Flat; a Map keeps its own records.
type step struct {
	table    undoer
	old, new paged.Row
}

// undoer is a table that undoes its newest change.
type undoer interface{ undo(*step) }

// record adds a step, in which the caller may set the rows.
func (j *Journal) record(table undoer) *step {
	last := len(j.steps)
	if last == cap(j.steps) {
		j.steps = doubled(j.steps)
	}
	j.steps = j.steps[:last+1]
	j.steps[last].table = table
	return &j.steps[last]
}

// summer is a table with rows that are not part of the sum yet.
type summer interface {
	addFresh(c *canonical.Coder) (sum uint64)
}

// View returns the view of the goroutine that changes the tables. It cannot be frozen.
func (j *Journal) View() *View { return &j.view }

// Sum returns the sum of the hashes of all rows, modulo 2^64. It is exact after Settle.
func (j *Journal) Sum() uint64 { return j.sum }

// Bytes returns the encoded size of all rows. It is exact after Settle.
func (j *Journal) Bytes() int64 { return j.bytes }

// Overhead returns the memory of all rows in addition to Bytes.
func (j *Journal) Overhead() int64 { return j.overhead }

// Changes returns a count that rises with every write, removal and rollback.
func (j *Journal) Changes() int { return j.written }

// Settle hashes the rows of each Map that were written since the last call and still exist.
func (j *Journal) Settle() {
	for _, table := range j.unsummed {
		j.sum += table.addFresh(&j.coder)
	}
	clear(j.unsummed)
	j.unsummed = j.unsummed[:0]
}

// Begin starts recording changes.
func (j *Journal) Begin() { j.recording = true }

// Recording reports whether Begin was called and End was not.
func (j *Journal) Recording() bool { return j.recording }

// Mark returns the number of recorded changes, for RollBackTo.
func (j *Journal) Mark() int { return len(j.steps) }

// RollBackTo undoes the changes after a mark, newest first. It is not metered.
func (j *Journal) RollBackTo(mark int) {
	for i := len(j.steps) - 1; i >= mark; i-- {
		j.steps[i].table.undo(&j.steps[i])
	}
	clear(j.steps[mark:])
	j.steps = j.steps[:mark]
	j.written++
}

// End stops recording and keeps the changes that were not undone.
func (j *Journal) End() {
	j.recording = false
	for _, table := range j.changedMaps {
		table.forgetUndo()
	}
	j.steps, j.changedMaps = emptied(j.steps), j.changedMaps[:0]
}

// maxKeptRecords is the capacity above which a scratch list is not reused.
const maxKeptRecords = 8192

func emptied[T any](list []T) []T {
	if cap(list) > maxKeptRecords {
		return nil
	}
	clear(list)
	return list[:0]
}

// doubled grows a full list. By itself, append would copy a long one five times over.
func doubled[T any](list []T) []T {
	if len(list) < cap(list) {
		return list
	}
	return append(make([]T, 0, max(4, 2*len(list))), list...)
}
