package judge

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/coordd/coordd/internal/testkit/stats"
	"github.com/coordd/coordd/test/load/beside"
	"github.com/coordd/coordd/test/load/traffic"
)

// Term is a leader term, as logged by the leader.
type Term struct {
	Node   string
	Number uint64
	At     time.Time
}

// Measured holds all measurements of one load.
type Measured struct {
	// Shared reports that other programs use the machine. A stall of the control server then counts
	// as the cause of a leader change, and its duration is subtracted from the clients' gaps.
	Shared bool
	// Usual holds the samples of the lock clients from just before the load, and During those from
	// its start until shortly after its end. Each client has its own slice.
	Usual, During [][]beside.Sample
	// Keepalives is like During for the clients that renew a session.
	Keepalives   [][]beside.Sample
	Begun, Ended time.Time
	// ControlUsual and Control are the samples of the control server before and during the load.
	ControlUsual, Control []beside.Sample

	Report *traffic.Report
	// Ends describes each unexpected exit of a node.
	Ends []string
	// Unready names the nodes that have dropped their clients because they were not ready.
	Unready []string
	// Leaders are the leader terms that began during the load.
	Leaders []Term
	// TermsUnexplained is the number of terms in which no node logged that it became leader.
	TermsUnexplained int

	// MemoryMiB is the peak memory of each node without mapped files, or 0 if the OS does not report
	// it.
	MemoryMiB []int

	// KilledAt is when the leader was deliberately killed, or zero. KilledNode is its index.
	KilledAt   time.Time
	KilledNode int
}

// Verdict is the result of one load.
type Verdict struct {
	P99, UsualP99 time.Duration
	Slower        float64
	Gap           time.Duration
	Failover      time.Duration // the longest gap around a kill
	ControlP99    time.Duration
	ControlSlower float64
	ControlGap    time.Duration // the control server's highest latency
	Refused       int
	Missing       int
	Wrong         int
	Changes       int // leader changes without a cause
	Stalled       int // leader changes caused by a disk stall on a shared machine
	Troubles      map[string]int
	// Broken lists the violated limits, and Unjudged the checks that could not be made. A load passes
	// only if both are empty.
	Broken, Unjudged []string
}

// Judge compares the measurements of a load with the limits.
func Judge(m Measured) Verdict {
	v := Verdict{Troubles: map[string]int{}}
	v.judgeNodes(m)
	v.judgeMemory(m)
	v.judgeReport(m)
	v.judgeClients(m, "lock client", m.During)
	v.judgeClients(m, "keepalive client", m.Keepalives)
	v.summarizeLatency(m)
	return v
}

func (v *Verdict) broken(format string, arguments ...any) {
	v.Broken = append(v.Broken, fmt.Sprintf(format, arguments...))
}

func (v *Verdict) unjudged(format string, arguments ...any) {
	v.Unjudged = append(v.Unjudged, fmt.Sprintf(format, arguments...))
}

func (v *Verdict) judgeNodes(m Measured) {
	for _, end := range m.Ends {
		v.broken("a node exited: %s", end)
	}
	for _, node := range m.Unready {
		v.broken("%s was not ready and dropped its clients", node)
	}
	killCounted := false
	for _, term := range m.Leaders {
		if !killCounted && !m.KilledAt.IsZero() && within(term.At, m.KilledAt) {
			killCounted = true // a kill causes one leader change
			continue
		}
		if m.Shared && stalledBefore(m.Control, term.At) {
			v.Stalled++
			continue
		}
		v.Changes++
	}
	if v.Changes > 0 {
		v.broken("the leader changed %d times without a cause", v.Changes)
	}
	if m.TermsUnexplained > 0 && m.KilledAt.IsZero() && v.Stalled == 0 {
		v.broken("%d elections without a cause found no leader", m.TermsUnexplained)
	}
}

// stalledBefore reports whether the control server stalled for long enough to make a leader step
// down, at most one failover time before at.
func stalledBefore(control []beside.Sample, at time.Time) bool {
	return slices.ContainsFunc(control, func(s beside.Sample) bool {
		return s.Took >= DiskStall && s.At.Before(at) && at.Before(s.At.Add(s.Took+Failover))
	})
}

func (v *Verdict) judgeMemory(m Measured) {
	if len(m.MemoryMiB) == 0 || slices.Contains(m.MemoryMiB, 0) {
		v.unjudged("the memory of a node is unknown")
		return
	}
	if most := slices.Max(m.MemoryMiB); most > MemoryMiB {
		v.broken("a node had %d MiB of memory, more than %d MiB", most, MemoryMiB)
	}
}

func (v *Verdict) judgeReport(m Measured) {
	if m.Report == nil {
		v.unjudged("the load sent no report")
		return
	}
	var tolerated []string
	if !m.KilledAt.IsZero() {
		tolerated = []string{"LOADING", "UNKNOWN", "no_leader:", "unknown_outcome:"}
	}
	refused := map[string]int{}
	for text, n := range m.Report.Refused {
		v.Refused += n
		code, _, _ := strings.Cut(text, " ")
		if !slices.Contains(tolerated, code) {
			refused[text] = n
		}
	}
	if len(refused) > 0 {
		v.broken("refused: %s", Reasons(refused))
	}
	missing := map[string]int{}
	for node, reasons := range m.Report.Missing {
		for text, n := range reasons {
			v.Missing += n
			if m.KilledAt.IsZero() ||
				node != m.KilledNode && !strings.HasPrefix(text, traffic.OutcomeUnknown) {
				missing[text] += n
			}
		}
	}
	if len(missing) > 0 {
		v.broken("replies missing: %s", Reasons(missing))
	}
	if v.Wrong = m.Report.Wrong; v.Wrong > 0 {
		v.broken("%d wrong replies: %s", v.Wrong, strings.Join(m.Report.Examples, "; "))
	}
	if m.Report.Operations == 0 {
		v.unjudged("the load got no replies")
	}
	v.Unjudged = append(v.Unjudged, m.Report.Unjudged...)
}

