package resp

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coordd/coordd/transport/resp/wire"
)

func monitorRows() []*row {
	return []*row{{
		name: "monitor", arity: 1, flags: "admin noscript loading stale",
		categories: "@admin @slow @dangerous", group: "server", forOperators: true,
		inMulti: refusedInMulti, handle: (*connection).monitor,
		summary: "Streams every request that this node receives; for operators. RESET ends it.",
	}}
}

// monitors are the connections that see every request.
type monitors struct {
	active atomic.Bool // avoids the lock while there are no monitors
	mu     sync.Mutex
	list   map[*connection]bool
}

func (m *monitors) join(c *connection) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.list == nil {
		m.list = map[*connection]bool{}
	}
	m.list[c] = true
	m.active.Store(true)
}

func (m *monitors) leave(c *connection) {
	if !m.active.Load() {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.list, c)
	m.active.Store(len(m.list) > 0)
}

func (c *connection) monitor([][]byte) {
	c.replyRaw(wire.AppendStatus(nil, "OK"))
	c.batch.slots[len(c.batch.slots)-1].after = func() { c.server.monitors.join(c) }
}

// show sends a request to the monitors. Requests never wait for a monitor: one that falls behind by
// more than Config.OutputBytes is disconnected.
func (m *monitors) show(c *connection, r *row, argv [][]byte) {
	if !m.active.Load() {
		return
	}
	now := time.Now()
	var line strings.Builder
	fmt.Fprintf(&line, "%d.%06d [%d %s]",
		now.Unix(), now.Nanosecond()/1000, c.database, c.net.RemoteAddr())
	for _, argument := range r.withoutSecrets(argv) {
		line.WriteByte(' ')
		line.WriteString(wire.Quote(argument))
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for to := range m.list {
		to.pushRaw(func(raw []byte) []byte { return wire.AppendStatus(raw, line.String()) })
	}
}
