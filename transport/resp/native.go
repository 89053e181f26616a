package resp

import (
	"strings"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport/native"
)

// insteadOfWaiting suggests, for each blocking option, an alternative on a connection that carries
// keepalives and so must not block.
var insteadOfWaiting = map[string]string{
	"WAIT":    "add ASYNC, wait on a separate connection, or omit WAIT",
	"TIMEOUT": "omit TIMEOUT, or use a separate connection",
	"BLOCK":   "subscribe or watch instead, or wait on a separate connection",
}

// nativeRow completes the row of a command that package native parses.
func nativeRow(r row) *row {
	r.inMulti, r.handle = refusedInMulti, calls(r.name)
	r.forOperators = native.ForOperators(strings.ToUpper(r.name))
	return &r
}

// calls returns the handler of a native command.
func calls(name string) func(*connection, [][]byte) {
	name = strings.ToUpper(name)
	return func(c *connection, argv [][]byte) {
		call, refusal := c.server.native.Read(name, c.caller(), c.database, argv)
		switch {
		case refusal != nil:
			c.reply(*refusal)
		case call.Beside != "":
			c.runAsync(call, sizeOf(argv))
		case !call.Renews.IsZero():
			c.renew(call, sizeOf(argv))
		case call.Wait == nil:
			c.run(call.Op, sizeOf(argv), finisherOf(call))
		case c.carriesKeepalives && call.Wait.Option() != "":
			option := call.Wait.Option()
			c.reply(errorf("%s with %s is refused on a connection that has sent SESSION.RENEW, because "+
				"it would block the keepalives and the session would expire; %s",
				name, option, insteadOfWaiting[option]))
		default:
			c.waitFor(call.Wait)
		}
	}
}

// finisherOf returns the finisher of a call, or nil if the node's reply is sent unchanged.
func finisherOf(call native.Call) finisher {
	if !call.Changes() {
		return nil
	}
	return func(_ *connection, reply command.Reply) answer {
		return answer{reply: call.Answered(reply)}
	}
}

// renew extends a session. From then on the connection must not block, and the session's losses are
// pushed to it.
func (c *connection) renew(call native.Call, argumentBytes int) {
	c.carriesKeepalives = true
	session := call.Renews
	c.run(call.Op, argumentBytes, func(c *connection, reply command.Reply) answer {
		if !reply.IsError() {
			c.server.renewers.renewed(session, c)
		}
		return answer{reply: reply}
	})
}

// caller identifies the connection's client to package native.
func (c *connection) caller() native.Caller {
	return native.Caller{
		Account: c.user, Address: c.net.RemoteAddr(), Ticket: c.quota.ticket, Client: c.client,
		Pipeline: &c.quota.pipeline,
	}
}
