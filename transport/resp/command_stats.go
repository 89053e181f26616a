package resp

import (
	"fmt"
	"strings"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport/resp/internal/stats"
)

// observe counts an answered request, and logs it if it was slow.
func (c *connection) observe(s *slot, latency time.Duration) {
	if s.row == nil || s.row.hidden {
		return
	}
	counters := &c.server.commandStats[s.row.index]
	switch failed := s.answer.raw == nil && s.answer.reply.IsError(); {
	case failed && s.op < 0:
		counters.Rejected.Add(1)
		return
	case failed:
		counters.Failed.Add(1)
	}
	counters.Observe(latency)
	if latency >= stats.SlowThreshold {
		c.recordSlow(s, latency)
	}
}

// commandStatsInfo returns the commandstats section, which INFO includes only on request.
func commandStatsInfo(s *Server) (lines []string) {
	for _, r := range allRows {
		counters := &s.commandStats[r.index]
		calls, rejected := counters.Calls.Load(), counters.Rejected.Load()
		if calls+rejected == 0 {
			continue
		}
		usec := counters.Microseconds.Load()
		lines = append(lines, fmt.Sprintf(
			"cmdstat_%s:calls=%d,usec=%d,usec_per_call=%.2f,rejected_calls=%d,failed_calls=%d",
			r.fullName(), calls, usec, float64(usec)/float64(max(calls, 1)), rejected,
			counters.Failed.Load()))
	}
	return lines
}

func (c *connection) latencyHistogram(argv [][]byte) {
	requested := map[string]bool{}
	for _, name := range argv[2:] {
		requested[strings.ToLower(string(name))] = true
	}
	var pairs []command.Reply
	for _, r := range allRows {
		counters := &c.server.commandStats[r.index]
		selected := len(requested) == 0 || requested[r.fullName()] ||
			r.parent != nil && requested[r.parent.name]
		if !selected || counters.Calls.Load() == 0 {
			continue
		}
		var buckets []command.Reply
		for bound, calls := range counters.Histogram {
			buckets = append(buckets, command.Integer(bound), command.Integer(calls))
		}
		pairs = append(pairs, bulk(r.fullName()), command.Map(
			bulk("calls"), command.Integer(counters.Calls.Load()),
			bulk("histogram_usec"), command.Map(buckets...),
		))
	}
	c.reply(command.Map(pairs...))
}
