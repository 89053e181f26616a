package check

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/coordd/coordd/internal/testkit/committed"
	"github.com/coordd/coordd/test/jepsen-lite/history"
	"github.com/coordd/coordd/test/jepsen-lite/workload"
)

// Verdict is what a checker, or a run, comes to.
type Verdict string

// The verdicts, from good to bad.
const (
	Valid   Verdict = "valid"
	Unknown Verdict = "unknown"
	Invalid Verdict = "invalid"

	// Skipped is what a checker says that could not look here, as was known beforehand: a log that was compacted on purpose, say. It does not count, neither way.
	Skipped Verdict = "skipped"
)

// Worst is the worst of some verdicts; unknown when there is none.
func Worst(verdicts ...Verdict) Verdict {
	order := []Verdict{Valid, Unknown, Invalid}
	worst := -1
	for _, verdict := range verdicts {
		worst = max(worst, slices.Index(order, verdict))
	}
	if worst < 0 {
		return Unknown
	}
	return order[worst]
}

// Result is what one checker says.
type Result struct {
	Name    string  `json:"name"`
	Verdict Verdict `json:"verdict"`
	// Seen is how much of what the checker is for there was, and Of says what.
	Seen int    `json:"seen"`
	Of   string `json:"of"`
	// Says is a sentence for people.
	Says string `json:"says"`
	// Violations are the first ones; Total is how many there were.
	Violations []string `json:"violations,omitempty"`
	Total      int      `json:"total_violations,omitempty"`
	// Overloaded is true if the verdict is unknown only because the test machine was overloaded.
	Overloaded bool `json:"overloaded,omitempty"`
	// Pictures are the parts of a history that cannot be explained, drawn: HTML, by name. They are not part of the verdict file.
	Pictures map[string]string `json:"-"`
}

// mostViolations are kept for people; the rest is counted.
const mostViolations = 20

// found makes a result of what a checker found.
func found(name, of string, seen int, says string, violations []string) Result {
	result := Result{Name: name, Verdict: Valid, Seen: seen, Of: of, Says: says, Total: len(violations)}
	result.Violations = violations[:min(len(violations), mostViolations)]
	switch {
	case len(violations) > 0:
		result.Verdict = Invalid
	case seen == 0:
		result.Verdict = Unknown
		result.Says = strings.TrimSpace("there were no " + of + ", so nothing was shown. " + says)
	}
	return result
}

// Log is what the nodes committed.
type Log struct {
	// Entries are those of the node that knows most, and History what they say about holds.
	Entries []committed.Entry
	History *committed.History
	// Complete says that the log begins with its first entry.
	Complete bool
	// Compared is how many entries were compared between nodes; Differing says where they differ.
	Compared  int
	Differing []string

	fair *fairness
}

// NewLog judges the logs of the nodes.
func NewLog(logs map[string][]committed.Entry) *Log {
	log := &Log{}
	better := func(entries []committed.Entry) bool {
		switch {
		case len(entries) == 0:
			return false
		case len(log.Entries) == 0:
			return true
		}
		whole, have := entries[0].Index == 1, log.Entries[0].Index == 1
		if whole != have {
			return whole
		}
		return entries[len(entries)-1].Index > log.Entries[len(log.Entries)-1].Index
	}
	for _, entries := range logs {
		if better(entries) {
			log.Entries = entries
		}
	}
	log.History = committed.Judge(log.Entries)
	log.Complete = len(log.Entries) > 0 && log.Entries[0].Index == 1
	log.Compared, log.Differing = committed.SameHistory(logs)
	return log
}

// CompareAlso holds further logs, of nodes that were replaced, against those of the others. They count for nothing else.
func (l *Log) CompareAlso(logs map[string][]committed.Entry) {
	for name, entries := range logs {
		compared, differing := committed.SameHistory(map[string][]committed.Entry{"the others": l.Entries, name + ", which was replaced": entries})
		l.Compared += compared
		l.Differing = append(l.Differing, differing...)
	}
}

// Run is everything there is to be judged.
type Run struct {
	Workloads  []string
	Events     []history.Event
	Operations []history.Operation
	// Log is nil where the cluster's logs cannot be read.
	Log *Log
	// Said is what nodes said of their states while the run went on.
	Said []Said
	// ClusterIDs has the cluster ID on each disk, or "". It is nil without the setting voters.
	ClusterIDs map[string]string
	// NodeLogs are the paths of the nodes' logs.
	NodeLogs []string
	// Excused are parts of them in which a crash is no violation, by path: from one byte to another.
	Excused map[string][][2]int64
	TTL     time.Duration
	// Partitions is how many the pool has.
	Partitions int
	// BadWorkers says that the pool workload ran with workload.PoolPlan.BadWorkers.
	BadWorkers bool
	// ProvenTrials says that the run lasted at least workload.ProvenTrialsRun.
	ProvenTrials bool
	// ClockTolerance is by how much clocks may have been bent, as a fraction.
	ClockTolerance float64
	// Recovery is what happened after the last fault had ended.
	Recovery Recovery
	// Faults are the names of the nemeses that worked, and Slowed is when some of them made agreement slow.
	Faults []string
	Slowed []Slowed
	// Patience bounds the search of one linearizability check.
	Patience time.Duration
}

