package mutant

import (
	"time"

	"github.com/coordd/coordd/test/jepsen-lite/fleet"
	"github.com/coordd/coordd/test/jepsen-lite/run"
	"github.com/coordd/coordd/test/jepsen-lite/suite"
	"github.com/coordd/coordd/test/jepsen-lite/workload"
	"github.com/coordd/coordd/test/rules/rule"
)

// with makes the plan of a mutant: what goes wrong, for how long each time, and how often. All workloads run.
func with(hold, duration time.Duration, nemeses ...string) func(*run.Plan) {
	return func(plan *run.Plan) {
		plan.Workloads, plan.Nemeses, plan.Hold, plan.Duration = workload.Names(), nemeses, hold, duration
	}
}

// compacting lets nodes forget what snapshots hold, and restore them.
func compacting(adapt func(*run.Plan)) func(*run.Plan) {
	return func(plan *run.Plan) {
		adapt(plan)
		plan.Compact, plan.SnapshotEntries = true, 50
	}
}

// withFailpoints builds the tag in.
func withFailpoints(adapt func(*run.Plan)) func(*run.Plan) {
	return func(plan *run.Plan) {
		adapt(plan)
		plan.Failpoints = true
	}
}

// keeping lets few clients do nothing but hold locks for longer than a time to live, so that the one whose answers come late holds one, and another waits for it.
func keeping(adapt func(*run.Plan)) func(*run.Plan) {
	return func(plan *run.Plan) {
		adapt(plan)
		plan.Workloads, plan.Clients = []string{"keepers"}, 2
	}
}

// sharing lets clients do nothing but share partitions.
func sharing(adapt func(*run.Plan)) func(*run.Plan) {
	return func(plan *run.Plan) {
		adapt(plan)
		plan.Workloads = []string{"pool"}
	}
}

// withFleet injects one fault into the suite's plan for a fleet.
func withFleet(connections int, nemesis string) func(*run.Plan) {
	return func(plan *run.Plan) {
		suite.WithFleet(plan)
		plan.Fleet = fleet.Plan{Connections: connections, Waiters: connections / 3}
		plan.Nemeses, plan.Duration = []string{nemesis}, time.Second
	}
}

// withJobs runs only scheduled jobs.
func withJobs(nemeses ...string) func(*run.Plan) {
	return func(plan *run.Plan) {
		suite.WithJobs(plan)
		plan.Nemeses, plan.Duration = nemeses, short
	}
}

// endingEarly lets workers agree to an early end. In a large pool they outlast a fault.
func endingEarly(nemesis string) func(*run.Plan) {
	return func(plan *run.Plan) {
		sharing(with(4*time.Second, long, nemesis))(plan)
		plan.TTL, plan.Pool.EarlyEnd, plan.Pool.Partitions = 5*time.Second, time.Second, 512
	}
}

// tryingWaits runs the trials of the rules for the wait, with few clients.
func tryingWaits(duration time.Duration) func(*run.Plan) {
	return func(plan *run.Plan) {
		sharing(with(time.Second, duration, "kill-one"))(plan)
		plan.Clients, plan.Pool.BadWorkers = 2, true
	}
}

const (
	short = 10 * time.Second
	long  = 30 * time.Second
)

// How many seeds make a run at most: enough for bugs that most runs meet, and for those that need a
// rare moment.
const (
	few  = 60
	many = 200
)

