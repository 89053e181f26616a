package fsm

import (
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/canonical"
	"github.com/coordd/coordd/fsm/internal/versions"
)

type none struct{}

// deletionBuckets is how many marks tell WATCH that absent names were present in between. Two names in one bucket can only make a transaction fail
// that need not have: never the other way round.
const deletionBuckets = 1024

// state is all that the machine knows: scalars and tables. Everything in it comes from the log, so equal logs make equal states.
type state struct {
	journal
	meter meter

	index       uint64          // last entry applied
	term        uint64          // of that entry
	now         command.Instant // replicated time
	clockOffset int64           // Unix time in ms = now + clockOffset
	tokenBase   uint64          // token = tokenBase + index
	chain       uint64          // the hash chain over what every entry left behind
	clusterID   string
	clusterName string

	names      *flatTable[nameKey, nameRecord]
	waiters    *flatTable[waiterKey, waiterRecord]
	sessions   *table[command.SessionID, sessionRecord]
	results    *flatTable[resultKey, resultRecord]
	belongings *flatTable[belongingKey, none]
	deadlines  *flatTable[deadlineKey, none]
	pending    *flatTable[nameKey, none]       // free names whose next grant waits for the next entry
	dying      *table[command.SessionID, none] // ended sessions that still have something to give back
	deletions  *flatTable[uint32, uint64]      // bucket of names -> revision of its last deletion
	settings   *table[string, string]
	scripts    *table[string, scriptRecord]
	scriptAges *table[uint64, string]
	evalAges   *table[uint64, string]
	holdTables
	versions  *table[uint32, uint64]           // machine version -> log index at which it was raised
	earlyEnds *table[command.SessionID, int64] // live session that agreed to an early end -> how long it must be silent before, in ms
	poolTables
	policyTables
	collectionTables
	popTables
	originTables
	users *table[string, command.User]
	moves *table[string, moveRecord]

	version   uint32      // the newest of versions
	counts    counts      // follows the tables, and is not coded
	forgotten []resultKey // memory for forget
}

func newState() *state {
	s := &state{counts: newCounts(), version: OldestVersion}
	j := &s.journal
	s.names = newFlatTable(j, 1, nameKeys, codeNameRecord)
	s.waiters = newFlatTable(j, 2, waiterKeys, codeWaiterRecord)
	s.sessions = newTable(j, 3, command.Position.Compare, func(c *canonical.Coder, k *command.SessionID, v *sessionRecord) {
		codePosition(c, k)
		codeSessionRecord(c, v)
	})
	s.results = newFlatTable(j, 4, resultKeys, codeResultRecord)
	s.results.redact = redactResult
	s.belongings = newFlatTable(j, 5, belongingKeys, codeNone)
	s.deadlines = newFlatTable(j, 6, deadlineKeys, codeNone)
	s.pending = newFlatTable(j, 7, nameKeys, codeNone)
	s.dying = newTable(j, 8, command.Position.Compare, func(c *canonical.Coder, k *command.SessionID, _ *none) { codePosition(c, k) })
	s.deletions = newFlatTable(j, 9, bucketKeys, (*canonical.Coder).Uint)
	s.settings = newTable(j, 10, strings.Compare, func(c *canonical.Coder, k *string, v *string) {
		c.Text(k)
		c.Text(v)
	})
	s.scripts = newTable(j, 11, strings.Compare, func(c *canonical.Coder, k *string, v *scriptRecord) {
		c.Text(k)
		c.Data(&v.source)
		c.Uint(&v.age)
	})
	s.scriptAges, s.evalAges = newScriptQueue(j, 12), newScriptQueue(j, 46)
	s.holdTables = newHoldTables(j)
	s.earlyEnds = newTable(j, 21, command.Position.Compare, func(c *canonical.Coder, k *command.SessionID, v *int64) {
		codePosition(c, k)
		c.Int(v)
	})
	s.versions = newVersionTable(s)
	s.poolTables = newPoolTables(j)
	s.policyTables = newPolicyTables(j)
	s.collectionTables = newCollectionTables(j)
	s.popTables = newPopTables(j)
	s.originTables = newOriginTables(j)
	s.users = newUserTable(j)
	s.moves = newMoveTable(j)
	s.names.watch = s.counts.name
	s.sessions.watch = s.counts.session
	return s
}

// tables lists every table, in the order in which they lie in a snapshot.
func (s *state) tables() []anyTable {
	first := []anyTable{
		s.names,
		s.waiters,
		s.sessions,
		s.results,
		s.belongings,
		s.deadlines,
		s.pending,
		s.dying,
		s.deletions,
		s.settings,
		s.scripts,
		s.scriptAges,
	}
	return slices.Concat(
		first,
		s.holdTables.list(),
		[]anyTable{s.earlyEnds, s.versions, s.forcing},
		s.poolTables.list(),
		s.collectionTables.list(),
		s.popTables.list(),
		s.policyTables.list(),
		[]anyTable{s.origins, s.originKeys, s.users, s.evalAges},
		[]anyTable{s.moves},
	)
}

// nextRevision gives a revision that no name had before.
func (s *state) nextRevision() uint64 {
	s.revision++
	return s.revision
}

// token is what a grant of the running entry is given.
func (s *state) token() command.Token { return command.Token(s.tokenBase + s.index) }

// deletionBucket is the place of a name's mark. Until machine version 4, a name had the same one in
// every database, so that a deletion in one looked like a change in another.
func (s *state) deletionBucket(key nameKey) uint32 {
	place := key.hash
	if s.atLeast(versions.CompactLocks) {
		place += uint64(key.database) * (deletionBuckets / command.MaxDatabases)
	}
	return uint32(place % deletionBuckets)
}

// revisionOf is the number that changes whenever the name does.
func (s *state) revisionOf(key nameKey) uint64 {
	if record, ok := s.names.get(key); ok && record.holding != holdingNone {
		return record.revision
	}
	mark, _ := s.deletions.get(s.deletionBucket(key))
	return mark
}

// lifeOf is when a Redis value ends by itself, 0 for never, and whether it has. Native holds are
// judged by their own rows; in what look answers of them, deadline is the end of the last.
func (s *state) lifeOf(record nameRecord) (deadline command.Instant, ended bool) {
	return record.deadline, record.deadline != 0 && record.deadline <= s.now
}

// alive reports whether a session exists and its time is not over.
func (s *state) alive(id command.SessionID) bool {
	session, ok := s.sessions.get(id)
	return ok && !session.ended(s.now)
}

// unixMilliseconds is the Unix time of a replicated instant.
func (s *state) unixMilliseconds(at command.Instant) int64 { return int64(at.Add(s.clockOffset)) }

// extendChain closes an entry: the chain then covers everything that the state holds.
func (s *state) extendChain() {
	s.settleSum()
	s.chain = link(s.chain, s.index, uint64(s.now), uint64(s.clockOffset), s.tokenBase, s.revision, xxhash.Sum64String(s.clusterID), xxhash.Sum64String(s.clusterName), s.sum)
}
