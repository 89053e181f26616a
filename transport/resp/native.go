package resp

import (
	"errors"
	"strings"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/native"
)

// insteadOfWaiting suggests, for each blocking option, an alternative on a connection that carries
// keepalives and so must not block.
var insteadOfWaiting = map[string]string{
	"WAIT":    "add ASYNC, wait on a separate connection, or omit WAIT",
	"TIMEOUT": "omit TIMEOUT, or use a separate connection",
	"BLOCK":   "subscribe or watch instead, or wait on a separate connection",
}

// nativeRows returns the rows of the commands that package native declares.
func nativeRows() (rows []*row) {
	// These keep state in the connection, or wait longer than a request.
	handlers := map[string]handler{
		"EVENTS.SUBSCRIBE":   (*connection).subscribeEvents,
		"EVENTS.UNSUBSCRIBE": (*connection).unsubscribeEvents,
		"POOL.SYNC":          (*connection).syncPool,
		"POOL.WATCH":         (*connection).watchPool,
		"POOL.UNWATCH":       (*connection).unwatchPool,
		"COORDD.TRANSFER":    (*connection).transfer,
	}
	for _, c := range native.Catalog() {
		r := &row{
			name: strings.ToLower(c.Name), arity: c.Arity, flags: c.Flags, categories: c.Categories,
			group: c.Group, usage: c.Usage, summary: c.Summary,
			firstKey: c.First, lastKey: c.Last, keyStep: c.Step,
			inMulti: refusedInMulti, forOperators: native.ForOperators(c.Name), handle: handlers[c.Name],
		}
		if r.handle == nil {
			r.handle = calls(c.Name)
		}
		if c.Counted {
			r.flags, r.keys = r.flags+" movablekeys", countedKeys
		}
		rows = append(rows, r)
	}
	return rows
}

// countedKeys finds the names of LOCK.MACQUIRE.
func countedKeys(argv [][]byte) ([][]byte, error) {
	names, ok := native.CountedNames(argv)
	if !ok {
		return nil, errNumberOfNames
	}
	return names, nil
}

//nolint:staticcheck // The text is the reply of Redis, which begins with a capital letter.
var errNumberOfNames = errors.New("Invalid arguments specified for command")

// calls returns the handler of the native command with the upper-case name.
func calls(name string) func(*connection, [][]byte) {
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
	c.beginLeadingKeepalives()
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
