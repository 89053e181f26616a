package fsm

import (
	"sync"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/table"
)

// reader is read-only access to the state, for one goroutine. Apply has one within the state. All
// other code gets its own from machine.read, with a copy of the scalars and with its own meter and
// scratch memory, so that nothing it does can change the outcome of a command.
type reader struct {
	scalars
	tableReaders
	meter meter

	// These are set only outside Apply.
	view   table.View
	mu     *stateLock
	pool   *sync.Pool
	frozen bool // it reads a copy and has released the lock
}

// stateLock guards the state. It has no RLock method, because even a lookup in the state's own
// tables changes their caches. Shared access goes through machine.read.
type stateLock struct {
	rw       sync.RWMutex
	freezing sync.Mutex // taken by readers, which hold rw too
}

func (l *stateLock) Lock()   { l.rw.Lock() }
func (l *stateLock) Unlock() { l.rw.Unlock() }

// read returns a reader of the applied state. Apply waits until the reader is closed or frozen.
func (m *machine) read() *reader {
	m.mu.rw.RLock()
	r, reused := m.state.readers.Get().(*reader)
	if !reused {
		r = &reader{mu: &m.mu, pool: m.state.readers}
		r.view.Meter = &r.meter
		r.tableReaders = m.state.newTableReaders(&r.view)
	}
	r.scalars = m.state.scalars
	return r
}

// readFrozen returns a reader that does not block Apply and need not be closed.
func (m *machine) readFrozen() *reader {
	r := m.read()
	r.freeze()
	return r
}

// freeze moves the reader to a copy of the state and lets Apply continue. It takes constant time,
// and may be called during an iteration.
func (s *reader) freeze() {
	s.mu.freezing.Lock()
	s.view.Freeze()
	s.mu.freezing.Unlock()
	s.frozen = true
	s.mu.rw.RUnlock()
}

func (s *reader) close() {
	if !s.frozen {
		s.mu.rw.RUnlock()
		s.meter = meter{}
		s.pool.Put(s)
	}
}

// tableReaders has the tables that reads use.
type tableReaders struct {
	history      historyReader
	acquires     *table.FlatReader[command.WaiterID, acquireRecord]
	belongings   *table.FlatReader[belongingKey, none]
	blame        *table.MapReader[string, blameRecord]
	conditions   *table.MapReader[workerKey, conditionRecord]
	deadlines    *table.FlatReader[deadlineKey, none]
	deletions    *table.FlatReader[uint32, uint64]
	dying        *table.MapReader[command.SessionID, none]
	earlyEnds    *table.MapReader[command.SessionID, int64]
	ends         *table.MapReader[command.SessionID, endRecord]
	garbage      *table.MapReader[uint64, none]
	holders      *table.FlatReader[waiterKey, none]
	items        *table.FlatReader[itemKey, []byte]
	jobDeadlines *table.FlatReader[jobDeadline, jobRow]
	jobs         *table.FlatReader[markKey, jobRecord]
	marks        *table.FlatReader[markKey, markRecord]
	runs         *table.FlatReader[command.WaiterID, runRecord]
	skipped      *table.FlatReader[command.WaiterID, none]
	statuses     *table.FlatReader[markKey, jobStatus]
	loads        *table.MapReader[chunkKey, []loadRecord]
	locks        *table.FlatReader[nameKey, lockRecord]
	losses       *table.FlatReader[lossKey, lossRecord]
	members      *table.FlatReader[memberKey, memberRecord]
	memberships  *table.MapReader[membershipKey, none]
	minimumEnds  *table.FlatReader[deadlineKey, none]
	moves        *table.MapReader[string, moveRecord]
	names        *table.FlatReader[nameKey, nameRecord]
	owners       *table.FlatReader[ownerKey, none]
	parked       *table.MapReader[pinKey, parkRecord]
	partitions   *table.MapReader[chunkKey, chunkRecord]
	pending      *table.FlatReader[nameKey, none]
	policies     *table.MapReader[string, policyRecord]
	pools        *table.MapReader[string, poolRecord]
	poolsWait    *table.MapReader[string, none]
	popDeadlines *table.MapReader[popDeadlineKey, none]
	pops         *table.MapReader[command.WaiterID, popRecord]
	preparations *table.MapReader[preparationKey, preparationRecord]
	results      *table.FlatReader[resultKey, resultRecord]
	scores       *table.FlatReader[scoreKey, none]
	scripts      *table.MapReader[string, scriptRecord]
	sessionPops  *table.MapReader[sessionPopKey, none]
	sessions     *table.MapReader[command.SessionID, sessionRecord]
	settings     *table.MapReader[string, string]
	starting     *table.MapReader[workerKey, startRecord]
	shares       *table.MapReader[workerKey, command.Instant]
	streaks      *table.MapReader[workerKey, streakRecord]
	poolStreaks  *table.MapReader[string, poolStreaksRecord]
	outageLosses *table.MapReader[string, []lostWorker]
	targets      *table.MapReader[string, targetRecord]
	trust        *table.MapReader[string, trustRecord]
	users        *table.MapReader[string, command.User]
	versions     *table.MapReader[uint32, uint64]
	waiters      *table.FlatReader[waiterKey, waiterRecord]
	workers      *table.MapReader[workerKey, workerRecord]
}

