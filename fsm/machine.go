package fsm

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/canonical"
)

// machine is the implementation of Machine.
type machine struct {
	Machine

	mu     stateLock
	state  *state
	hashes hashHistory
	entry  entryContext

	ignoresHashes bool

	effects effects // of the command that runs
	decoder command.Decoder
	texts   canonical.Arena // for the holders in events

	// Not state: nothing that Apply does depends on them.
	bytes    atomic.Int64 // of the state after the last entry
	memory   publishedUsage
	gone     goneWaiters
	programs programs
	reads    readCaches
	tracer   tracer
	running  int // place of the newest command of the entry, from 1; see InterruptedAt
}

// Applied is what one entry did.
type Applied struct {
	Index       uint64
	Now         command.Instant
	TermMatched bool            // false: the entry was sealed in another term than Raft gave it, and nothing of it was run
	Replies     []command.Reply // one for each command; ReplyAgain means: not run, propose it anew under the same request id
	Events      []Event
	Long        []int // places of the commands that did the work of 64 plain ones, or more
	Fatal       error // the node must stop, with this sentence: going on would make its state another one

	Pools        []PoolObservation // for metrics
	Skipped      []string          // the name of each acquire that a minimum hold time has refused
	UsersChanged bool              // see Machine.Users
}

// entryContext is what lasts for one entry.
type entryContext struct {
	// granted has the names that got an exclusive owner in this entry, and members those of
	// collections, whether or not they are still there.
	granted map[nameKey]none
	members map[memberKey]none
	// blocked has the lanes with a command that was answered "again": their later commands are too.
	blocked  map[lane]none
	events   []Event
	long     []int   // see Applied.Long
	longWork int     // of those commands, in rows
	told     int     // bytes of the values that have ended
	grants   []grant // whose replies are not written yet
	fatal    error   // an op of a format that this build does not know
	swept    int     // places in queues that were given up before its first command
	crowded  nameKey // the name that was last found with too many ended holds for one entry
	memory   Usage   // of the state before the entry

	observed     []PoolObservation
	skipped      []string // see Applied.Skipped
	usersChanged bool
	raiseAbove   command.Token // the highest RaiseTokens so far

	reusable bool // whoever got the events is done with them
}

// maxReusedEvents bounds the memory that stays after a large entry, to about 2 MiB.
const maxReusedEvents = 8192

// dropLargeBuffers releases the scratch memory of a large entry.
func (m *machine) dropLargeBuffers() {
	if e := &m.effects; max(cap(e.changes.list), cap(e.changes.former), cap(e.members),
		cap(e.freed), cap(e.keyed.room)) > maxReusedEvents {
		*e = effects{}
	}
	if c := &m.entry; len(c.granted)+len(c.members) > maxReusedEvents {
		c.granted, c.members = nil, nil
	}
	if cap(m.entry.events) > maxReusedEvents {
		m.entry.events = nil
	}
}

// reset starts another entry. The maps keep their memory; the events of the last entry belong to whoever got them.
func (c *entryContext) reset() {
	clear(c.granted)
	clear(c.members)
	clear(c.blocked)
	clear(c.grants)
	c.grants = c.grants[:0]
	if c.reusable {
		clear(c.events)
		c.events = c.events[:0]
	} else {
		c.events = make([]Event, 0, len(c.events))
	}
	c.reusable, c.fatal, c.observed, c.usersChanged = false, nil, nil, false
	c.crowded, c.long, c.longWork, c.told, c.swept = nameKey{}, nil, 0, 0, 0
	c.raiseAbove, c.skipped = 0, nil
}

// grant notes that a name got an owner.
func (c *entryContext) grant(key nameKey) {
	if c.granted == nil {
		c.granted = make(map[nameKey]none)
	}
	c.granted[key] = none{}
}

// grantMembers notes that members of collections got an owner.
func (c *entryContext) grantMembers(keys []memberKey) {
	if c.members == nil && len(keys) > 0 {
		c.members = make(map[memberKey]none)
	}
	for _, key := range keys {
		c.members[key] = none{}
	}
}

// hasGranted reports whether a name got an owner in this entry.
func (c *entryContext) hasGranted(key nameKey) bool {
	_, already := c.granted[key]
	return already
}

// block lets the later commands of a lane wait for the next entry, so that they keep their order.
func (c *entryContext) block(from lane) {
	if c.blocked == nil {
		c.blocked = make(map[lane]none)
	}
	c.blocked[from] = none{}
}

func (c *entryContext) isBlocked(from lane) bool {
	_, blocked := c.blocked[from]
	return blocked && from.number != 0
}

// lane is a connection of a node: the node's session and its number there.
type lane struct {
	session command.SessionID
	number  uint64
}

// Apply runs the entry that Raft committed at this index in this term. Its outcome depends on nothing but the state and its arguments.
func (h *Machine) Apply(index, term uint64, data []byte) Applied {
	m := machineOf(h)
	return m.ApplyDraft(index, term, data).Finish()
}

