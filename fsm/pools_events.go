package fsm

import (
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// The reasons of EventPoolChanged and EventPoolPartition.
const (
	reasonCreated = "created"
	reasonAltered = "altered"

	reasonParked   = "parked"
	reasonResumed  = "resumed"
	reasonPinned   = "pinned"
	reasonUnpinned = "unpinned"
)

// poolChanged reports a new version of a pool. reason is empty if only workers or owners changed.
func (e *effects) poolChanged(pool string, version uint64, reason string) {
	if !e.m.state.atLeast(versions.Failures) {
		reason = ""
	}
	e.event(Event{
		Type: EventPoolChanged, Name: command.Name{Key: pool}, Version: version, Reason: reason,
	})
}

// tell reports an event about a worker.
func (p *pool) tell(worker string, session command.SessionID, reason string) {
	p.tellEviction(worker, session, reason, command.PoolEvict{})
}

// tellEviction is like tell, and names the operator.
func (p *pool) tellEviction(
	worker string, session command.SessionID, reason string, by command.PoolEvict,
) {
	p.e.event(Event{
		Type: EventPoolWorker, Name: command.Name{Key: p.name}, Holder: worker, Session: session,
		Reason: reason, Actor: by.Actor, Why: by.Reason,
	})
}

// tellPartition reports what an operator did to a partition. The positions of events must be the
// same on all nodes, so older machine versions have no such event.
func (p *pool) tellPartition(partition uint32, event Event) {
	if p.e.m.state.atLeast(versions.Failures) {
		event.Type, event.Name.Key, event.Partition = EventPoolPartition, p.name, partition
		p.e.event(event)
	}
}