// Slowed is a time in which an entry may have taken longer by Round than it takes usually, because a fault held back what nodes send or write.
type Slowed struct {
	From, Until int64
	Round       time.Duration
}

// Said is the hash of a node's state at one index, and when it was heard.
type Said struct {
	Node  string
	Index uint64
	Hash  string
	At    int64
}

// Who notes that another leads, and as what.
const (
	Poller  = "poller"
	OpLeads = "leads"
)

// Recovery tells how a run came to its end.
type Recovery struct {
	// HealError is why the cluster did not become whole; nil if it did.
	HealError error
	// Lacking are the workloads that made no progress after healing.
	Lacking []string
	// Took is how long it took from the end of the last fault until all workloads went on.
	Took time.Duration
	// Lag is the longest time for which the driver itself could not run meanwhile: on a machine that stood still nothing is proved about the cluster.
	Lag time.Duration
	// Strangers are the connections between nodes that the network closed meanwhile because it did not find out, or not in time, whose they were.
	Strangers int64
}

// Checker judges one promise.
type Checker struct {
	Name  string
	About string
	// Always says that it judges every run, and not only those whose workloads name it.
	Always bool
	// NeedsLog says that it cannot say anything without the nodes' logs.
	NeedsLog bool
	Check    func(*Run) Result
}

// Judge runs all checkers that have something to do with the run. A checker that breaks counts as
// unknown, and so does a workload that no checker could have convicted.
func Judge(run *Run) []Result {
	results := []Result{}
	able := map[string]bool{}
	for _, checker := range All() {
		if (checker.Always || run.isJudgedBy(checker.Name)) && (!checker.NeedsLog || run.Log != nil) {
			result := guarded(checker, run)
			results = append(results, result)
			able[checker.Name] = result.Verdict != Skipped
		}
	}
	for _, name := range run.Workloads {
		if !slices.ContainsFunc(checkersOf(name), func(one string) bool { return able[one] }) {
			results = append(results, Result{
				Name: "judged", Verdict: Unknown, Of: "checkers",
				Says: "no checker could have convicted the workload " + name,
			})
		}
	}
	return results
}

// isJudgedBy reports whether a workload of the run names the checker.
func (r *Run) isJudgedBy(checker string) bool {
	return slices.ContainsFunc(r.Workloads, func(name string) bool {
		return slices.Contains(checkersOf(name), checker)
	})
}

// checkersOf are those that a workload names.
func checkersOf(name string) []string {
	found, err := workload.Find(name)
	if err != nil {
		return nil
	}
	return found.Checkers
}

func guarded(checker Checker, run *Run) (result Result) {
	if problem := guard(func() { result = checker.Check(run) }); problem != "" {
		result = Result{Verdict: Unknown, Says: problem}
	}
	result.Name = checker.Name
	return result
}

// byKey groups operations, in order of their invokes.
func (r *Run) byKey(workloads ...string) map[string][]history.Operation {
	groups := map[string][]history.Operation{}
	for _, operation := range r.Operations {
		if slices.Contains(workloads, operation.Invoke.Workload) {
			groups[operation.Invoke.Key] = append(groups[operation.Invoke.Key], operation)
		}
	}
	return groups
}

// seconds writes an instant as seconds since the first line of the history.
func (r *Run) seconds(at int64) string {
	if len(r.Events) == 0 {
		return "?"
	}
	return fmt.Sprintf("%.3f s", float64(at-r.Events[0].At)/1e9)
}

// JudgeEarly runs, while a run goes on, the checkers that need nothing but the history and what nodes said. What they find is certain; what they do not find may
// be found later.
func JudgeEarly(run *Run) []Result {
	return JudgeBy(run, "exclusion-holders", "tokens", "expiry", "elections", "fenced-register", "pool-workers", "pool-writes", "agreement")
}

// JudgeBy runs the checkers with these names, whatever the workloads.
func JudgeBy(run *Run, names ...string) []Result {
	var results []Result
	for _, checker := range All() {
		if slices.Contains(names, checker.Name) {
			results = append(results, guarded(checker, run))
		}
	}
	return results
}
