package locktest

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/coordd/coordd/test/jepsen-lite/check"
	"github.com/coordd/coordd/test/jepsen-lite/report"
)

// minHolds is the number of holds below which a run without a violation is unknown.
const minHolds = 20

// judge turns the record of a trial into its part of the report.
func judge(r *record) report.LockSystem {
	slices.SortStableFunc(r.commands, func(a, b command) int { return cmp.Compare(a.sent, b.sent) })
	s := report.LockSystem{
		Name: r.system, Title: titles[r.system], TTL: rounded(int64(r.ttl)), Holds: len(r.holds),
		Tokens: slices.ContainsFunc(r.holds, func(h hold) bool { return h.token != 0 }),
	}
	overlaps := r.overlaps()
	counts, refused := r.count(overlaps)
	s.Faults = r.faultRows()
	s.Verdict = check.Valid
	for i, o := range overlaps {
		harmless := o.cause.unavoidable && counts[i].Lost == 0 &&
			r.holds[o.stale].token != 0 && r.holds[o.other].token != 0
		if !harmless {
			s.Verdict = check.Invalid
		}
		s.Add(counts[i])
		row := slices.IndexFunc(s.Faults, func(f report.LockFault) bool { return f.Name == o.fault })
		s.Faults[row].Add(counts[i])
		s.Cases = append(s.Cases, report.LockCase{
			At: time.Duration(o.at - r.start), Fault: o.fault, Cause: o.cause.name,
			Title: o.cause.title, Says: o.says, Advice: o.cause.advice,
			Harmless: harmless, LockCounts: counts[i],
		})
	}
	for _, group := range s.Causes() {
		s.Cases[group.First].Timeline = r.timeline(overlaps[group.First])
	}
	if problem := r.wrongTokens(refused, overlaps); problem != "" {
		s.Verdict, s.Problems = check.Invalid, append(s.Problems, problem)
	}
	s.Problems = append(s.Problems, r.gaps(s.Faults)...)
	if len(s.Problems) > 0 {
		s.Verdict = check.Worst(s.Verdict, check.Unknown)
	}
	return s
}

// count attributes each lost update to an overlap. It also returns the holds that were refused.
func (r *record) count(overlaps []overlap) (counts []report.LockCounts, refused []int) {
	byStale := map[int]int{}
	for i, o := range overlaps {
		byStale[o.stale] = i
	}
	// The two holds of a lost update overlap, so one of them is stale.
	overlapOf := func(update lostUpdate) int {
		if i, found := byStale[update.overwrittenBy]; found {
			return i
		}
		return byStale[update.write]
	}
	counts = make([]report.LockCounts, len(overlaps))
	withoutTokens, _ := r.applyUpdates(false)
	for _, update := range withoutTokens {
		counts[overlapOf(update)].Stopped++
	}
	withTokens, refused := r.applyUpdates(true)
	for _, update := range withTokens {
		counts[overlapOf(update)].Lost++
	}
	for i := range counts {
		counts[i].Overlaps, counts[i].Stopped = 1, max(0, counts[i].Stopped-counts[i].Lost)
	}
	return counts, refused
}

// wrongTokens describes writes that were refused although their lock was in order. A resource that
// refuses them loses no update, but the program cannot do its work.
func (r *record) wrongTokens(refused []int, overlaps []overlap) string {
	refused = slices.DeleteFunc(refused, func(i int) bool {
		return r.hasExpired(i, r.holds[i].begin) || slices.ContainsFunc(overlaps,
			func(o overlap) bool { return o.stale == i || o.other == i })
	})
	if len(refused) == 0 {
		return ""
	}
	first := r.holds[refused[0]]
	return fmt.Sprintf("the tokens do not increase: %d writes were refused because an earlier "+
		"holder had a higher token, first that of %s with token %d at %v",
		len(refused), first.worker, first.token, rounded(first.begin-r.start))
}

// faultRows returns a row for the time without faults, and one for each planned fault.
func (r *record) faultRows() []report.LockFault {
	rows := []report.LockFault{{}}
	for _, f := range faults {
		if !slices.Contains(r.planned, f.name) {
			continue
		}
		row := report.LockFault{Name: f.name, About: f.about}
		for _, one := range r.injections {
			if one.name == f.name && one.hit {
				row.Hits++
			}
		}
		rows = append(rows, row)
	}
	return rows
}

// gaps lists the reasons why the trial has tested less than it should.
func (r *record) gaps(rows []report.LockFault) (gaps []string) {
	if r.problem != "" {
		return []string{r.problem}
	}
	if len(r.holds) < minHolds {
		gaps = append(gaps, fmt.Sprintf("the program held the lock only %d times, and a pass "+
			"needs %d; shorten its pauses, or raise --rounds", len(r.holds), minHolds))
	}
	if !slices.ContainsFunc(r.holds, func(h hold) bool { return h.worker != r.holds[0].worker }) {
		gaps = append(gaps, "the lock never passed from one worker to another")
	}
	var missed []string
	for _, row := range rows[1:] {
		if row.Hits == 0 {
			missed = append(missed, row.Name)
		}
	}
	if len(missed) > 0 {
		gaps = append(gaps, "these faults never hit a holder, because the program or the machine "+
			"was too slow: "+strings.Join(missed, ", "))
	}
	return gaps
}
