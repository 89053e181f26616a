package check

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/coordd/coordd/internal/testkit/committed"
	"github.com/coordd/coordd/test/jepsen-lite/workload"
)

// poolFeatures counts how much a run used the optional features of its pool.
type poolFeatures struct {
	warms, balances bool // the pool was created with them
	// ready counts partitions that were reported ready, and rebalances the load reports that changed
	// the pool.
	ready, reports, rebalances int
	// commandGrants counts the partitions that were assigned to command workers, and harmed how often
	// those were ended.
	commandGrants, harmed int
	// bad is PoolPlan.BadWorkers. The others count the notes of that feature.
	bad                          bool
	unhealthy, parked, lateSyncs int
	// youngTrials and provenTrials count the complete trials of the wait. A long run has the latter.
	youngTrials, provenTrials int
	long                      bool
}

func poolFeaturesOf(run *Run) (f poolFeatures) {
	f.bad, f.long = run.BadWorkers, run.ProvenTrials
	for _, entry := range run.Log.Entries {
		f.addEntry(entry)
	}
	for _, event := range run.Events {
		switch {
		case event.Op == workload.OpHarmed:
			f.harmed++
		case event.Op == workload.OpAssigned && workload.IsCommandWorker(event.Holder):
			f.commandGrants++
		case event.Op == workload.OpStatus && event.Value == "unhealthy":
			f.unhealthy++
		case event.Op == workload.OpTrial && event.Value == workload.TrialYoung:
			f.youngTrials++
		case event.Op == workload.OpTrial:
			f.provenTrials++
		case event.Op == workload.OpParked:
			f.parked++
		case event.Op == workload.OpLateSync:
			f.lateSyncs++
		}
	}
	return f
}

func (f *poolFeatures) addEntry(entry committed.Entry) {
	onlyReports, reportsBefore := true, f.reports // a POOL.SYNC repeats the other two kinds
	for _, raw := range entry.Commands {
		var c struct {
			Kind, Balance string
			Warmup        int64 `json:"warmup_ms"`
			Reply         struct{ Ready int }
		}
		_ = json.Unmarshal(raw, &c) // other kinds have replies of other types
		switch c.Kind {
		case "pool_create_with_policy":
			f.warms, f.balances = c.Warmup > 0, c.Balance == "load"
		case "pool_ready":
			f.ready += c.Reply.Ready
		case "pool_report":
			f.reports++
		}
		onlyReports = onlyReports && (c.Kind == "pool_report" || c.Kind == "pool_condition" ||
			c.Kind == "pool_started")
	}
	has := func(kind string) bool {
		return slices.ContainsFunc(entry.Events, func(e committed.Event) bool { return e.Type == kind })
	}
	if onlyReports && f.reports > reportsBefore && has("pool_changed") && !has("pool_worker") {
		f.rebalances++
	}
}

// annotate adds the counts to a result. A feature that was on but unused makes it unknown.
func (f poolFeatures) annotate(result Result) Result {
	add := func(on bool, uses int, format string, counts ...any) {
		if !on {
			return
		}
		result.Says += "; " + fmt.Sprintf(format, counts...)
		if uses == 0 {
			result.Verdict = Worst(result.Verdict, Unknown)
		}
	}
	add(f.warms, f.ready, "%d partitions were prepared in time", f.ready)
	add(f.balances, f.rebalances, "at least %d of %d load reports changed the pool",
		f.rebalances, f.reports)
	add(f.harmed > 0, f.commandGrants,
		"%d ownerships were those of commands, which were ended %d times", f.commandGrants, f.harmed)
	add(f.bad, min(f.unhealthy, f.parked, f.lateSyncs, f.youngTrials),
		"a worker was unhealthy %d times, %d requests met a parked partition, %d late copies of "+
			"POOL.SYNC were answered, and the wait was tried in %d young pools",
		f.unhealthy, f.parked, f.lateSyncs, f.youngTrials)
	add(f.bad && f.long, f.provenTrials, "it was also tried in %d pools with a proven worker",
		f.provenTrials)
	return result
}
