package resp

import (
	"strings"
	"time"
)

// A node that is cut off closes its connections. Load balancers keep established ones, and most
// libraries reconnect only when theirs is closed.
const (
	// evictionGrace is the minimum age of an evicted connection. It lets an operator log in, and
	// limits how fast clients reconnect when no node is ready.
	evictionGrace = time.Second
	// evictionTimeout is how long an evicted connection may take to answer what it has read.
	evictionTimeout = 500 * time.Millisecond
)

// evictWhileCutOff runs until the server stops.
func (s *Server) evictWhileCutOff() {
	s.native.WatchCutOff(s.stopping, func(cutOff bool) {
		if !cutOff {
			return
		}
		for _, c := range s.clientsByID() {
			if time.Since(c.accepted) >= evictionGrace && !c.diagnoses() && !c.evicted.Swap(true) {
				c.wake()
				time.AfterFunc(evictionTimeout, c.Disconnect)
			}
		}
	})
}

// diagnoses reports whether the connection's last command examines or administers the node. INFO
// and PING do not count, because libraries send them on their own.
func (c *connection) diagnoses() bool {
	r := c.lastCommand.Load()
	if r == nil {
		return false
	}
	if r.parent != nil {
		r = r.parent
	}
	return strings.HasPrefix(r.name, "coordd.") ||
		r.name == "monitor" || r.name == "slowlog" || r.name == "latency"
}

// draining reports that the connection must close once it has answered what it has read.
func (c *connection) draining() bool { return c.evicted.Load() || c.server.stopping.Err() != nil }
