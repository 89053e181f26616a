package fsm

import (
	"cmp"
	"math"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/canonical"
	"github.com/coordd/coordd/fsm/internal/paged"
	"github.com/coordd/coordd/fsm/internal/table"
)

// jobTables are the tables of scheduled jobs.
type jobTables struct {
	marks        *table.Flat[markKey, markRecord]
	jobDeadlines *table.Flat[jobDeadline, jobRow] // one for each row of marks, jobs and skipped
	jobs         *table.Flat[markKey, jobRecord]  // the keys have no tick
	runs         *table.Flat[command.WaiterID, runRecord]
	skipped      *table.Flat[command.WaiterID, none] // waits that have recently ended with DONE
	statuses     *table.Flat[markKey, jobStatus]     // the keys have no tick
	statusIndex  *statusIndex
	jobWaits     *table.Flat[jobWaitKey, none]
}

func newJobTables(s *state) jobTables {
	t := jobTables{
		marks:        table.NewFlat(s.journal, 53, markKeys, codeMarkRecord),
		jobDeadlines: table.NewFlat(s.journal, 54, jobDeadlineKeys, codeJobRow),
		jobs:         table.NewFlat(s.journal, 55, markKeys, codeJobRecord),
		runs:         table.NewFlat(s.journal, 57, positionKeys, codeRunRecord),
		skipped:      table.NewFlat(s.journal, 58, positionKeys, codeNone),
		statuses:     table.NewFlat(s.journal, 64, markKeys, codeJobStatus),
		statusIndex:  newStatusIndex(),
		jobWaits:     table.NewFlat(s.journal, 65, jobWaitKeys, codeNone),
	}
	t.marks.Watch = func(key markKey, before, after *markRecord) {
		count := &s.counts.marks
		if key.isReservation() {
			count = &s.counts.reservations
		}
		if before != nil {
			*count--
		}
		if after != nil {
			*count++
		}
	}
	t.statuses.Watch = t.statusIndex.watch
	t.statuses.Uncounted = func(*jobStatus) bool { return true }
	return t
}

// markKey orders marks by their prefix: the hash of the job, reservationBit, and 31 bits of the
// hash of the tick. The marks of a job are adjacent, so their number is a difference of two ranks.
type markKey struct {
	prefix    paged.Prefix
	job, tick string
}

// reservationBit is set in the key of a row that only keeps the room for the mark of a lost run.
// That of a period has no tick.
const reservationBit = 1 << 31

var markKeys = newKeys(
	func(k markKey) (paged.Prefix, bool) { return k.prefix, false }, compareMarks, codeMarkKey)

func jobKeyOf(job string) markKey {
	return markKey{prefix: paged.Prefix{High: xxhash.Sum64String(job)}, job: job}
}

func markKeyOf(job, tick string) markKey {
	key := jobKeyOf(job)
	if tick != "" {
		key.prefix.Low, key.tick = uint32(xxhash.Sum64String(tick)>>33), tick
	}
	return key
}

func (k markKey) reservation() markKey {
	k.prefix.Low |= reservationBit
	return k
}

// name returns the name by which an operator selects the row.
func (k markKey) name() string {
	if k.tick == "" {
		return k.job
	}
	return command.MarkName(k.job, k.tick)
}

func (k markKey) isReservation() bool { return k.prefix.Low&reservationBit != 0 }

func compareMarks(a, b markKey) int {
	if a.prefix != b.prefix {
		return comparePrefixes(a.prefix, b.prefix)
	}
	return cmp.Or(strings.Compare(a.job, b.job), strings.Compare(a.tick, b.tick))
}

func comparePrefixes(a, b paged.Prefix) int {
	return cmp.Or(cmp.Compare(a.High, b.High), cmp.Compare(a.Low, b.Low))
}

func codeMarkKey(c *canonical.Coder, k *markKey) {
	reserved := k.isReservation()
	c.Text(&k.job)
	c.Text(&k.tick)
	c.Bool(&reserved)
	if !c.Writing {
		*k = markKeyOf(k.job, k.tick)
		if reserved {
			*k = k.reservation()
		}
	}
}

// markRecord is the mark of a tick. Its deadline also tells when it was written.
type markRecord struct{ deadline jobDeadline }

func codeMarkRecord(c *canonical.Coder, r *markRecord) { codeJobDeadline(c, &r.deadline) }

// jobRecord is the last success of a job. After an operator has removed all of the job's marks, it
// stays for a short time to recognize the repetitions of the last JobDone.
type jobRecord struct {
	expires command.Instant
	// deadline may be before expires. It is moved only when it passes, which saves each run two
	// writes.
	deadline jobDeadline
	began    int64 // the latest of a successful call with a period, or 0; see beganOffset

	// These describe the success with the highest token.
	token    command.Token
	tick     string
	period   int64
	unixMs   int64
	revision uint64 // of the state then; 0 if there is no success to show
}

// success returns what the record knows of the job's last success.
func (r *jobRecord) success() endedRun {
	return endedRun{pastRun: pastRun{RunSucceeded, r.tick, r.period}, token: r.token, unixMs: r.unixMs}
}

func codeJobRecord(c *canonical.Coder, r *jobRecord) {
	c.Int((*int64)(&r.expires))
	codeJobDeadline(c, &r.deadline)
	c.Int(&r.began)
	c.Uint((*uint64)(&r.token))
	c.Text(&r.tick)
	c.Int(&r.period)
	c.Int(&r.unixMs)
	c.Uint(&r.revision)
}

// runRecord belongs to an acquire of a job that waits or holds, and reserves the room for its mark.
type runRecord struct {
	job, tick string
	period    int64
	began     int64 // 0 for a tick
}

func codeRunRecord(c *canonical.Coder, r *runRecord) {
	c.Text(&r.job)
	c.Text(&r.tick)
	c.Int(&r.period)
	c.Int(&r.began)
}

// jobDeadline is when a row ends. The revision of the state makes it unique.
type jobDeadline struct {
	at       command.Instant
	revision uint64
}

var jobDeadlineKeys = newKeys(
	func(k jobDeadline) (paged.Prefix, bool) {
		low := uint32(min(k.revision, math.MaxUint32))
		return paged.Prefix{High: uint64(k.at) ^ 1<<63, Low: low}, low < math.MaxUint32
	},
	func(a, b jobDeadline) int {
		return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.revision, b.revision))
	},
	codeJobDeadline)

func codeJobDeadline(c *canonical.Coder, k *jobDeadline) {
	c.Int((*int64)(&k.at))
	c.Uint(&k.revision)
}

// jobRow refers to a row by the prefix of its key, so that a mark stores its names only once.
type jobRow struct {
	table  jobTable
	prefix paged.Prefix
}

type jobTable byte

const (
	inMarks jobTable = iota
	inJobs
	inSkipped
)

func codeJobRow(c *canonical.Coder, r *jobRow) {
	c.Byte((*byte)(&r.table), byte(inSkipped))
	c.Uint(&r.prefix.High)
	c.Uint32(&r.prefix.Low)
}
