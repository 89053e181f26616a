package trial

import (
	"regexp"
	"slices"
	"time"

	"github.com/coordd/coordd/test/jepsen-lite/check"
	"github.com/coordd/coordd/test/jepsen-lite/history"
	"github.com/coordd/coordd/test/jepsen-lite/workload"
)

// outages are the faults that stop servers. They test nothing unless holds outlast them.
var outages = []string{"rolling-restart", "failover"}

// holdTimes returns the TTL of the locks during a fault, and about how long the longest work takes.
func (p Plan) holdTimes(fault string) (ttl, work time.Duration) {
	if slices.Contains(outages, fault) {
		return max(p.TTL, 20*time.Second), 14 * time.Second
	}
	return p.TTL, think
}

// interval is the time of one fault by history.Now, until all servers have recovered.
type interval struct{ from, until int64 }

// refusal matches the errors of redsync and etcd for a held lock.
var refusal = regexp.MustCompile(`lock already taken|Locked by another session`)

// countHits counts the faults after which a rival got an answer for a lock that was still held.
func countHits(holds []check.Held, operations []history.Operation, faults []interval) (hits int) {
	answered := map[string][]history.Operation{}
	for _, op := range operations {
		acquires := op.Invoke.Op == workload.OpAcquire || op.Invoke.Op == workload.OpSetNX
		// A refusal of coordd has the holder's token as its value.
		if acquires && (op.End.Type == history.OK || op.End.Value != "" ||
			refusal.MatchString(op.End.Error)) {
			answered[op.Invoke.Key] = append(answered[op.Invoke.Key], op)
		}
	}
	for _, fault := range faults {
		if slices.ContainsFunc(holds, func(held check.Held) bool {
			return held.From < fault.from &&
				slices.ContainsFunc(answered[held.Key], func(op history.Operation) bool {
					return op.Invoke.At > fault.until && op.End.At < held.Until
				})
		}) {
			hits++
		}
	}
	return hits
}

// countsHits reports whether the row's fault is one of the servers.
func (r Row) countsHits() bool { return r.Fault == ClockFault || slices.Contains(outages, r.Fault) }

// missed reports that the faults were injected, but have tested nothing.
func (r Row) missed() bool { return r.countsHits() && r.Rounds > 0 && r.Hits == 0 && !r.harmed() }

func missedFaults(rows []Row) (reasons []string) {
	for _, row := range rows {
		if row.missed() {
			reasons = append(reasons, row.System+", "+row.Fault+
				": no rival got an answer during a hold that outlasted the fault; raise --rounds")
		}
	}
	return reasons
}
