package leader

import (
	"slices"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
)

// The state's elapsed time is replicated time plus all outages. Between any two entries, it must
// not advance by more than the real time between their stamps. Within a term, each entry therefore
// carries all time that the clock has dropped up to its stamp. A new term adds the time since the
// last entry, which outageBefore estimates.

// outageBefore returns the milliseconds between the state's last entry and a monotonic reading.
// If this process has not seen that entry arrive, only wall clocks can tell. They may have jumped,
// so the result is then limited by each voter that has seen an entry arrive.
func outageBefore(
	monotonic time.Duration, state fsm.Timeline, own *Arrivals, voters clockSample,
) int64 {
	unstopped := own.Unstopped(monotonic)
	if own.includes(state) {
		return max(0, int64(unstopped-state.Now))
	}
	estimate := command.Instant((voters.distance + monotonic).Milliseconds() - state.ClockOffset)
	if unstopped != 0 {
		estimate = min(estimate, unstopped)
	}
	if voters.witnessed {
		estimate = min(estimate, command.Instant((voters.unstopped + monotonic).Milliseconds()))
	}
	return max(0, int64(estimate-state.Now))
}

// warnOfOutageEstimate logs an outage that was estimated from wall clocks that disagree. The
// estimate is never corrected: locks that are granted meanwhile would lose that much of their
// minimum time.
func warnOfOutageEstimate(config *Config, state fsm.Timeline, voters clockSample, outageMs int64) {
	if voters.spread <= offsetTolerance || config.Arrivals.includes(state) {
		return
	}
	config.Logger.Warn("the length of the outage was estimated from clocks that disagree; if it is "+
		"too short, the next run of a job with a period may be skipped, and minimum hold times last "+
		`longer; synchronize the clocks, and check "coordd jobs"`,
		"outage", time.Duration(outageMs)*time.Millisecond,
		"clock_difference", voters.spread.Round(time.Millisecond))
}

// outageRoom is the most that recordOutages adds to an entry.
var outageRoom = command.EntrySize{Commands: 2, Bytes: 32}

// recordOutages puts the total of all outages at the head of a stamped entry, unless the state has
// it. It compares with the state because Raft may have rejected an earlier entry.
func (p *proposer) recordOutages(e *entry, state fsm.Timeline) {
	dropped := p.clock.droppedBy(e.instant, e.monotonic)
	if !state.CountsOutages {
		// Time that was dropped before the upgrade must not count against later grants.
		p.outagesMs = -dropped
		return
	}
	total := p.outagesMs + dropped
	if total <= state.OutagesMs {
		return
	}
	// Unix time must move in the same entry, or a restart would count the outage again. Arrivals
	// expects both commands at the start.
	rest := slices.DeleteFunc(slices.Clone(e.head), func(op command.Op) bool {
		return op.Kind() == command.KindClockOffset
	})
	e.head = append([]command.Op{command.ClockOffset{}, command.Outages{TotalMilliseconds: total}},
		rest...)
}
