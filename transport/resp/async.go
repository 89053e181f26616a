package resp

import (
	"context"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/native"
	"github.com/coordd/coordd/transport/resp/wire"
)

// maxAsyncWaits is how many acquires of one connection may wait beside it.
const maxAsyncWaits = command.MaxWaitersPerSession

// runAsync answers the place of a waiter at once, and pushes how its wait ended. So one connection
// can carry keepalives and any number of waits (safety case S29). The waiter belongs to its
// session: it stays when the connection ends, unless withdrawWaits removes it.
func (c *connection) runAsync(call native.Call, argumentBytes int) {
	if c.asyncWaits.Load() >= maxAsyncWaits {
		c.reply(command.Errorf(command.CodeLimit,
			"this connection already has %d waiting acquires, which is the limit", maxAsyncWaits))
		return
	}
	var waiter command.WaiterID
	waits := false
	// LOCK.AWAIT needs no secret, so it must not let a client end the wait of another.
	_, onlyReads := call.Op.(command.HoldOutcome)
	c.run(call.Op, argumentBytes, func(_ *connection, reply command.Reply) answer {
		reply = call.Answered(reply)
		if waiter, waits = native.WaiterOf(reply); waits && !onlyReads {
			c.openWaits.add(waiter, call.Beside)
		}
		return answer{reply: reply}
	})
	// The push comes behind the answer, so it is not waited for before that is on its way.
	c.batch.slots[len(c.batch.slots)-1].after = func() {
		if waits && c.protocol == wire.RESP3 {
			c.pushWhenOver(call.Beside, waiter)
		}
	}
}

// pushWhenOver waits beside the connection.
func (c *connection) pushWhenOver(name string, waiter command.WaiterID) {
	c.asyncWaits.Add(1)
	c.beside(func(ctx context.Context) {
		defer c.asyncWaits.Add(-1)
		reply, err := c.server.native.Outcome(ctx, name, waiter)
		if err != nil {
			return // the connection or the node ends, and the waiter stays
		}
		c.openWaits.remove(waiter)
		kind := "granted"
		if reply.IsError() {
			kind, reply = "refused", command.Bulk(reply.Text)
		}
		c.push(kind, bulk(name), bulk(waiter.String()), reply)
	})
}

// beside runs something for as long as the connection lives. The server's shutdown waits for it.
func (c *connection) beside(run func(ctx context.Context)) {
	ctx, cancel := context.WithCancel(c.life)
	stop := context.AfterFunc(c.server.stopping, cancel)
	c.helpers.Go(func() {
		defer cancel()
		defer stop()
		defer c.endOnPanic()
		defer c.disconnectIfCutOff(ctx)()
		run(ctx)
	})
}

// push sends a message that answers no request, if the client can tell it from one that does. A client that does not read loses its connection.
func (c *connection) push(kind string, values ...command.Reply) {
	if protocol, _ := c.pushState(); protocol != wire.RESP3 {
		return
	}
	c.pushRaw(func(to []byte) []byte {
		to = wire.AppendBulk(wire.AppendPushHeader(to, wire.RESP3, 1+len(values)), kind)
		for _, value := range values {
			to = appendReply(to, wire.RESP3, value)
		}
		return to
	})
}

// disconnectIfCutOff closes the connection if the node is cut off before the returned function is
// called. Pushes would stop without any sign to the client.
func (c *connection) disconnectIfCutOff(ctx context.Context) (stop func()) {
	connected := c.server.native.Connected()
	unregister := context.AfterFunc(connected, c.Disconnect)
	return func() {
		// The request may have noticed first, and returned.
		if unregister() && connected.Err() != nil && ctx.Err() == nil {
			c.Disconnect()
		}
	}
}
