package fsm

import (
	"bytes"
	"slices"
	"strconv"

	"github.com/coordd/coordd/fsm/command"
)

// A blocking pop takes two steps. The command that adds an element runs the oldest waiting pop and
// stores its reply, so no later command can take that element. The waiter's node then fetches the
// reply with PopFinish. If the node does not, because it is down or its client has gone, the
// element returns to its key.

func (e *effects) popWait(op command.PopWait) command.Reply {
	reply := e.m.execute(e, op.Op)
	if !reply.IsNil() {
		return reply
	}
	e.m.state.addPop(e.position, e.request.Session, op.Op)
	return command.Map(text("queued"), command.Integer(1), text("waiter"), text(e.position.String()))
}

func (e *effects) popFinish(op command.PopFinish) command.Reply {
	s := e.m.state
	pop, found := s.pops.Get(op.Waiter)
	switch {
	case !found:
	case !pop.served():
		s.removePop(op.Waiter, pop)
	case op.Discard:
		s.putPop(op.Waiter, pop, s.now) // the next entry returns the elements
	default:
		s.removePop(op.Waiter, pop)
		return s.recall(resultRecord{reply: pop.reply})
	}
	return command.NilArray()
}

// servePops runs the waiting pops of the keys that the running command has added elements to. A
// served ListMove adds to another key, whose waiters are then served too.
func (e *effects) servePops() {
	s := e.m.state
	if s.popQueues.Len() == 0 {
		return
	}
	op, lane := e.op, e.lane
	e.lane, e.inScript, e.inTransaction = 0, false, false // the waiters make these changes
	for i := e.events; i < len(e.m.entry.events); i++ {
		if event := &e.m.entry.events[i]; event.Type == EventFilled {
			e.servePopsOf(keyOf(event.Name))
		}
	}
	e.op, e.lane = op, lane
}

func (e *effects) servePopsOf(key nameKey) {
	s := e.m.state
	for {
		record := e.touch(key)
		queued, ok := s.firstQueuedPop(key, record.holding)
		if !ok {
			return
		}
		s.popQueues.Remove(queued)
		pop, found := s.pops.Get(queued.id)
		if !found || pop.served() || !pop.session.IsZero() && !s.alive(pop.session) {
			continue
		}
		op := pop.decodedOp()
		s.recordOrigin(queued.id, op, key, record)
		reply := e.runPop(op, key.name())
		if reply.IsError() {
			s.removeOrigin(queued.id)
		}
		pop.reply = encodedReply(reply, s.rememberedError())
		s.putPop(queued.id, pop, s.now.Add(command.PopClaimMilliseconds))
		e.event(Event{Type: EventPopEnded, Name: key.name(), Waiter: queued.id})
	}
}

// runPop runs a waiter's pop on the one key that has become ready.
func (e *effects) runPop(op command.Op, name command.Name) command.Reply {
	switch pop := op.(type) {
	case command.ListPop:
		pop.Names = []command.Name{name}
		op = pop
	case command.SortedPop:
		pop.Names = []command.Name{name}
		op = pop
	case command.ListMove:
	default:
		return command.Errorf(command.CodeMalformed, "the stored pop does not decode")
	}
	before := e.savepoint()
	reply := e.m.execute(e, op)
	if problem := e.m.state.writeReplyTooLong(op, reply); problem != nil {
		e.undoTo(before)
		return *problem
	}
	return reply
}

// dropSessionPops removes waiting pops of an ended session, and returns the unused allowance.
func (e *effects) dropSessionPops(session command.SessionID, allowance int) int {
	s := e.m.state
	for allowance > 0 {
		id, ok := s.firstSessionPop(session)
		if !ok {
			break
		}
		pop, _ := s.pops.Get(id)
		s.sessionPops.Remove(sessionPopKey{session, id})
		allowance -= s.removePop(id, pop)
		e.event(Event{Type: EventPopEnded, Waiter: id})
	}
	return allowance
}

// returnUnclaimedPops puts the elements of pops that were not finished in time back. It runs before
// the first command of an entry, when no key has had a new owner in it.
func (m *machine) returnUnclaimedPops() {
	s := m.state
	if s.popDeadlines.Len() == 0 {
		return
	}
	var due []command.WaiterID
	s.popDeadlines.All(func(k popDeadlineKey, _ none) bool {
		if k.at <= s.now {
			due = append(due, k.id)
		}
		return k.at <= s.now && len(due) < command.ExpireSlice
	})
	if len(due) == 0 {
		return
	}
	e := m.begin(command.Position{Index: s.index}, command.Request{})
	s.meter = meter{}
	s.begin()
	for _, id := range slices.Backward(due) { // so that a list regains its order
		pop, _ := s.pops.Get(id)
		s.popDeadlines.Remove(popDeadlineKey{pop.deadline, id})
		// If the key has meanwhile got another type, the elements are dropped, as its old ones were.
		undo := undoOfPop(pop)
		if origin, found := s.originKeys.Get(id); found {
			e.returnToOrigin(origin, undo)
		} else if undo != nil { // it was served before machine version 9
			e.op = undo
			handlerOf(undo).write(e, undo)
		}
		s.removePop(id, pop)
	}
	e.servePops()
	e.settle()
	s.keep()
	e.publish()
}

// undoOfPop returns the op that puts the elements of a served pop back, or nil. A ListMove is not
// undone: its element is in the destination, where the application looks for unfinished work.
func undoOfPop(pop popRecord) command.Op {
	reply, _, err := command.DecodeReply(bytes.Clone(pop.reply))
	if err != nil || len(reply.Elements) < 2 {
		return nil
	}
	names, _ := popSources(pop.decodedOp())
	if len(names) == 0 {
		return nil
	}
	name := command.Name{Database: names[0].Database, Key: string(reply.Elements[0].Text)}
	switch op := pop.decodedOp().(type) {
	case command.ListPop:
		taken := reply.Elements[1:]
		if op.Reply == command.PopNamed {
			taken = taken[0].Elements
		}
		push := command.ListPush{Name: name, End: op.End}
		for _, item := range slices.Backward(taken) {
			push.Items = append(push.Items, item.Text)
		}
		return push
	case command.SortedPop:
		pairs := []command.Reply{command.Array(reply.Elements[1:]...)}
		if op.Reply == command.PopNamed {
			pairs = reply.Elements[1].Elements
		}
		return undoOfSortedPop(name, pairs)
	}
	return nil
}

func undoOfSortedPop(name command.Name, pairs []command.Reply) command.Op {
	add := command.SortedAdd{Name: name, Condition: command.IfAbsent}
	for _, pair := range pairs {
		if len(pair.Elements) != 2 {
			return nil
		}
		score, _ := strconv.ParseFloat(string(pair.Elements[1].Text), 64) // the machine printed it
		add.Members = append(add.Members,
			command.ScoredMember{Member: pair.Elements[0].Text, Score: command.Score(score)})
	}
	return add
}
