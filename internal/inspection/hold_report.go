package inspection

import (
	"slices"

	"github.com/coordd/coordd/fsm/command"
)

// maxScans limits the waiting queries about all classes, which outlast the requests that time out.
const maxScans = 32

// HoldReport answers a HoldQuery. Holds and overruns are newest first.
type HoldReport struct {
	// Current means that the member had applied the entry that the query refers to.
	Current bool `json:"current,omitempty"`
	// Since is the time after which all holds of the lock are listed, or else after which all
	// problems are counted. LossesSince is the time after which all of the lock's overruns are
	// listed, and all holds that did not end normally. Each is 0 if nothing is known.
	Since       command.Instant `json:"since,omitempty"`
	LossesSince command.Instant `json:"losses_since,omitempty"`
	Clock       Clock           `json:"clock,omitempty"`

	Holds    []PastHold `json:"holds,omitempty"`
	Overruns []Overrun  `json:"overruns,omitempty"`
	Classes  []Class    `json:"classes,omitempty"`
	// Reservations are those of the lock that an operator has ended. Every page has the newest.
	Reservations []EndedReservation `json:"reservations,omitempty"`
	// More means that there are older holds of the lock, or else older overruns.
	More bool `json:"more,omitempty"`
	// Databases has a bit for each other database in which the name has past holds.
	Databases uint64 `json:"databases,omitempty"`

	// Next is the cursor for the next page. MergeHolds sets it.
	Next Cursor `json:"-"`
	// Missing lists the members that did not report, or whose build records no holds.
	Missing []string `json:"-"`
}

// answer copies under the lock and evaluates outside it, so that Apply does not wait. It returns
// nil if the node is too busy.
func (h *Holds) answer(query *HoldQuery, index uint64) (report *HoldReport) {
	switch {
	case query.Find != nil:
		return h.find(query.Find, query.Confirm)
	case len(query.Name) > 0:
		report = h.ofLock(query, index)
	default:
		defer h.scans.Add(-1)
		if h.scans.Add(1) > maxScans {
			return nil
		}
		report = h.ofClasses(query, index)
	}
	report.page(query)
	return report
}

