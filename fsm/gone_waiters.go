package fsm

import "github.com/coordd/coordd/fsm/command"

// goneWaiters remembers why the last waits ended without a grant, for whoever asks just after. It is not state: nothing that Apply does depends on it, and
// a machine that has just been restored knows only what it ran since.
type goneWaiters struct {
	ring    [8192]command.WaiterID
	next    int
	reasons map[command.WaiterID]string
}

func (g *goneWaiters) notice(events []Event) {
	for i := range events {
		event := &events[i]
		if event.Type != EventWaiterGone {
			continue
		}
		if g.reasons == nil {
			g.reasons = make(map[command.WaiterID]string)
		}
		if _, told := g.reasons[event.Waiter]; told {
			continue // it waited for several names
		}
		delete(g.reasons, g.ring[g.next])
		g.ring[g.next] = event.Waiter
		g.next = (g.next + 1) % len(g.ring)
		g.reasons[event.Waiter] = event.Reason
		if event.Why == whyAbandoned {
			g.reasons[event.Waiter] = whyAbandoned
		}
	}
}

// reply says why a wait ended, if it is still known.
func (g *goneWaiters) reply(name string, id command.WaiterID) (reply command.Reply, known bool) {
	reason, known := g.reasons[id]
	switch reason {
	case ReasonTimeout:
		return command.Errorf(command.CodeWaitTimeout,
			"timed out waiting for %s (waiter %s)",
			quote(name), id), true
	case ReasonCancelled:
		return command.Errorf(command.CodeCancelled, "the wait %s for %s was withdrawn", id, quote(name)), true
	case ReasonDone:
		return doneReply(name), true
	case whyAbandoned:
		return command.Errorf(command.CodeCancelled,
			"the wait %s for %s was %s", id, quote(name), whyAbandoned), true
	case ReasonSessionEnded, ReasonKilled:
		return command.Errorf(command.CodeNoSession, "the session of the wait %s for %s has ended", id, quote(name)), true
	}
	return command.Reply{}, known
}

// WaiterOutcome tells whether a wait is over, and how: the map of a grant, or an error that says
// why there is none. Why a wait ended without a grant is known only for the last few thousand of
// them, and only to a machine that ran their end; later the answer is NOTHELD.
func (h *Machine) WaiterOutcome(name string, id command.WaiterID) (reply command.Reply, done bool) {
	m := machineOf(h)
	s := m.read()
	defer s.close()
	if pop, isPop := s.pops.Get(id); isPop {
		return command.OK(), pop.served() // command.PopFinish has the reply
	}
	if s.waiters.Has(waiterKey{keyOf(command.Name{Key: name}), id}) {
		return command.Reply{}, false
	}
	if reply, known := m.gone.reply(name, id); known {
		return reply, true
	}
	return s.acquired(name, id), true
}