// judgeClients checks that clients unrelated to the load got no errors and no long gaps.
func (v *Verdict) judgeClients(m Measured, kind string, clients [][]beside.Sample) {
	if len(clients) == 0 {
		v.unjudged("no %s was measured", kind)
	}
	var stalls []beside.Sample
	if m.Shared {
		stalls = m.Control
	}
	var gap, failover time.Duration
	failures := map[string]int{}
	for _, samples := range clients {
		g, f := gaps(samples, stalls, m.Begun, m.Ended, m.KilledAt)
		gap, failover = max(gap, g), max(failover, f)
		for _, s := range samples {
			excused := !s.Wrong && !m.KilledAt.IsZero() && within(s.At.Add(s.Took), m.KilledAt)
			if s.Trouble != "" && !excused {
				failures[s.Trouble]++
				v.Troubles[s.Trouble]++
			}
		}
	}
	v.Gap, v.Failover = max(v.Gap, gap), max(v.Failover, failover)
	if gap >= LongestGap {
		v.broken("a %s had no success for %s", kind, round(gap))
	}
	if failover > Failover {
		v.broken("the failover blocked a %s for %s, more than %s", kind, round(failover), Failover)
	}
	if len(failures) > 0 {
		v.broken("the %ss got errors: %s", kind, Reasons(failures))
	}
}

// summarizeLatency computes the figures that are printed but not judged.
func (v *Verdict) summarizeLatency(m Measured) {
	v.UsualP99, v.P99 = P99(took(m.Usual, time.Time{})), P99(took(m.During, m.KilledAt))
	if v.UsualP99 > 0 {
		v.Slower = float64(v.P99) / float64(v.UsualP99)
	}
	v.ControlP99 = P99(took([][]beside.Sample{m.Control}, time.Time{}))
	for _, s := range m.Control {
		v.ControlGap = max(v.ControlGap, s.Took)
	}
	if usual := P99(took([][]beside.Sample{m.ControlUsual}, time.Time{})); usual > 0 {
		v.ControlSlower = float64(v.ControlP99) / float64(usual)
	}
}

// within reports whether at is in the failover period after a kill.
func within(at, killed time.Time) bool {
	return !at.Before(killed) && at.Before(killed.Add(Failover))
}

// took returns the latencies of successful commands, except those that overlap a failover.
func took(clients [][]beside.Sample, killed time.Time) []time.Duration {
	var all []time.Duration
	for _, samples := range clients {
		for _, s := range samples {
			caused := !killed.IsZero() && s.At.Before(killed.Add(Failover)) && s.At.Add(s.Took).After(killed)
			if s.Trouble == "" && !caused {
				all = append(all, s.Took)
			}
		}
	}
	return all
}

// P99 returns the 99th percentile, or zero if took is empty.
func P99(took []time.Duration) time.Duration { return stats.Percentile(took, 99) }

// gaps returns the longest time without a success between begun and ended, less the time during
// which the control server was stalled. Gaps that overlap the failover period after killed are
// returned separately.
func gaps(
	samples, control []beside.Sample,
	begun, ended, killed time.Time,
) (longest, failover time.Duration) {
	stalls := slices.DeleteFunc(slices.Clone(control), func(s beside.Sample) bool {
		return s.Took < DiskStall
	})
	last := begun
	note := func(at time.Time) {
		gap := at.Sub(last)
		for _, s := range stalls {
			gap -= max(0, min(s.At.Add(s.Took).Sub(last), at.Sub(last))-max(s.At.Sub(last), 0))
		}
		if !killed.IsZero() && at.After(killed) && last.Before(killed.Add(Failover)) {
			failover = max(failover, gap)
		} else {
			longest = max(longest, gap)
		}
		last = at
	}
	for _, s := range samples {
		if at := s.At.Add(s.Took); s.Trouble == "" && at.After(begun) && at.Before(ended) {
			note(at)
		}
	}
	note(ended)
	return longest, failover
}

// Reasons formats the most frequent reasons with their counts.
func Reasons(counted map[string]int) string {
	keys := slices.SortedFunc(maps.Keys(counted), func(a, b string) int {
		if counted[a] != counted[b] {
			return counted[b] - counted[a]
		}
		return strings.Compare(a, b)
	})
	var list []string
	for i, key := range keys {
		if i == 4 {
			list = append(list, fmt.Sprintf("%d other reasons", len(keys)-i))
			break
		}
		list = append(list, fmt.Sprintf("%d × %s", counted[key], key))
	}
	return strings.Join(list, ", ")
}

func round(d time.Duration) time.Duration {
	if d < 10*time.Millisecond {
		return d.Round(100 * time.Microsecond)
	}
	return d.Round(time.Millisecond)
}
