package native

import (
	"context"
	"strings"

	"github.com/coordd/coordd/fsm/command"
)

// givesBack are the native commands that go on whatever their user has. They take nothing new.
var givesBack = map[string]bool{
	"LOCK.RENEW": true, "LOCK.RELEASE": true, "LOCK.CANCEL": true, "ELECTION.RESIGN": true,
	"SESSION.RENEW": true, "SESSION.CLOSE": true, "POOL.LEAVE": true, "POOL.ACK": true,
}

// DemandOf is what a native command, in capitals, may add to what its user has.
func DemandOf(name string, argv [][]byte) Demand {
	if givesBack[name] {
		return Demand{}
	}
	demand := Demand{Requests: 1}
	switch name {
	case "SESSION.OPEN":
		demand.Sessions = 1
	case "LOCK.ACQUIRE", "LOCK.MACQUIRE", "SEMAPHORE.ACQUIRE", "ELECTION.CAMPAIGN":
		demand.Locks = 1
		for i, argument := range argv[1:] {
			if is(argument, "wait") && i+2 < len(argv) && string(argv[i+2]) != "0" {
				demand.Waiters = 1
			}
		}
	}
	return demand
}

// Enter admits a request of a door that has no connections. Who enters must leave.
func (s *Service) Enter(
	ctx context.Context,
	who Caller,
	argv [][]byte,
) (admitted Caller, leave func(), refusal *command.Reply) {
	if !who.Account.HasQuota() {
		return who, func() {}, nil
	}
	demand := DemandOf(strings.ToUpper(string(argv[0])), argv)
	if demand == (Demand{}) {
		return who, func() {}, nil
	}
	place, refusal := who.Account.AdmitSoon(ctx, Demand{Connections: 1})
	if refusal == nil {
		who.Ticket, refusal = who.Account.AdmitSoon(ctx, demand)
	}
	if refusal != nil {
		place.End()
		told := s.RefuseQuota(who.Account, *refusal)
		s.reportNative(who, argv, told)
		return who, nil, &told
	}
	return who, func() { who.Ticket.End(); place.End() }, nil
}
