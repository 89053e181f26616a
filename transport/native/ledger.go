package native

import (
	"context"
	"sync"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
)

// ledger knows whose the sessions, locks and waits are that came about through this node, for users
// with a quota. Answers tell it what began, and the log what became of that.
type ledger struct {
	mu    sync.Mutex
	lanes map[uint64]*usage // of connections
	names map[command.Name]*usage
	// claims are sessions, native holds and waits by their ids, which no two of them share.
	claims map[command.Position]claim

	// fates are those of ids that no answer has told of yet, while one may come. The older half is
	// forgotten when there are many.
	coming      int
	fates, past map[command.Position]int
}

// claim is one thing that a user has.
type claim struct {
	of   *usage
	what int // its place in a tally
}

// over is the fate of what has ended.
const over = -1

// maxFates is how many are kept in each half.
const maxFates = 1 << 14

func newLedger() *ledger {
	l := &ledger{lanes: map[uint64]*usage{}}
	l.forget()
	return l
}

// forget begins anew. What users have now is not counted any more. mu is held, or nobody knows the
// ledger yet.
func (l *ledger) forget() {
	for _, owner := range l.names {
		owner.have[locks] = 0
	}
	for _, each := range l.claims {
		each.of.have[each.what] = 0
	}
	l.names, l.claims = map[command.Name]*usage{}, map[command.Position]claim{}
	l.fates, l.past = map[command.Position]int{}, nil
}

// begin notes a request that may add something. mu is held.
func (l *ledger) begin(u *usage, demand tally) {
	for what, count := range demand {
		u.coming[what] += count
	}
	l.coming++
}

// end is the other end of begin. mu is held.
func (l *ledger) end(t *Ticket) {
	if t.demand == (tally{}) {
		return
	}
	for what, count := range t.demand {
		t.of.coming[what] -= count
	}
	t.demand = tally{}
	if l.coming--; l.coming == 0 && len(l.fates) > 0 {
		l.fates, l.past = map[command.Position]int{}, nil
	}
}

// follow has the ticket learn what its request was answered.
func (t *Ticket) follow(call Call) Call {
	if t == nil {
		return call
	}
	if taking, waits := call.Wait.(*Acquisition); waits {
		taking.ticket = t
		return call
	}
	answer := call.answer
	call.answer = func(reply command.Reply) command.Reply {
		t.told(reply)
		if answer == nil {
			return reply
		}
		return answer(reply)
	}
	return call
}

// told takes in the answer to a request for a session or a lock, and ends its ticket.
func (t *Ticket) told(reply command.Reply) {
	if t == nil {
		return
	}
	l := t.of.ledger
	l.mu.Lock()
	defer l.mu.Unlock()
	defer l.end(t)
	what, id := locks, "waiter"
	if t.demand[sessions] > 0 {
		what, id = sessions, "session"
	} else if _, waits := reply.Lookup("queued"); waits {
		what = waiters
	}
	text, found := reply.Lookup(id)
	at, err := command.ParsePosition(string(text.Text))
	if reply.IsError() || !found || err != nil || at.IsZero() {
		return
	}
	for _, fates := range []map[command.Position]int{l.past, l.fates} {
		if fate, known := fates[at]; known {
			what = fate
		}
	}
	if _, known := l.claims[at]; !known && what != over {
		l.claims[at] = claim{t.of, what}
		t.of.have[what]++
	}
}

// becomes notes what the log has made of a session, a hold or a wait. mu is held.
func (l *ledger) becomes(id command.Position, what int) {
	before, known := l.claims[id]
	if !known {
		if l.coming > 0 {
			if len(l.fates) >= maxFates {
				l.past, l.fates = l.fates, map[command.Position]int{}
			}
			l.fates[id] = what
		}
		return
	}
	before.of.have[before.what]--
	if what == over {
		delete(l.claims, id)
		return
	}
	l.claims[id] = claim{before.of, what}
	before.of.have[what]++
}

// owns notes whose a Redis value is; nil: nobody's who has a quota. mu is held.
func (l *ledger) owns(name command.Name, u *usage) {
	if before := l.names[name]; before != nil {
		before.have[locks]--
		delete(l.names, name)
	}
	if u != nil && u.quota.Load() != nil {
		u.have[locks]++
		l.names[name] = u
	}
}

