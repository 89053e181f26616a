package native

import "github.com/coordd/coordd/fsm/command"

// parseCancel parses LOCK.CANCEL.
func parseCancel(r request) (Call, *command.Reply) {
	op, refusal := Cancel(r.database, r.argv)
	if numbered, is := op.(command.UnlessStale); is && refusal == nil {
		return r.callUnlessStale(numbered)
	}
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
	return r.callUnlessStale(command.UnlessStale{By: by, Number: number, Op: op})
}

// callUnlessStale returns the call for op, without its number if the cluster cannot check it yet.
func (r request) callUnlessStale(op command.UnlessStale) (Call, *command.Reply) {
	switch supported, err := r.service.confirmRetriesVersion(r.service.killed, r.who.Pipeline); {
	case err != nil:
		return Call{}, new(Refusal(err))
	case !supported:
		return Call{Op: op.Op}, nil
	}
	return Call{Op: op}, nil
}
