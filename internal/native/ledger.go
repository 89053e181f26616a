package native

import (
	"context"
	"sync"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/syncutil"
)

// ledger tracks which user owns the sessions, locks and waits created through this node, for users
// with a quota. Replies show which user created a resource, and log events how it changes.
type ledger struct {
	mu    sync.Mutex
	lanes map[uint64]*usage // the user of each connection
	names map[command.Name]*usage
	// claims are sessions, native holds and waits by ID. IDs are unique across all three.
	claims map[command.Position]claim

	// sync waits until the node has applied what it has answered.
	sync     func(context.Context) error
	answered map[uint64]answeredLane // see unapplied.go

	// early holds the resource kind, or ended, for IDs whose events arrived before their reply. It is
	// filled only while requests are pending. When it is full it replaces earlyOld.
	pending         int
	early, earlyOld map[command.Position]int
}

// claim is one resource of a user.
type claim struct {
	owner *usage
	kind  int // index into a tally
}

// ended is the kind of a resource that does not exist any more.
const ended = -1

// maxEarly limits the size of ledger.early.
const maxEarly = 1 << 14

func newLedger() *ledger {
	l := &ledger{lanes: map[uint64]*usage{}, answered: map[uint64]answeredLane{}}
	l.reset()
	return l
}

// reset stops counting all existing sessions, locks and waits. mu must be held once l is shared.
func (l *ledger) reset() {
	for _, owner := range l.names {
		owner.used[locks] = 0
	}
	for _, each := range l.claims {
		each.owner.used[each.kind] = 0
	}
	l.names, l.claims = map[command.Name]*usage{}, map[command.Position]claim{}
	l.early, l.earlyOld = map[command.Position]int{}, nil
}

// begin reserves demand for a request. mu must be held.
func (l *ledger) begin(u *usage, demand tally) {
	for kind, count := range demand {
		u.pending[kind] += count
	}
	l.pending++
}

// end releases what begin reserved. mu must be held.
func (l *ledger) end(t *Ticket) {
	if t.demand == (tally{}) {
		return
	}
	for kind, count := range t.demand {
		t.owner.pending[kind] -= count
	}
	t.demand = tally{}
	l.pending--
	if l.pending == 0 && len(l.early) > 0 {
		l.early, l.earlyOld = map[command.Position]int{}, nil
	}
}

// track makes the call settle the ticket with its reply.
func (t *Ticket) track(call Call) Call {
	if t == nil {
		return call
	}
	if acquisition, waits := call.Wait.(*Acquisition); waits {
		acquisition.ticket = t
		return call
	}
	answer := call.answer
	call.answer = func(reply command.Reply) command.Reply {
		t.settle(reply)
		if answer == nil {
			return reply
		}
		return answer(reply)
	}
	return call
}

// settle records the reply to a request for a session or a lock, and ends the ticket.
func (t *Ticket) settle(reply command.Reply) {
	if t == nil {
		return
	}
	l := t.owner.ledger
	l.mu.Lock()
	defer l.mu.Unlock()
	defer l.end(t)
	kind, id := locks, "waiter"
	if t.demand[sessions] > 0 {
		kind, id = sessions, "session"
	} else if _, waits := reply.Lookup("queued"); waits {
		kind = waiters
	}
	text, found := reply.Lookup(id)
	at, err := command.ParsePosition(string(text.Text))
	if reply.IsError() || !found || err != nil || at.IsZero() {
		return
	}
	for _, early := range []map[command.Position]int{l.earlyOld, l.early} {
		if latest, known := early[at]; known {
			kind = latest
		}
	}
	if _, known := l.claims[at]; !known && kind != ended {
		l.claims[at] = claim{t.owner, kind}
		t.owner.used[kind]++
	}
}

// reserveWaiter returns a ticket for a request that queues again. The new waiter replaces one that
// has ended, so the quota is not checked.
func (a *Account) reserveWaiter() *Ticket {
	if !a.HasQuota() {
		return nil
	}
	t, l := &Ticket{owner: a.usage, demand: tally{waiters: 1}}, a.usage.ledger
	l.mu.Lock()
	defer l.mu.Unlock()
	l.begin(t.owner, t.demand)
	return t
}

