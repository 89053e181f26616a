package resp

import (
	"sync"
	"sync/atomic"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/native"
	"github.com/coordd/coordd/transport/resp/wire"
)

// blockedPop is a blocking pop that CLIENT UNBLOCK may end.
type blockedPop struct {
	listening
	user   *native.Account
	queued atomic.Bool // it waits, and CLIENT LIST shows the flag b

	once      sync.Once
	withError bool          // written before unblock is closed
	unblock   chan struct{} // closed by CLIENT UNBLOCK
	empty     bool          // it ended without an element; written before ended is closed
	ended     chan struct{}
}

// Listen implements native.Client.
func (b *blockedPop) Listen() error {
	b.queued.Store(true)
	return b.listening.Listen()
}

// waitForPop is waitFor for a pop.
func (c *connection) waitForPop(pop *native.Pop) {
	c.carryOut()
	if c.dropped || c.closing {
		return
	}
	b := &blockedPop{
		listening: listening{c}, user: c.user, unblock: make(chan struct{}), ended: make(chan struct{}),
	}
	pop.Unblocked, pop.WithArrival = b.unblock, c.popArrivals()
	c.blocked.Store(b)
	reply := c.server.native.Await(c.ctx, c.lane, pop, b)
	c.blocked.Store(nil)
	b.empty = reply.IsNil()
	close(b.ended)
	select {
	case <-b.unblock:
		if b.empty && b.withError {
			c.replyRaw(wire.AppendError(nil, []byte("UNBLOCKED client unblocked via CLIENT UNBLOCK")))
			return
		}
	default:
	}
	if !b.empty && !reply.IsError() && c.changesCache([]command.Op{pop.Op}) {
		c.sendOwnInvalidations()
	}
	c.endWait(reply)
}

// clientUnblock replies when the waiter has left its queues, so that it cannot take an element that
// the caller pushes next. Only operators may unblock the clients of other users.
func (c *connection) clientUnblock(argv [][]byte) {
	if len(argv) > 4 {
		c.reply(errorf("syntax error"))
		return
	}
	withError := len(argv) == 4 && is(argv[3], "error")
	if len(argv) == 4 && !withError && !is(argv[3], "timeout") {
		c.reply(errorf("CLIENT UNBLOCK reason should be TIMEOUT or ERROR"))
		return
	}
	id, ok := wire.ParseInteger(argv[2])
	if !ok {
		c.reply(errorf("value is not an integer or out of range"))
		return
	}
	c.carryOut()
	if c.unanswered {
		return
	}
	var b *blockedPop
	if other := c.server.client(id); other != nil {
		b = other.blocked.Load()
	}
	if b == nil || !c.user.Operator && b.user.Name != c.user.Name {
		c.reply(command.Integer(0))
		return
	}
	b.once.Do(func() {
		b.withError = withError
		close(b.unblock)
	})
	select {
	case <-b.ended:
		c.reply(command.Bool(b.empty))
	case <-c.ctx.Done():
		c.dropped = true
	}
}
