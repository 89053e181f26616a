package resp

import (
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport/resp/wire"
)

// chooseGrants handles the capabilities SHORT-GRANTS and FULL-GRANTS. The last one counts.
func (c *connection) chooseGrants(capabilities [][]byte) {
	for _, capability := range capabilities {
		switch {
		case is(capability, "short-grants"):
			c.shortGrants = true
		case is(capability, "full-grants"):
			c.shortGrants = false
		}
	}
}

// isNumberedAcquire reports whether an op's grant has a short form. Such an op always has a
// session, so the client knows the hold's deadline from its keepalives.
func isNumberedAcquire(op command.Op) bool {
	numbered, ok := op.(command.Numbered)
	return ok && acquiresLock(numbered.Op)
}

func acquiresLock(op command.Op) bool {
	switch op.(type) {
	case command.HoldAcquire, command.JobAcquire:
		return true
	}
	return false
}

// appendShortGrant appends only those fields of a grant that the client cannot derive from its
// request and its session. It returns false, and appends nothing, for any other reply.
func appendShortGrant(to []byte, protocol wire.Protocol, reply command.Reply) ([]byte, bool) {
	if _, granted := reply.Lookup("token"); !granted {
		return to, false
	}
	pairs := 0
	for i := 0; i+1 < len(reply.Elements); i += 2 {
		if inShortGrant(reply.Elements[i : i+2]) {
			pairs++
		}
	}
	to = wire.AppendMapHeader(to, protocol, pairs)
	for i := 0; i+1 < len(reply.Elements); i += 2 {
		if pair := reply.Elements[i : i+2]; inShortGrant(pair) {
			to = appendReply(appendReply(to, protocol, pair[0]), protocol, pair[1])
		}
	}
	return to, true
}

// inShortGrant reports whether a field name and its value belong to a short grant.
func inShortGrant(pair []command.Reply) bool {
	switch string(pair[0].Text) {
	case "token", "waiter", "began_ms":
		return true
	case "until_ms", "waited_ms":
		return pair[1].Integer != 0
	case "count":
		return pair[1].Integer != 1
	}
	return false
}