// update records that a session, hold or wait has changed its kind or ended. mu must be held.
func (l *ledger) update(id command.Position, kind int) {
	before, known := l.claims[id]
	if !known {
		if l.pending > 0 {
			if len(l.early) >= maxEarly {
				l.earlyOld, l.early = l.early, map[command.Position]int{}
			}
			l.early[id] = kind
		}
		return
	}
	before.owner.used[before.kind]--
	if kind == ended {
		delete(l.claims, id)
		return
	}
	l.claims[id] = claim{before.owner, kind}
	before.owner.used[kind]++
}

// setOwner records the owner of a Redis key; u is nil if it has none. mu must be held.
func (l *ledger) setOwner(name command.Name, u *usage) {
	if before := l.names[name]; before != nil {
		before.used[locks]--
		delete(l.names, name)
	}
	if u != nil && u.quota.Load() != nil {
		u.used[locks]++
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

// applyEvents processes the events of a log entry, on the goroutine that applies the log. Nil
// events mean that the state was replaced.
func (l *ledger) applyEvents(node command.SessionID, events []fsm.Event) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if events == nil {
		l.reset()
		return
	}
	var writer *usage // user of the command that caused the following events
	for i := range events {
		event := &events[i]
		native := !event.Waiter.IsZero()
		switch {
		case event.Type == fsm.EventChanged && event.Cause.Op != nil:
			writer = nil
			if event.Cause.Node == node {
				writer = l.ownerOf(event.Cause.Lane)
			}
		case event.Type == fsm.EventBegan && native:
			l.update(event.Waiter, locks)
		case event.Type == fsm.EventBegan:
			l.setOwner(event.Name, writer)
		case event.Type == fsm.EventEnded && !native:
			l.setOwner(event.Name, nil)
		case event.Type == fsm.EventEnded, event.Type == fsm.EventWaiterGone:
			l.update(event.Waiter, ended)
		case event.Type == fsm.EventSessionEnded:
			l.update(event.Session, ended)
		}
	}
}

// Connect assigns the connection with that lane to an account, or to none if who is nil. It fails
// if the account stays at its connection quota for QuotaTimeout.
func (s *Service) Connect(ctx context.Context, lane uint64, who *Account) *command.Reply {
	ctx, cancel := context.WithTimeout(ctx, QuotaTimeout)
	defer cancel()
	for {
		refusal := s.ledger.connect(lane, who)
		if refusal == nil || !syncutil.Sleep(ctx, quotaPollInterval) {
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
			next.used[connections]+next.pending[connections] >= quota[connections] {
			return next.refuse(connections, quota[connections])
		}
		next.used[connections]++
		l.lanes[lane] = next
	} else {
		delete(l.lanes, lane)
	}
	if before != nil {
		before.used[connections]--
	}
	return nil
}

// changeListeners multiplexes the node's single change callback.
type changeListeners struct {
	mu               sync.Mutex
	listener, ledger func(node command.SessionID, events []fsm.Event)
}

// TellChanges registers the one listener callback for the events of applied entries, as
// [transport.Node] does. nil removes it.
func (s *Service) TellChanges(notify func(node command.SessionID, events []fsm.Event)) {
	s.changes.mu.Lock()
	defer s.changes.mu.Unlock()
	s.changes.listener = notify
	s.registerListeners()
}

// keepLedger subscribes the ledger to changes while any user has a quota that needs it.
func (s *Service) keepLedger(wanted bool) {
	s.changes.mu.Lock()
	defer s.changes.mu.Unlock()
	switch {
	case wanted == (s.changes.ledger != nil):
		return
	case wanted:
		s.changes.ledger = s.ledger.applyEvents
	default:
		s.changes.ledger = nil
	}
	s.registerListeners()
	if !wanted {
		s.ledger.applyEvents(command.SessionID{}, nil)
	}
}

func (s *Service) registerListeners() {
	listener, ledger := s.changes.listener, s.changes.ledger
	switch {
	case ledger == nil:
		s.node.TellChanges(listener)
	case listener == nil:
		s.node.TellChanges(ledger)
	default:
		s.node.TellChanges(func(session command.SessionID, events []fsm.Event) {
			ledger(session, events)
			listener(session, events)
		})
	}
}
