package resp

import (
	"errors"
	"io"
	"maps"
	"sync"
	"syscall"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport/resp/wire"
)

// drainTime is how long an ending connection looks for the end of its input.
const drainTime = 100 * time.Millisecond

// acquireCommands are those of which a user needs one for the capability WITHDRAW-WAITS. LOCK.AWAIT
// needs no secret, so a user who may only read could otherwise end the waits of others.
var acquireCommands = []string{
	"lock.acquire", "lock.macquire", "semaphore.acquire", "election.campaign",
}

// openWaits are the ASYNC waits of a connection with the capability WITHDRAW-WAITS.
type openWaits struct {
	mu    sync.Mutex
	names map[command.WaiterID]string // nil without the capability
}

func (w *openWaits) add(waiter command.WaiterID, name string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.names != nil {
		w.names[waiter] = name
	}
}

func (w *openWaits) remove(waiter command.WaiterID) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.names, waiter)
}

func (w *openWaits) list() map[command.WaiterID]string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return maps.Clone(w.names)
}

// chooseWithdrawal handles the capability WITHDRAW-WAITS.
func (c *connection) chooseWithdrawal(capabilities [][]byte) {
	if !hasOption(capabilities, "withdraw-waits") {
		return
	}
	c.openWaits.mu.Lock()
	defer c.openWaits.mu.Unlock()
	for _, name := range acquireCommands {
		if c.openWaits.names == nil && c.user.Runs(name) {
			c.openWaits.names = map[command.WaiterID]string{}
		}
	}
}

// withdrawWaits removes the connection's waits from their queues if its client has died. It must
// run before the node closes the socket.
func (c *connection) withdrawWaits() {
	if waits := c.openWaits.list(); len(waits) > 0 && c.clientHasDied() {
		c.server.native.Withdraw(waits)
	}
}

// clientHasDied reports whether the client has ended the connection without QUIT. A live client
// sends QUIT when it moves to another node, where it keeps waiting.
func (c *connection) clientHasDied() bool {
	if c.closing || c.draining() {
		return false
	}
	// The client's host may have given up on sending QUIT to a machine that stood still.
	pauses := c.server.node.Pauses()
	if pauses.Now(); pauses.ResumedAt() > c.arrivals.request.At {
		return false
	}
	// A reply to a closed socket ends the connection before all requests have been read.
	if c.net.SetReadDeadline(time.Now().Add(drainTime)) != nil {
		return false
	}
	for {
		argv, err := c.requests.Next()
		if errors.Is(err, wire.ErrIncomplete) {
			err = c.requests.Fill()
		} else if err == nil && is(argv[0], "quit") {
			return false
		}
		if err != nil {
			return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) ||
				errors.Is(err, syscall.ECONNRESET)
		}
	}
}
