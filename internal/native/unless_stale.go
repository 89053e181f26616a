package native

import "github.com/coordd/coordd/fsm/command"

// parseCancel parses LOCK.CANCEL.
func parseCancel(r request) (Call, *command.Reply) {
	op, refusal := Cancel(r.database, r.argv)
	return Call{Op: op}, refusal
}

// parseClose parses SESSION.CLOSE.
func parseClose(r request) (Call, *command.Reply) {
	op, refusal := CloseSession(r.argv)
	o := &options{command: "SESSION.CLOSE", left: r.argv[3:]}
	o.check(refusal)
	var number uint64
	for o.more() {
		if !o.number("request", 1, 1<<63, &number) {
			o.unknown()
		}
	}
	if number == 0 || o.failed {
		return Call{Op: op}, o.problem()
	}
	by := command.Credentials{Session: op.Session, Secret: op.SecretHash}
	return Call{Op: command.UnlessStale{By: by, Number: number, Op: op}}, nil
}