// ApplyDraft is Apply for a caller that may not need the replies, or not at once.
func (h *Machine) ApplyDraft(index, term uint64, data []byte) Draft {
	m := machineOf(h)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.running = 0
	m.tracer.reset()
	m.tracer.TokenBase = m.state.tokenBase
	entry, err := m.decoder.Decode(data)
	defer m.decoder.Reset()
	var unknown *command.UnknownFormatError
	if errors.As(err, &unknown) {
		fatal := fmt.Errorf("log index %d: %w", index, err)
		return Draft{Applied: Applied{Index: index, Now: m.state.now, Fatal: fatal}}
	}
	s := m.state
	s.index, s.term = index, term
	applied := Draft{Applied: Applied{Index: index, TermMatched: err == nil && entry.Term == term}}
	applied.Replies = make([]command.Reply, len(entry.Commands))
	if applied.TermMatched {
		applied.Fatal = m.run(entry, applied.Replies)
		applied.Events, applied.grants = m.entry.events, slices.Clone(m.entry.grants)
		applied.Long, applied.Pools = m.entry.long, m.entry.observed
		applied.UsersChanged, applied.Skipped = m.entry.usersChanged, m.entry.skipped
		m.gone.notice(applied.Events)
		m.dropLargeBuffers()
	} else {
		m.entry.events = nil // those of the entry before may still be in use
		for i := range applied.Replies {
			applied.Replies[i] = command.Again()
		}
	}
	applied.Now = s.now
	s.extendChain()
	m.bytes.Store(s.journal.Bytes())
	m.memory.store(s.memoryUsage())
	m.hashes.add(index, s.chain)
	return applied
}

// ReuseEvents lets the next entry overwrite the list of events that Apply returned last, which
// saves much of the memory that a command allocates. Copies of single events stay valid. Only the
// goroutine that calls Apply may call it.
func (h *Machine) ReuseEvents() {
	m := machineOf(h)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.entry.reusable = true
}

// run carries out a whole entry. It returns an error only when this machine turns out to differ from its leader's.
func (m *machine) run(entry command.Entry, replies []command.Reply) error {
	s := m.state
	s.now = max(s.now, entry.Now)
	m.entry.reset()
	s.hints.forget() // they save effort, and a restored replica does not have them
	m.entry.memory = s.memoryUsage()
	m.grantPending()
	m.grantPools()
	m.returnUnclaimedPops()
	for i, c := range entry.Commands {
		m.running = i + 1
		if tick, ok := c.Op.(command.Tick); ok && !m.ignoresHashes {
			if err := m.hashes.check(tick, s.index); err != nil {
				return err
			}
		}
		replies[i] = m.runCommand(c, uint32(i))
		if m.entry.fatal != nil {
			return m.entry.fatal
		}
	}
	m.reclaim(len(entry.Commands))
	m.applyTokenRaise()
	return nil
}

// Now is the replicated instant of the applied state.
func (h *Machine) Now() command.Instant {
	m := machineOf(h)
	s := m.read()
	defer s.close()
	return s.now
}

// AppliedIndex is the log index of the last entry that the machine ran.
func (h *Machine) AppliedIndex() uint64 {
	m := machineOf(h)
	s := m.read()
	defer s.close()
	return s.index
}

// Hash is the log index of the last entry applied and the hash chain over all changes of the state up to it.
func (h *Machine) Hash() (index, hash uint64) {
	m := machineOf(h)
	s := m.read()
	defer s.close()
	return s.index, s.chain
}

// ClockOffset is Unix time minus replicated time, in milliseconds.
func (h *Machine) ClockOffset() int64 {
	m := machineOf(h)
	s := m.read()
	defer s.close()
	return s.clockOffset
}

// Identity is the cluster's id and name; empty before the first entry.
func (h *Machine) Identity() (clusterID, clusterName string) {
	m := machineOf(h)
	s := m.read()
	defer s.close()
	return s.clusterID, s.clusterName
}

// NextDeadline is the nearest instant at which something ends by itself.
func (h *Machine) NextDeadline() (at command.Instant, ok bool) {
	m := machineOf(h)
	s := m.read()
	defer s.close()
	return s.nextExpiry()
}

// HasWork reports that an Expire command would do something at once: grants are pending, ends are due, or a session's locks are being released.
func (h *Machine) HasWork() bool {
	m := machineOf(h)
	s := m.read()
	defer s.close()
	at, ok := s.nextExpiry()
	return s.pending.Len() > 0 || s.poolsWait.Len() > 0 || s.dying.Len() > 0 ||
		s.garbage.Len() > 0 || s.historyTooLarge() || ok && at <= s.now
}

// SessionAlive reports whether the session exists and its time is not over.
func (h *Machine) SessionAlive(id command.SessionID) bool {
	m := machineOf(h)
	s := m.read()
	defer s.close()
	return s.alive(id)
}

// SmallestSessionTTL is the shortest TTL of a live session in milliseconds; ok is false when there is none.
func (h *Machine) SmallestSessionTTL() (milliseconds int64, ok bool) {
	m := machineOf(h)
	s := m.read()
	defer s.close()
	return s.counts.shortestTTL, s.counts.shortestTTL != 0
}

// Counts is how many sessions, names held natively, names and waiters there are, those included whose end has come and is not carried out yet.
func (h *Machine) Counts() (sessions, locks, names, waiters int) {
	m := machineOf(h)
	s := m.read()
	defer s.close()
	return s.sessions.Len(), s.counts.locks, s.names.Len(), s.waiters.Len()
}

// StateBytes is about how many bytes a snapshot of the state would have. It holds nobody up.
//
//go:noinline
func (h *Machine) StateBytes() int64 {
	m := machineOf(h)
	return m.bytes.Load()
}

// Queues tells the name of each queue once for every waiter in it. It holds nobody up.
func (h *Machine) Queues(tell func(name command.Name)) {
	m := machineOf(h)
	s := m.readFrozen()
	s.waiters.All(func(k waiterKey, _ waiterRecord) bool {
		tell(k.name.name())
		return true
	})
}

func (s *reader) nextDeadline() (command.Instant, bool) {
	key, ok := s.firstDeadline()
	if pop, _, served := s.popDeadlines.First(); served && (!ok || pop.at < key.at) {
		return pop.at, true
	}
	return key.at, ok
}