func (h *Holds) newReport(index uint64) *HoldReport {
	if h.index < index || h.since == 0 {
		return &HoldReport{Clock: h.clock}
	}
	return &HoldReport{Current: true, Since: h.since, Clock: h.clock}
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

func (h *Holds) ofLock(query *HoldQuery, index uint64) *HoldReport {
	report, blocks := h.copyLock(query, index)
	// An overrun's hold is a loss even if its row was evicted, or took a shortened TTL for a release.
	late := map[Cursor]*PastHold{}
	for i := range report.Overruns {
		late[report.Overruns[i].Hold.cursor()] = &PastHold{Hold: report.Overruns[i].Hold}
	}
	rows := HoldReport{Clock: report.Clock}
	for _, b := range slices.Backward(blocks) {
		for i := len(b.rows) - 1; i >= 0; i-- {
			switch r := &b.rows[i]; {
			case string(b.text(r, textName)) != string(query.Name):
			case r.database != query.Database:
				report.Databases |= 1 << r.database
			case query.After.At != 0 && r.ended > query.After.At, rows.More && r.ended < rows.Next.At:
			default:
				if past := b.hold(r); late[past.cursor()] == nil {
					rows.Holds = append(rows.Holds, past)
				} else {
					late[past.cursor()].Run = past.Run
				}
			}
		}
		if len(rows.Holds) > 2*MaxOverruns {
			rows.page(query)
		}
	}
	for _, past := range late {
		rows.Holds = append(rows.Holds, *past)
	}
	report.Holds, report.More = rows.Holds, rows.More
	return report
}

func (h *Holds) copyLock(query *HoldQuery, index uint64) (*HoldReport, []block) {
	partition := classOf(string(query.Name)).partition()
	h.mu.Lock()
	defer h.mu.Unlock()
	report := h.newReport(index)
	report.Reservations = h.reservations.of(query)
	if report.Current {
		report.LossesSince = max(h.since, h.losses.evicted[partition], h.unlisted[partition])
		report.Since = max(report.LossesSince, h.history.evicted[partition])
	}
	for r := h.records.queues[stageOverrun].ends[partition].newest; r != nil; r = r.older {
		if r.Database == query.Database && string(r.Name) == string(query.Name) {
			report.Overruns = append(report.Overruns, h.export(r))
		}
	}
	return report, slices.Concat(h.losses.blocks[partition], h.history.blocks[partition])
}

// page sorts the report and reduces it to the requested page.
func (r *HoldReport) page(query *HoldQuery) {
	count, from := min(max(query.Count, 0), MaxOverruns), r.Clock.instant(query.SinceUnixMs)
	r.Holds = slices.DeleteFunc(r.Holds,
		func(h PastHold) bool { return h.Ended < from || !query.follows(h.cursor()) })
	r.Overruns = slices.DeleteFunc(r.Overruns,
		func(o Overrun) bool { return o.At < from || !query.follows(query.cursorOf(&o)) })
	slices.SortFunc(r.Holds, func(a, b PastHold) int { return a.cursor().compare(b.cursor()) })
	slices.SortFunc(r.Overruns,
		func(a, b Overrun) int { return query.cursorOf(&a).compare(query.cursorOf(&b)) })
	slices.SortFunc(r.Classes, compareClasses)
	r.Reservations = newestReservations(r.Reservations, from, count)
	isLock := len(query.Name) > 0
	r.More = r.More || len(r.Holds) > count || !isLock && len(r.Overruns) > count
	r.Holds, r.Overruns = r.Holds[:min(len(r.Holds), count)], r.Overruns[:min(len(r.Overruns), count)]
	switch {
	case r.More && len(r.Holds) > 0:
		r.Next = r.Holds[len(r.Holds)-1].cursor()
	case r.More && !isLock && len(r.Overruns) > 0:
		r.Next = query.cursorOf(&r.Overruns[len(r.Overruns)-1])
	}
}

// MergeHolds combines the members' answers to a query. It modifies the reports.
func MergeHolds(reports []Report, query *HoldQuery) (merged HoldReport) {
	for i := range reports {
		if reports[i].Holds == nil {
			merged.Missing = append(merged.Missing, reports[i].NodeID)
		} else {
			merged.add(reports[i].Holds, reports[i].NodeID)
		}
	}
	merged.page(query)
	if len(query.Name) == 0 { // the members may each know other overruns
		listed := classTable{}
		for i := range merged.Overruns {
			listed.of(string(merged.Overruns[i].Name)).addOverrun(&merged.Overruns[i])
		}
		for class, totals := range listed {
			if at := merged.indexOfClass(class); at >= 0 {
				merged.Classes[at].merge(&totals.Class)
			}
		}
		slices.SortFunc(merged.Classes, compareClasses)
	}
	return merged
}

func (r *HoldReport) add(report *HoldReport, node string) {
	if report.Current {
		r.Since = earliest(r.Since, report.Since)
		r.LossesSince = earliest(r.LossesSince, report.LossesSince)
	}
	r.Clock, r.More = r.Clock.merge(report.Clock), r.More || report.More
	r.Databases |= report.Databases
	r.Reservations = append(r.Reservations, report.Reservations...)
	for _, past := range report.Holds {
		past.NodeID = node
		r.addHold(past)
	}
	for _, overrun := range report.Overruns {
		overrun.Hold.NodeID = node
		for j := range overrun.Successors {
			overrun.Successors[j].NodeID = node
		}
		r.addOverrun(overrun)
	}
	for _, class := range report.Classes {
		if at := r.indexOfClass(class.Name); at >= 0 {
			r.Classes[at].merge(&class)
		} else {
			r.Classes = append(r.Classes, class)
		}
	}
}

func (r *HoldReport) indexOfClass(name string) int {
	return slices.IndexFunc(r.Classes, func(c Class) bool { return c.Name == name })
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
	if len(h.Owner) == 0 {
		h.Owner = other.Owner
	}
	if h.Ended == 0 && other.Ended != 0 || h.Adopted && !other.Adopted {
		h.Holder, h.Since, h.Ended, h.TTLMs = other.Holder, other.Since, other.Ended, other.TTLMs
		h.Reason, h.Adopted, h.Unchecked = other.Reason, other.Adopted, other.Unchecked
	}
}
