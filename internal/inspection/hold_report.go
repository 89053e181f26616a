package inspection

import (
	"cmp"
	"slices"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
)

// MaxOverruns limits the overruns in a report, which then always fits into a peer frame.
const MaxOverruns = 200

// maxScans limits the waiting queries about all classes, which outlast the requests that time out.
const maxScans = 32

// HoldQuery asks for one overrun if it has Find, for the history of one lock if it has Name, and
// otherwise for the classes and overruns of all matching names.
type HoldQuery struct {
	// Find may be a suspected overrun, which Confirm turns into a reported one.
	Find    *Overrun `json:"find,omitempty"`
	Confirm bool     `json:"confirm,omitempty"`

	Database uint8  `json:"database,omitempty"`
	Name     []byte `json:"name,omitempty"`

	// A name must match one of the globs in Allowed, and Match unless that is empty.
	Allowed [][]byte `json:"allowed,omitempty"`
	Match   []byte   `json:"match,omitempty"`
	Count   int      `json:"count,omitempty"` // of holds, and of overruns
}

// HoldReport answers a HoldQuery. Holds and overruns are newest first.
type HoldReport struct {
	// Since is the time after which all holds of the lock are known, or else when the records begin.
	// It is 0 if nothing is known.
	Since    command.Instant `json:"since,omitempty"`
	Holds    []PastHold      `json:"holds,omitempty"` // of Redis locks only
	Overruns []Overrun       `json:"overruns,omitempty"`
	Classes  []Class         `json:"classes,omitempty"`
	// Missing lists the members that did not report, or whose build records no holds.
	Missing []string `json:"-"`
}

// answer copies under the lock and evaluates outside it, so that Apply does not wait. It returns
// nil if the node is too busy.
func (h *Holds) answer(query *HoldQuery) (report *HoldReport) {
	switch {
	case query.Find != nil:
		return h.find(query.Find, query.Confirm)
	case len(query.Name) > 0:
		report = h.ofLock(query.Database, string(query.Name), query.Count)
	default:
		defer h.scans.Add(-1)
		if h.scans.Add(1) > maxScans {
			return nil
		}
		report = h.ofClasses(query.filter())
	}
	report.truncate(query.Count)
	return report
}

func (q *HoldQuery) filter() func(name string) bool {
	match, allowed := string(q.Match), make([]string, len(q.Allowed))
	for i, glob := range q.Allowed {
		allowed[i] = string(glob)
	}
	return func(name string) bool {
		return (match == "" || fsm.Matches(match, name)) &&
			slices.ContainsFunc(allowed, func(glob string) bool { return fsm.Matches(glob, name) })
	}
}

func (h *Holds) find(wanted *Overrun, confirm bool) *HoldReport {
	h.mu.Lock()
	defer h.mu.Unlock()
	name := command.Name{Database: wanted.Database, Key: string(wanted.Name)}
	for r := range h.records.named(hashName(name)) {
		if r.Action != "" && r.same(wanted) {
			if confirm {
				h.report(r)
			}
			return &HoldReport{Overruns: []Overrun{h.export(r)}}
		}
	}
	return &HoldReport{}
}

func (h *Holds) ofLock(database uint8, name string, count int) *HoldReport {
	report, partition := new(HoldReport), partitionOf(name)
	h.mu.Lock()
	if h.since != 0 {
		report.Since = max(h.since, h.history.evicted[partition], h.records.evicted[partition])
	}
	blocks := slices.Clone(h.history.blocks[partition])
	for r := h.records.queues[stageOverrun].ends[partition].newest; r != nil; r = r.older {
		if r.Database == database && string(r.Name) == name && len(report.Overruns) < count {
			report.Overruns = append(report.Overruns, h.export(r))
		}
	}
	h.mu.Unlock()
	for _, b := range slices.Backward(blocks) {
		for i := len(b.rows) - 1; i >= 0 && len(report.Holds) < count; i-- {
			if r := &b.rows[i]; !r.native && r.database == database && string(b.text(r, textName)) == name {
				report.Holds = append(report.Holds, b.hold(r))
			}
		}
	}
	return report
}

func (r *HoldReport) truncate(count int) {
	count = min(max(count, 0), MaxOverruns)
	slices.SortStableFunc(r.Holds, func(a, b PastHold) int {
		return cmp.Or(cmp.Compare(b.Ended, a.Ended), cmp.Compare(b.Token, a.Token))
	})
	slices.SortStableFunc(r.Overruns, func(a, b Overrun) int {
		return cmp.Or(cmp.Compare(b.At, a.At), cmp.Compare(b.Hold.Token, a.Hold.Token),
			slices.Compare(a.Name, b.Name))
	})
	slices.SortFunc(r.Classes, compareClasses)
	r.Holds, r.Overruns = r.Holds[:min(len(r.Holds), count)], r.Overruns[:min(len(r.Overruns), count)]
}

// MergeHolds combines the members' answers to a HoldQuery, and keeps the newest count of the holds
// and of the overruns. It modifies the reports.
func MergeHolds(reports []Report, count int) (merged HoldReport) {
	for i := range reports {
		report, node := reports[i].Holds, reports[i].NodeID
		if report == nil {
			merged.Missing = append(merged.Missing, node)
			continue
		}
		if report.Since != 0 {
			merged.Since = min(cmp.Or(merged.Since, report.Since), report.Since)
		}
		for _, past := range report.Holds {
			past.NodeID = node
			merged.addHold(past)
		}
		for _, overrun := range report.Overruns {
			overrun.Hold.NodeID = node
			for j := range overrun.Successors {
				overrun.Successors[j].NodeID = node
			}
			merged.addOverrun(overrun)
		}
		for _, class := range report.Classes {
			merged.addClass(class)
		}
	}
	merged.truncate(count)
	return merged
}

func (r *HoldReport) addHold(past PastHold) {
	for i := range r.Holds {
		if r.Holds[i].Same(&past.Hold) {
			r.Holds[i].complete(&past.Hold)
			return
		}
	}
	r.Holds = append(r.Holds, past)
}

func (r *HoldReport) addOverrun(other Overrun) {
	at := slices.IndexFunc(r.Overruns, func(o Overrun) bool { return o.same(&other) })
	if at < 0 {
		r.Overruns = append(r.Overruns, other)
		return
	}
	known := &r.Overruns[at]
	if other.At > known.At {
		*known, other = other, *known
	}
	known.Hold.complete(&other.Hold)
	for i := range min(len(known.Successors), len(other.Successors)) {
		if known.Successors[i].Same(&other.Successors[i]) {
			known.Successors[i].complete(&other.Successors[i])
		}
	}
}

// complete adds what another member knows about the same hold.
func (h *Hold) complete(other *Hold) {
	if other.Client != nil && (h.Client == nil || h.LateClient && !other.LateClient) {
		h.Client, h.LateClient, h.NodeID = other.Client, other.LateClient, other.NodeID
	}
	if h.Ended == 0 && other.Ended != 0 {
		h.Holder, h.Ended, h.TTLMs, h.Reason = other.Holder, other.Ended, other.TTLMs, other.Reason
	}
}
