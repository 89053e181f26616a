package fsm

import (
	"cmp"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/canonical"
	"github.com/coordd/coordd/fsm/internal/table"
)

// popRecord is a blocking pop that waits, or that was served and is not finished yet.
type popRecord struct {
	session  command.SessionID // of its node; zero if the request had none
	op       []byte            // encoded
	reply    []byte            // encoded; empty while it waits
	deadline command.Instant   // for PopFinish; 0 while it waits
}

func (r popRecord) served() bool { return r.deadline != 0 }

// popQueueKey orders the waiters of a key by their arrival. Lists and sorted sets have separate
// queues, because a waiter stays blocked while its key has the other type.
type popQueueKey struct {
	name nameKey
	of   holding
	id   command.WaiterID
}

func comparePopQueueKeys(a, b popQueueKey) int {
	return cmp.Or(compareNames(a.name, b.name), cmp.Compare(a.of, b.of), a.id.Compare(b.id))
}

type sessionPopKey struct{ session, id command.Position }

type popDeadlineKey struct {
	at command.Instant
	id command.WaiterID
}

// popTables hold the blocking pops. A served pop leaves only the queue that served it. Its other
// rows in popQueues stay until they are reached or the pop is removed, so that a push does not pay
// for all keys of its waiters.
type popTables struct {
	pops         *table.Map[command.WaiterID, popRecord]
	popQueues    *table.Map[popQueueKey, none]
	sessionPops  *table.Map[sessionPopKey, none]  // the pops that wait
	popDeadlines *table.Map[popDeadlineKey, none] // the pops that were served
}

func newPopTables(j *table.Journal) popTables {
	return popTables{
		pops: table.NewMap(j, 36, command.Position.Compare,
			func(c *canonical.Coder, k *command.WaiterID, v *popRecord) {
				codePosition(c, k)
				codePosition(c, &v.session)
				c.Data(&v.op)
				c.Data(&v.reply)
				c.Int((*int64)(&v.deadline))
			}),
		popQueues: table.NewMap(j, 37, comparePopQueueKeys,
			func(c *canonical.Coder, k *popQueueKey, _ *none) {
				codeNameKey(c, &k.name)
				c.Byte((*byte)(&k.of), byte(holdingSortedSet))
				codePosition(c, &k.id)
			}),
		sessionPops: table.NewMap(j, 38,
			func(a, b sessionPopKey) int { return cmp.Or(a.session.Compare(b.session), a.id.Compare(b.id)) },
			func(c *canonical.Coder, k *sessionPopKey, _ *none) {
				codePosition(c, &k.session)
				codePosition(c, &k.id)
			}),
		popDeadlines: table.NewMap(j, 39,
			func(a, b popDeadlineKey) int { return cmp.Or(cmp.Compare(a.at, b.at), a.id.Compare(b.id)) },
			func(c *canonical.Coder, k *popDeadlineKey, _ *none) {
				c.Int((*int64)(&k.at))
				codePosition(c, &k.id)
			}),
	}
}

func (t *popTables) list() []table.Table {
	return []table.Table{t.pops, t.popQueues, t.sessionPops, t.popDeadlines}
}

// decodedOp returns the pop, or nil if a damaged snapshot supplied its bytes.
func (r popRecord) decodedOp() command.Op {
	op, _, _ := command.DecodeOp(r.op)
	return op
}

// popSources returns the keys that a pop waits for, and their type.
func popSources(op command.Op) ([]command.Name, holding) {
	switch op := op.(type) {
	case command.ListPop:
		return op.Names, holding(command.List)
	case command.ListMove:
		return []command.Name{op.From}, holding(command.List)
	case command.SortedPop:
		return op.Names, holdingSortedSet
	}
	return nil, holdingNone
}

func (s *state) addPop(id command.WaiterID, session command.SessionID, op command.Op) {
	s.pops.Put(id, popRecord{session: session, op: command.AppendOp(nil, op)})
	s.sessionPops.Put(sessionPopKey{session, id}, none{})
	names, of := popSources(op)
	for _, name := range names {
		s.popQueues.Put(popQueueKey{keyOf(name), of, id}, none{})
	}
}

// putPop stores a pop with a new deadline.
func (s *state) putPop(id command.WaiterID, pop popRecord, deadline command.Instant) {
	s.sessionPops.Remove(sessionPopKey{pop.session, id})
	s.popDeadlines.Remove(popDeadlineKey{pop.deadline, id})
	pop.deadline = deadline
	s.pops.Put(id, pop)
	s.popDeadlines.Put(popDeadlineKey{deadline, id}, none{})
}

// removePop removes a pop and returns the number of its keys.
func (s *state) removePop(id command.WaiterID, pop popRecord) int {
	s.pops.Remove(id)
	s.removeOrigin(id)
	s.sessionPops.Remove(sessionPopKey{pop.session, id})
	s.popDeadlines.Remove(popDeadlineKey{pop.deadline, id})
	names, of := popSources(pop.decodedOp())
	for _, name := range names {
		s.popQueues.Remove(popQueueKey{keyOf(name), of, id})
	}
	return max(len(names), 1)
}

// firstQueuedPop returns the oldest row in the queue of a key.
func (s *state) firstQueuedPop(name nameKey, of holding) (found popQueueKey, ok bool) {
	s.popQueues.From(popQueueKey{name: name, of: of}, func(k popQueueKey, _ none) bool {
		found, ok = k, k.name == name && k.of == of
		return false
	})
	return found, ok
}

// firstSessionPop returns the oldest pop of a session that waits.
func (s *reader) firstSessionPop(session command.SessionID) (id command.WaiterID, ok bool) {
	s.sessionPops.From(sessionPopKey{session: session}, func(k sessionPopKey, _ none) bool {
		id, ok = k.id, k.session == session
		return false
	})
	return id, ok
}

// WaitingPops returns the number of blocking pops that wait for an element.
func (h *Machine) WaitingPops() int {
	m := machineOf(h)
	s := m.read()
	defer s.close()
	return s.sessionPops.Len()
}

func (m *machine) hasPops(session command.SessionID) bool {
	s := m.read()
	defer s.close()
	_, found := s.firstSessionPop(session)
	return found
}
