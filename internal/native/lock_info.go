package native

import "github.com/coordd/coordd/fsm/command"

// parseInfo parses LOCK.INFO.
func parseInfo(r request) (Call, *command.Reply) {
	op, refusal := Info(r.database, r.argv)
	o := &options{command: "LOCK.INFO", left: r.argv[2:]}
	o.check(refusal)
	call, brief := Call{Op: op}, command.LockInfoBrief{Name: string(r.argv[1])}
	for o.more() {
		switch {
		case !o.flag("brief"):
			o.unknown()
		case r.service.hasBriefInfo():
			call.Op = brief
		default:
			call.answer = shortenInfo
		}
	}
	call.filter = func(info command.Reply) command.Reply {
		return r.service.explainInfo(r.who.Account, brief.Name, info)
	}
	return call, o.problem()
}

// hasBriefInfo reports whether the cluster can run LockInfoBrief. A node's status is expensive, and
// the machine version never falls.
func (s *Service) hasBriefInfo() bool {
	if !s.briefInfo.Load() &&
		s.node.Status().MachineVersion >= command.SinceOf(command.LockInfoBrief{}) {
		s.briefInfo.Store(true)
	}
	return s.briefInfo.Load()
}

// shortenInfo turns the reply to LockInfo into that to LockInfoBrief.
func shortenInfo(info command.Reply) command.Reply {
	holders := rowsIn(info, "holders")
	setField(&info, "holders", command.Array(holders[:min(1, len(holders))]...))
	setField(&info, "waiters", command.Array())
	return info
}
