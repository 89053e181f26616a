package native

import "github.com/coordd/coordd/fsm/command"

// parseInfo parses LOCK.INFO.
func parseInfo(r request) (Call, *command.Reply) {
	op, refusal := Info(r.database, r.argv)
	o := &options{command: "LOCK.INFO", left: r.argv[2:]}
	o.check(refusal)
	call, brief := Call{Op: op}, command.LockInfoBrief{Name: string(r.argv[1])}
	for o.more() {
		if !o.flag("brief") {
			o.unknown()
		}
		call.Op = brief
	}
	call.filter = func(info command.Reply) command.Reply {
		return r.service.explainInfo(r.who.Account, brief.Name, info)
	}
	return call, o.problem()
}
