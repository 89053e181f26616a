package native

import (
	"context"
	"strings"

	"github.com/coordd/coordd/fsm/command"
)

// Enter admits a request from a listener that does not track connections; the request counts as
// one. Unless it is refused, the caller must call leave when the request is done.
func (s *Service) Enter(
	ctx context.Context,
	who Caller,
	argv [][]byte,
) (admitted Caller, leave func(), refusal *command.Reply) {
	name := strings.ToUpper(string(argv[0]))
	// Operators need the inquiries about the node itself while there is no leader.
	if !strings.HasPrefix(name, "COORDD.") || !Looks(name) {
		if refusal := s.AwaitUsers(ctx, who.Account); refusal != nil {
			return who, nil, refusal
		}
	}
	who.Account = who.Account.Latest() // the user may have gained rights during the wait
	if !who.Account.HasQuota() {
		return who, func() {}, nil
	}
	demand := DemandOf(name, argv)
	if demand == (Demand{}) {
		return who, func() {}, nil
	}
	connection, refusal := who.Account.AdmitSoon(ctx, Demand{Connections: 1})
	if refusal == nil {
		who.Ticket, refusal = who.Account.AdmitSoon(ctx, demand)
		if refusal != nil {
			if resent, err := s.IsResent(name, who, 0, argv); err == nil && resent {
				who.Ticket, refusal = who.Account.Admit(Demand{Requests: demand.Requests})
			}
		}
	}
	if refusal != nil {
		connection.End()
		reply := s.RefuseQuota(who.Account, *refusal)
		s.reportNative(who, argv, reply)
		return who, nil, &reply
	}
	return who, func() { who.Ticket.End(); connection.End() }, nil
}