// hunts say how each bug of the table is looked for: how many seeds of the simulation a run that
// must find it plays at most, and the plan with real processes. Few bugs show in one tier alone:
// with 0 seeds the simulation cannot express it, without a plan real processes are not expected to
// find it.
var hunts = map[string]struct {
	seeds uint64
	adapt func(*run.Plan)
}{
	"deposed-acknowledges":       {few, with(4*time.Second, long, "isolate-leader", "isolate-one")},
	"local-expiry":               {few, with(time.Second, short, "kill-one")},
	"early-expiry":               {few, with(time.Second, short, "kill-one")},
	"wall-clock-ttl":             {many, withFailpoints(with(3*time.Second, long, "clock-strobe"))},
	"slow-cluster-clock":         {0, with(time.Second, short, "kill-one")},
	"deadline-from-receive":      {0, keeping(with(3*time.Second, long, "client-lag"))},
	"later-release-dropped":      {0, with(time.Second, short, "kill-one")},
	"cancel-ends-retry":          {few, with(time.Second, long, "pause-leader", "kill-one")},
	"clock-in-machine":           {few, with(time.Second, short, "kill-one")},
	"token-from-counter":         {few, with(time.Second, short, "kill-one", "kill-leader")},
	"two-grants-in-an-entry":     {few, nil},
	"release-by-anybody":         {few, with(time.Second, short, "kill-one")},
	"last-come-first-served":     {few, with(time.Second, short, "kill-one")},
	"restore-resets-tokens":      {few, nil},
	"snapshot-without-deadlines": {few, compacting(with(time.Second, long, "kill-one", "kill-all"))},
	"no-duplicate-suppression": {
		few,
		with(2*time.Second, long, "pause-leader", "kill-leader", "isolate-leader"),
	},
	"results-not-in-snapshot": {
		few,
		compacting(with(time.Second, long, "kill-one", "kill-leader")),
	},
	"new-number-on-retry": {
		few,
		with(2*time.Second, long, "pause-leader", "kill-leader", "isolate-leader"),
	},
	"local-reads":      {few, with(2*time.Second, long, "isolate-one", "delay")},
	"ring-from-gossip": {few, nil},
	"handover-without-asking": {
		few,
		sharing(with(time.Second, short, "pause-client", "one-way-out")),
	},
	"entries-of-another-term": {many, nil},
	"no-fsync": {
		few,
		with(2*time.Second, short, "power-loss-all", "power-loss-majority"),
	},
	"lost-log-end": {0, with(2*time.Second, 2*time.Minute, "damage-files")},
	"cut-off-node-keeps-clients": {
		0,
		keeping(with(run.AvailabilityHold, time.Second, "isolate-one")),
	},

	// Those that make a short outage worse.
	"reconnect-storm":        {0, withFleet(4500, "isolate-all")},
	"hand-over-to-unready":   {0, withFleet(300, "cpu-short")},
	"stall-abandons-locks":   {0, withFleet(300, "disk-stuck-all")},
	"early-end-on-suspicion": {0, endingEarly("workers-leader")},

	// Those of scheduled jobs.
	"job-waiter-not-checked":   {0, withJobs("none")},
	"job-skips-a-whole-period": {0, withJobs("none")},
	"job-ignores-outages":      {0, withJobs("isolate-all", "kill-all")},

	// Those that refuse, delay or forget who waits.
	"release-wakes-nobody":       {few, nil},
	"overdue-holder-refuses":     {few, nil},
	"waits-end-early":            {few, nil},
	"readers-exclude-readers":    {few, nil},
	"one-reader-at-a-time":       {few, nil},
	"last-permit-stays":          {few, nil},
	"permits-leak":               {few, nil},
	"set-frees-one-name":         {few, nil},
	"set-that-gave-up-blocks":    {few, nil},
	"only-the-first-candidate":   {few, nil},
	"successor-stays":            {few, nil},
	"given-back-partition-rests": {few, nil},
	"newcomer-gets-nothing":      {few, nil},
	"restart-loses-the-place":    {few, nil},
	"late-report-counts":         {few, nil},
	"failures-not-copied":        {0, tryingWaits(workload.ProvenTrialsRun)},
	"every-new-worker-waits":     {0, tryingWaits(workload.ProvenTrialsRun)},
	"no-wait-after-crashes":      {0, tryingWaits(workload.ProvenTrialsRun)},
	"first-failure-ends-no-wait": {0, tryingWaits(workload.ProvenTrialsRun)},
	"wait-without-proven-worker": {0, tryingWaits(long)},
	"unhealthy-out-at-once":      {few, nil},
	"parked-partition-granted":   {few, nil},
	"waiter-is-not-woken":        {few, nil},
}

// All are the mutants, in the order of the table.
func All() (all []Mutant) {
	for _, bug := range rule.ClusterBugs() {
		all = append(
			all,
			Mutant{
				Name:  bug.Name,
				About: bug.About,
				Edits: bug.Edits,
				Seeds: hunts[bug.Name].seeds,
				Adapt: hunts[bug.Name].adapt,
			},
		)
	}
	return all
}