// Holds reports whether a Redis key counts towards the account's quota of locks at this node.
func (a *Account) Holds(name command.Name) bool {
	if !a.HasQuota() {
		return false
	}
	a.usage.ledger.mu.Lock()
	defer a.usage.ledger.mu.Unlock()
	return a.usage.ledger.names[name] == a.usage
}

// ran takes in the events of an entry. The goroutine that runs the log calls it; without events the
// state is another one.
func (l *ledger) ran(node command.SessionID, events []fsm.Event) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if events == nil {
		l.forget()
		return
	}
	var writer *usage // of the command whose events come next
	for i := range events {
		event := &events[i]
		native := !event.Waiter.IsZero()
		switch {
		case event.Type == fsm.EventChanged && event.Cause.Op != nil:
			if writer = nil; event.Cause.Node == node {
				writer = l.lanes[event.Cause.Lane]
			}
		case event.Type == fsm.EventBegan && native:
			l.becomes(event.Waiter, locks)
		case event.Type == fsm.EventBegan:
			l.owns(event.Name, writer)
		case event.Type == fsm.EventEnded && !native:
			l.owns(event.Name, nil)
		case event.Type == fsm.EventEnded, event.Type == fsm.EventWaiterGone:
			l.becomes(event.Waiter, over)
		case event.Type == fsm.EventSessionEnded:
			l.becomes(event.Session, over)
		}
	}
}

// Connect makes a connection that has a lane somebody's, and no longer whose it was; nil is nobody.
// It is refused when they have as many as they may, and have not closed one within QuotaPatience.
func (s *Service) Connect(ctx context.Context, lane uint64, who *Account) *command.Reply {
	ctx, cancel := context.WithTimeout(ctx, QuotaPatience)
	defer cancel()
	for {
		refusal := s.ledger.connect(lane, who)
		if refusal == nil || !sleep(ctx, quotaLook) {
			return refusal
		}
	}
}

func (l *ledger) connect(lane uint64, who *Account) *command.Reply {
	var next *usage
	if who != nil {
		next = who.usage
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	before := l.lanes[lane]
	if before == next {
		return nil
	}
	if next != nil {
		if quota := next.quota.Load(); quota != nil && quota[connections] > 0 &&
			next.have[connections]+next.coming[connections] >= quota[connections] {
			return next.refuse(connections, quota[connections])
		}
		next.have[connections]++
		l.lanes[lane] = next
	} else {
		delete(l.lanes, lane)
	}
	if before != nil {
		before.have[connections]--
	}
	return nil
}

// hearing has several hear of what entries change, where the node tells one.
type hearing struct {
	mu           sync.Mutex
	door, ledger func(node command.SessionID, events []fsm.Event)
}

// TellChanges is that of the node, for its one door that wants to know; nil ends it.
func (s *Service) TellChanges(tell func(node command.SessionID, events []fsm.Event)) {
	s.hearing.mu.Lock()
	defer s.hearing.mu.Unlock()
	s.hearing.door = tell
	s.tellAll()
}

// keepLedger has the ledger hear of changes while a user has a quota.
func (s *Service) keepLedger(wanted bool) {
	s.hearing.mu.Lock()
	defer s.hearing.mu.Unlock()
	switch {
	case wanted == (s.hearing.ledger != nil):
		return
	case wanted:
		s.hearing.ledger = s.ledger.ran
	default:
		s.hearing.ledger = nil
	}
	s.tellAll()
	if !wanted {
		s.ledger.ran(command.SessionID{}, nil)
	}
}

func (s *Service) tellAll() {
	node, tells := s.node.(transport.Changer)
	if !tells {
		return
	}
	door, ledger := s.hearing.door, s.hearing.ledger
	switch {
	case ledger == nil:
		node.TellChanges(door)
	case door == nil:
		node.TellChanges(ledger)
	default:
		node.TellChanges(func(session command.SessionID, events []fsm.Event) {
			ledger(session, events)
			door(session, events)
		})
	}
}
