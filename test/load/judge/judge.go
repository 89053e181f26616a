package judge

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/coordd/coordd/test/load/beside"
	"github.com/coordd/coordd/test/load/traffic"
)

// Term is a node's leadership, as it told it.
type Term struct {
	Node   string
	Number uint64
	At     time.Time
}

// Measured is all that is known of one load.
type Measured struct {
	// SlowerAtMost is how many times their usual p99 the clients beside may have; 0 does not judge it.
	SlowerAtMost float64
	// GapAtMost is how long they may be without a success; 0 means LongestGap.
	GapAtMost time.Duration
	// Shared says that others use the machine too. Then a disk that stands still is no fault of the
	// load, and a cause for a leader to step down.
	Shared bool
	// Usual has what the clients beside saw right before the load, and During what they saw from its
	// beginning to a moment after its end; a slice for each client.
	Usual, During [][]beside.Sample
	Begun, Ended  time.Time
	// Control is what a small server on the same machine needed meanwhile.
	ControlUsual, Control []beside.Sample

	Report *traffic.Report
	// Ends tells of nodes that ended by themselves, with how.
	Ends []string
	// Leaders are the leaderships that began during the load.
	Leaders []Term
	// TermsUnexplained is how many terms passed in which no node told that it leads.
	TermsUnexplained int

	// MemoryMiB is the most memory that each node had, without mapped files; 0 where the system does
	// not tell.
	MemoryMiB []int

	// KilledAt is when the leader was killed on purpose, and zero when it was not. KilledNode is its
	// index.
	KilledAt   time.Time
	KilledNode int
}

// Verdict is what the table shows.
type Verdict struct {
	P99, UsualP99 time.Duration
	Slower        float64
	Gap           time.Duration
	Failover      time.Duration // the longest gap around a kill
	ControlP99    time.Duration
	ControlSlower float64
	ControlGap    time.Duration // the control's longest wait
	Refused       int
	Missing       int
	Wrong         int
	Changes       int // of the leader, without a cause
	Stalled       int // changes of the leader that the disk of a shared machine has caused
	Troubles      map[string]int
	// Broken names each bar that was not kept. Unjudged says what could not be found out; a load with
	// such a line has not passed either.
	Broken, Unjudged []string
}

// fewest is how many answers a p99 needs: with fewer it is the longest of them.
const fewest = 100

// Judge compares a load with the bars.
func Judge(m Measured) Verdict {
	v := Verdict{Troubles: map[string]int{}}
	v.judgeNodes(m)
	v.judgeMemory(m)
	v.judgeReport(m)
	v.judgeWaits(m)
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
		v.broken("a node has ended by itself: %s", end)
	}
	pardoned := false
	for _, term := range m.Leaders {
		if !pardoned && !m.KilledAt.IsZero() && within(term.At, m.KilledAt) {
			pardoned = true // the one that the kill has caused
			continue
		}
		if m.Shared && stoodStill(m.Control, term.At) {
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

// stoodStill reports whether the control waited for its disk as long as makes a leader step down,
// within a failover before a moment.
func stoodStill(control []beside.Sample, at time.Time) bool {
	return slices.ContainsFunc(control, func(s beside.Sample) bool {
		return s.Took >= DiskStall && s.At.Before(at) && at.Before(s.At.Add(s.Took+Failover))
	})
}

func (v *Verdict) judgeMemory(m Measured) {
	if len(m.MemoryMiB) == 0 || slices.Contains(m.MemoryMiB, 0) {
		v.unjudged("the memory of a node is not known")
		return
	}
	if most := slices.Max(m.MemoryMiB); most > MemoryMiB {
		v.broken("a node had %d MiB of memory, more than %d MiB", most, MemoryMiB)
	}
}

func (v *Verdict) judgeReport(m Measured) {
	if m.Report == nil {
		v.unjudged("the load has told nothing about its answers")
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
			if m.KilledAt.IsZero() || node != m.KilledNode && !strings.HasPrefix(text, traffic.FateUnknown) {
				missing[text] += n
			}
		}
	}
	if len(missing) > 0 {
		v.broken("answers missing: %s", Reasons(missing))
	}
	if v.Wrong = m.Report.Wrong; v.Wrong > 0 {
		v.broken("%d answers wrong: %s", v.Wrong, strings.Join(m.Report.Examples, "; "))
	}
	if m.Report.Operations == 0 {
		v.unjudged("the load has not had a single answer")
	}
	v.Unjudged = append(v.Unjudged, m.Report.Unjudged...)
}

func (v *Verdict) judgeWaits(m Measured) {
	usual := took(m.Usual, time.Time{})
	during := took(m.During, m.KilledAt)
	v.UsualP99, v.P99 = P99(usual), P99(during)
	if len(usual) < fewest || len(during) < fewest {
		v.unjudged("the clients beside have %d answers before the load and %d under it; a p99 needs %d",
			len(usual), len(during), fewest)
	}
	if v.UsualP99 > 0 {
		v.Slower = float64(v.P99) / float64(v.UsualP99)
	}
	if m.SlowerAtMost > 0 && v.Slower > m.SlowerAtMost {
		v.broken("the clients beside have p99 %s, %.1f times their usual %s", round(v.P99), v.Slower,
			round(v.UsualP99))
	}
	v.ControlP99 = P99(took([][]beside.Sample{m.Control}, time.Time{}))
	for _, s := range m.Control {
		v.ControlGap = max(v.ControlGap, s.Took)
	}
	if usual := P99(took([][]beside.Sample{m.ControlUsual}, time.Time{})); usual > 0 {
		v.ControlSlower = float64(v.ControlP99) / float64(usual)
	}
	for _, samples := range m.During {
		gap, failover := Gaps(samples, m.Begun, m.Ended, m.KilledAt)
		v.Gap, v.Failover = max(v.Gap, gap), max(v.Failover, failover)
		for _, s := range samples {
			if s.Trouble != "" && (m.KilledAt.IsZero() || !within(s.At.Add(s.Took), m.KilledAt) || s.Wrong) {
				v.Troubles[s.Trouble]++
			}
		}
	}
	if v.Gap > cmp.Or(m.GapAtMost, LongestGap) {
		v.broken("a client beside had no success for %s", round(v.Gap))
	}
	if v.Failover > Failover {
		v.broken("the killed leader held a client up for %s, longer than %s", round(v.Failover), Failover)
	}
	if len(v.Troubles) > 0 {
		v.broken("the clients beside got: %s", Reasons(v.Troubles))
	}
}

// within says whether something happened in the time that a failover may take.
func within(at, killed time.Time) bool {
	return !at.Before(killed) && at.Before(killed.Add(Failover))
}

// took collects the waits for good answers, without those that a kill explains.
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

// P99 is the wait that one in a hundred exceeds, and zero without any.
func P99(took []time.Duration) time.Duration {
	if len(took) == 0 {
		return 0
	}
	slices.Sort(took)
	return took[(len(took)*99+99)/100-1]
}

// Gaps finds the longest time without a success between two moments. The gap that a kill falls into
// counts apart, and so does one that begins while the failover may still last.
func Gaps(
	samples []beside.Sample,
	begun, ended, killed time.Time,
) (longest, failover time.Duration) {
	last := begun
	note := func(at time.Time) {
		gap := at.Sub(last)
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

// Reasons lists counted reasons, the most frequent first.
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
