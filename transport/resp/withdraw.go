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

// openWaits are the queued ASYNC acquires of a connection with
// the capability WITHDRAW-WAITS.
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

// enable turns the capability on. Its absence from a later CLIENT CAPA does not turn it off.
func (w *openWaits) enable() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.names == nil {
		w.names = map[command.WaiterID]string{}
	}
}

func (w *openWaits) disable() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.names = nil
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
