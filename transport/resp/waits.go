package resp

import (
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/native"
)

// waitFor answers the request at hand when what it waits for has happened, as BLPOP does: nothing
// else of this connection is carried out meanwhile.
func (c *connection) waitFor(w native.Wait) {
	c.carryOut()
	if c.dropped || c.closing {
		return
	}
	c.endWait(c.server.native.Await(c.ctx, c.lane, w, listening{c}))
}

// endWait answers a request that has waited.
func (c *connection) endWait(reply command.Reply) {
	switch {
	case c.dropped:
	case reply.IsError() && !isDefinite(reply.Code):
		c.dropped = true
	default:
		c.reply(reply)
		c.closing = c.closing || reply.Code == command.CodeShuttingDown
	}
}

// listening is a connection whose client waits.
type listening struct{ c *connection }

// Listen implements native.Client.
func (l listening) Listen() error {
	if err := l.c.flush(); err != nil {
		return err
	}
	l.c.hangup.startBlocked()
	return nil
}

// Gone implements native.Client. The client may have hung up before the watch has seen it.
func (l listening) Gone() bool {
	gone := l.c.hangup.stop() || peerGone(l.c.net)
	l.c.dropped = l.c.dropped || gone
	return gone
}
