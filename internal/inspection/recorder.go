package inspection

import (
	"sync/atomic"
	"time"

	"github.com/coordd/coordd/fsm/command"
)

// Query is a question to all members. It travels between nodes as JSON, so fields may be added.
type Query struct {
	// Read is the state in which the subjects were found. A member briefly waits until it has it.
	Read     Moment    `json:"read"`
	Subjects []Subject `json:"subjects,omitempty"`
	// Conflicts asks for the names with the most conflicts.
	Conflicts bool `json:"conflicts,omitempty"`
	// A positive Step asks for the member's resources, and for a series that ends at End.
	Step time.Duration `json:"step,omitempty"`
	End  time.Time     `json:"end,omitzero"`
	// Holds asks for past holds and overruns.
	Holds *HoldQuery `json:"holds,omitempty"`
	// Clock asks for the member's Clock.
	Clock bool `json:"clock,omitempty"`
}

// Subject is something whose origin is wanted: a session or hold, a Redis key, or a member of one.
type Subject struct {
	ID     command.Position `json:"id,omitzero"`
	Key    []byte           `json:"key,omitempty"`
	Token  command.Token    `json:"token,omitempty"`  // of the key
	Member uint64           `json:"member,omitempty"` // from HashMember; 0 for the key itself
}

// Finding is what is known about a subject.
type Finding struct {
	Origin
	// Since is when a Redis key got its token; 0 if that is unknown.
	Since command.Instant `json:"since,omitempty"`
	// NodeID is the member that knew the origin. Merge sets it.
	NodeID string `json:"-"`
}

// Report is one member's answer to a Query.
type Report struct {
	NodeID string `json:"-"`
	// Missing means that the member did not respond, or runs a build without inspection.
	Missing   bool        `json:"-"`
	Findings  []Finding   `json:"findings,omitempty"` // one for each subject
	Conflicts []Conflict  `json:"conflicts,omitempty"`
	Resources Resources   `json:"resources,omitzero"`
	Series    []Point     `json:"series,omitempty"`
	Holds     *HoldReport `json:"holds,omitempty"`
	Clock     Clock       `json:"clock,omitempty"`
}

// Resources is a node's use of its machine. Sizes are in bytes, and 0 if they are unknown.
type Resources struct {
	StateMemory, MaxStateMemory, ProcessMemory int64
	DiskFree, DiskTotal                        int64
	Connections                                int
	Certificates                               []Certificate
	Quotas                                     []Quota
}

// Certificate is the earliest expiry in a certificate file.
type Certificate struct {
	Flag    string // that names the file
	Expires time.Time
}

// Quota is a user's usage of one resource on one node.
type Quota struct {
	User, Resource string
	Used, Limit    int
}

// GrantTimes returns the time at which a token was granted, or false if that is unknown.
type GrantTimes func(command.Token) (command.Instant, bool)

// Recorder holds everything that one node records. It is safe for concurrent use.
type Recorder struct {
	Origins   Origins
	Conflicts Conflicts
	History   History
	Holds     Holds

	// GrantTimes returns a view of the grant times so far, and Measure returns what the node knows
	// about its resources. Both must be set before the first query.
	GrantTimes func() GrantTimes
	Measure    func() Resources
	// OnRefusal, if set, gets the name of each acquire that found its lock taken and did not wait.
	OnRefusal func(name string)

	quotas       atomic.Pointer[func() []Quota]
	certificates atomic.Pointer[func() []Certificate]
}

// SetQuotas sets the source of the quotas in reports.
func (r *Recorder) SetQuotas(source func() []Quota) { r.quotas.Store(&source) }

// SetCertificates sets the source of the certificates in reports.
func (r *Recorder) SetCertificates(source func() []Certificate) { r.certificates.Store(&source) }

// Answer answers a query for this node. It may read files.
func (r *Recorder) Answer(query *Query) (report Report) {
	if len(query.Subjects) > 0 {
		grantTime := r.GrantTimes()
		report.Findings = make([]Finding, len(query.Subjects))
		for i := range query.Subjects {
			subject, finding := &query.Subjects[i], &report.Findings[i]
			finding.Origin = r.Origins.find(subject, query.Read.Now)
			if subject.Token != 0 {
				finding.Since, _ = grantTime(subject.Token)
			}
		}
	}
	if query.Conflicts {
		report.Conflicts = r.Conflicts.recent(time.Now())
	}
	if query.Holds != nil {
		report.Holds = r.Holds.answer(query.Holds, query.Read.Index)
	}
	if query.Clock {
		report.Clock = r.Holds.Clock()
	}
	if query.Step > 0 {
		report.Resources, report.Series = r.resources(), r.History.series(query.End, query.Step)
	}
	return report
}

func (r *Recorder) resources() Resources {
	resources := r.Measure()
	resources.Connections = r.Origins.Connections()
	if source := r.quotas.Load(); source != nil {
		resources.Quotas = (*source)()
	}
	if source := r.certificates.Load(); source != nil {
		resources.Certificates = (*source)()
	}
	return resources
}

// Merge returns the best finding for each subject. The client that created a key is preferred to
// one that renewed it; otherwise the latest write counts.
func Merge(subjects []Subject, reports []Report) []Finding {
	merged := make([]Finding, len(subjects))
	for _, report := range reports {
		if len(report.Findings) != len(merged) {
			continue
		}
		for i, finding := range report.Findings {
			best := &merged[i]
			best.Since = max(best.Since, finding.Since) // estimates err on the early side
			if finding.Client != nil && finding.replaces(best.Origin) {
				best.Origin, best.NodeID = finding.Origin, report.NodeID
			}
		}
	}
	for i := range merged {
		switch best := &merged[i]; {
		case best.Client == nil || subjects[i].Token == 0:
		case !best.Renewed && subjects[i].Member == 0:
			best.Since = best.At
		case best.At < best.Since: // a member that lags still has the record of an earlier owner
			best.Origin, best.NodeID = Origin{}, ""
		}
	}
	return merged
}

func (o Origin) replaces(other Origin) bool {
	if other.Client == nil || o.Renewed != other.Renewed {
		return other.Client == nil || other.Renewed
	}
	return o.At > other.At
}
