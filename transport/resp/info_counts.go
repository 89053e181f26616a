package resp

import (
	"fmt"
	"net"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport/resp/internal/stats"
)

func keyspaceInfo(s *Server) (lines []string) {
	for database, has := range s.node.Keyspaces() {
		if has.Names > 0 {
			lines = append(lines, fmt.Sprintf("db%d:keys=%d,expires=%d,avg_ttl=%d",
				database, has.Names, has.Expiring, has.AverageTTL))
		}
	}
	return lines
}

func cpuInfo(*Server) []string {
	user, system := stats.CPUTime()
	return []string{
		fmt.Sprintf("used_cpu_sys:%.6f", system.Seconds()),
		fmt.Sprintf("used_cpu_user:%.6f", user.Seconds()),
	}
}

// port returns the port of one of the TCP listeners, or 0.
func (s *Server) port() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	for listener := range s.listeners {
		if address, ok := listener.Addr().(*net.TCPAddr); ok {
			return address.Port
		}
	}
	return 0
}

// resetStatistics resets the counts in INFO. Prometheus counters must not decrease, so they are
// unaffected.
func (c *connection) resetStatistics([][]byte) {
	now := c.server.Stats()
	c.server.before.Store(&now)
	for i := range c.server.commandStats {
		c.server.commandStats[i].Reset()
	}
	c.reply(command.OK())
}