func (s *state) newTableReaders(v *table.View) tableReaders {
	return tableReaders{
		history:      s.history.reader(v),
		acquires:     s.acquires.Reader(v),
		belongings:   s.belongings.Reader(v),
		blame:        s.blame.Reader(v),
		conditions:   s.conditions.Reader(v),
		deadlines:    s.deadlines.Reader(v),
		deletions:    s.deletions.Reader(v),
		dying:        s.dying.Reader(v),
		earlyEnds:    s.earlyEnds.Reader(v),
		ends:         s.ends.Reader(v),
		garbage:      s.garbage.Reader(v),
		holders:      s.holders.Reader(v),
		items:        s.items.Reader(v),
		jobDeadlines: s.jobDeadlines.Reader(v),
		jobs:         s.jobs.Reader(v),
		marks:        s.marks.Reader(v),
		runs:         s.runs.Reader(v),
		skipped:      s.skipped.Reader(v),
		statuses:     s.statuses.Reader(v),
		loads:        s.loads.Reader(v),
		locks:        s.locks.Reader(v),
		losses:       s.losses.Reader(v),
		members:      s.members.Reader(v),
		memberships:  s.memberships.Reader(v),
		minimumEnds:  s.minimumEnds.Reader(v),
		moves:        s.moves.Reader(v),
		names:        s.names.Reader(v),
		owners:       s.owners.Reader(v),
		parked:       s.parked.Reader(v),
		partitions:   s.partitions.Reader(v),
		pending:      s.pending.Reader(v),
		policies:     s.policies.Reader(v),
		pools:        s.pools.Reader(v),
		poolsWait:    s.poolsWait.Reader(v),
		popDeadlines: s.popDeadlines.Reader(v),
		pops:         s.pops.Reader(v),
		preparations: s.preparations.Reader(v),
		results:      s.results.Reader(v),
		scores:       s.scores.Reader(v),
		scripts:      s.scripts.Reader(v),
		sessionPops:  s.sessionPops.Reader(v),
		sessions:     s.sessions.Reader(v),
		settings:     s.settings.Reader(v),
		starting:     s.starting.Reader(v),
		shares:       s.shares.Reader(v),
		streaks:      s.streaks.Reader(v),
		poolStreaks:  s.poolStreaks.Reader(v),
		outageLosses: s.outageLosses.Reader(v),
		targets:      s.targets.Reader(v),
		trust:        s.trust.Reader(v),
		users:        s.users.Reader(v),
		versions:     s.versions.Reader(v),
		waiters:      s.waiters.Reader(v),
		workers:      s.workers.Reader(v),
	}
}
