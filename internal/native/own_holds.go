package native

import (
	"strings"

	"github.com/coordd/coordd/fsm/command"
)

// A session may always give up what it holds. Otherwise a revoked permission would leave its locks
// held for as long as it is renewed. The state machine checks the secret, and ends only holds and
// waits of that session.

// GivesUp reports whether a request is a release or cancel that the secret of a session authorizes,
// whatever names and commands the account may use. name is the command in upper case. An account
// that may neither renew sessions nor run the command has no such right.
func (a *Account) GivesUp(name string, argv [][]byte) bool {
	if len(argv) < 3 || !a.Runs("session.renew") && !a.Runs(strings.ToLower(name)) {
		return false
	}
	var op command.Op
	switch name {
	case "LOCK.RELEASE", "ELECTION.RESIGN":
		op, _ = Release(name, 0, argv) // Read reports malformed arguments
	case "LOCK.CANCEL":
		op, _ = Cancel(0, argv)
	}
	switch op := op.(type) {
	case command.Numbered:
		return !op.By.Session.IsZero()
	case command.HoldRelease:
		return !op.By.Session.IsZero()
	case command.UnlessStale:
		return !op.By.Session.IsZero()
	case command.HoldCancel:
		return !op.By.Session.IsZero()
	}
	return false
}

// conceal returns the reply filter for an op that only its secret authorizes. The filter removes
// what the reply would say about the name. denial is the permission error of the request.
func conceal(op command.Op, denial command.Reply) func(command.Reply) command.Reply {
	return func(reply command.Reply) command.Reply {
		switch op.(type) {
		case command.HoldRelease:
			// Without a number, the hold is looked up before the secret is checked. Different errors
			// would tell anyone which session holds the name.
			switch reply.Code {
			case command.CodeNotHeld, command.CodeGeneric, command.CodeBadSecret, command.CodeNoSession:
				return denial
			}
		case command.Numbered:
			// A map is the current state of an acquire that had the same number.
			if reply.Code == command.CodeNotHeld || reply.Type == command.ReplyMap {
				return command.Errorf(command.CodeNotHeld, "the session does not have that hold")
			}
		}
		return reply
	}
}
