//go:build integration

package suite

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/test/jepsen-lite/check"
	"github.com/coordd/coordd/test/jepsen-lite/nemesis"
	"github.com/coordd/coordd/test/jepsen-lite/run"
)

func TestEveryRunOfEverySuiteIsPossibleAndHasItsOwnName(t *testing.T) {
	for _, suite := range All() {
		names, used := map[string]bool{}, map[string]bool{}
		for _, one := range suite.Runs {
			if err := one.Plan.Validate(); err != nil {
				t.Errorf("%s: %s: %v", suite.Name, one.Name, err)
			}
			if names[one.Name] {
				t.Errorf("%s: two runs are called %s", suite.Name, one.Name)
			}
			names[one.Name] = true
			for _, name := range one.Plan.Nemeses {
				used[name] = true
				chosen, _ := nemesis.Find(name)
				host := nemesis.Host{Senders: true, Disks: true, Failpoints: true}
				if missing := chosen.Missing(host, one.Plan.Nodes, one.Plan.Workloads); missing != "" {
					t.Errorf("%s: %s can nowhere be run: %s", suite.Name, one.Name, missing)
				}
			}
		}
		for _, one := range nemesis.All() {
			exempt := suite.Name == "partial" || suite.Name == "voters" || suite.Name == "jobs" ||
				(suite.Name == "availability" && one.Draws == 0)
			if !used[one.Name] && one.Name != "none" && !exempt {
				t.Errorf("no run of suite %s has the nemesis %s", suite.Name, one.Name)
			}
		}
	}
}

func TestSuiteVotersHasEveryNemesisOfVoters(t *testing.T) {
	for _, one := range nemesis.OfVoters() {
		if !slices.ContainsFunc(voters(), func(r Run) bool {
			return slices.Contains(r.Plan.Nemeses, one.Name)
		}) {
			t.Errorf("no run has the nemesis %s", one.Name)
		}
	}
}

func TestQuorumLossesAreCountedByRun(t *testing.T) {
	single := nemesis.QuorumLoss{Crashes: 1, StopsWithVote: 1, Explanation: "n1 crashed"}
	double := nemesis.QuorumLoss{Crashes: 2}
	var entries []Entry
	for _, losses := range [][]nemesis.QuorumLoss{nil, {double}, {double, single}, {single, single}} {
		entry := Entry{Run: "a"}
		entry.Take(&run.Verdict{QuorumLosses: losses})
		entries = append(entries, entry)
	}
	var text strings.Builder
	WriteQuorumLosses(&text, entries)
	const want = "of 4 runs, 2 lost the quorum after at most one crash, and 1 only after more"
	if !strings.Contains(text.String(), want) || strings.Count(text.String(), "a: n1 crashed") != 3 {
		t.Errorf("got:\n%s", &text)
	}
}

func TestALedgerRemembersWhatIsDone(t *testing.T) {
	path := filepath.Join(t.TempDir(), "ledger.jsonl")
	if entries, err := ReadLedger(path); err != nil || len(entries) != 0 {
		t.Fatalf("a ledger that is not there: %v, %v", entries, err)
	}
	day := time.Date(2026, 11, 28, 0, 0, 0, 0, time.UTC)
	for _, entry := range []Entry{
		{Suite: "pr", Run: "a", Verdict: check.Valid, Commit: "c1", Nodes: 3, Date: day, Faults: map[string]int{"kill-one": 2}},
		{Suite: "pr", Run: "b", Verdict: check.Unknown, Commit: "c1", Nodes: 5, Date: day, Faults: map[string]int{"kill-one": 1}},
		{Suite: "pr", Run: "c", Verdict: check.Valid, Commit: "c2", Nodes: 3, Date: day, Skipped: []string{"disk-full: no root"}},
		{Suite: "pr", Run: "d", Verdict: check.Valid, Commit: "c1", Nodes: 3, Date: day, Skipped: []string{"disk-full: no root"}, Faults: map[string]int{"pause-one": 1}},
	} {
		if err := Append(path, entry); err != nil {
			t.Fatal(err)
		}
	}
	entries, err := ReadLedger(path)
	if err != nil {
		t.Fatal(err)
	}
	if done := Done(entries, "pr", "c1"); len(done) != 1 || !done["a"] {
		t.Errorf("done for c1: %v, want a alone: what was unknown, of another commit, or could not do all of it, is run again", done)
	}
}

func TestFailedFaultsAreCountedApart(t *testing.T) {
	var entry Entry
	entry.Take(&run.Verdict{Verdict: check.Invalid, Faults: []run.Fault{
		{Name: "wipe", Error: "it forgot a vote"}, {Name: "kill-one"},
		{Name: "kill-one", Error: "it did not die"},
	}})
	if !maps.Equal(entry.Faults, map[string]int{"kill-one": 1}) ||
		!maps.Equal(entry.Failed, map[string]int{"kill-one": 1, "wipe": 1}) {
		t.Errorf("%v worked, and %v failed", entry.Faults, entry.Failed)
	}
}

func TestOnlyARunThatFoundNothingWrongIsSkipped(t *testing.T) {
	skipped := []string{"disk-full: no root"}
	for name, c := range map[string]struct {
		verdict run.Verdict
		want    check.Verdict
	}{
		"nothing but a skip":       {run.Verdict{Verdict: check.Unknown, Skipped: skipped}, check.Skipped},
		"checkers were content":    {run.Verdict{Verdict: check.Unknown, Skipped: skipped, Results: []check.Result{{Verdict: check.Valid}, {Verdict: check.Skipped}}}, check.Skipped},
		"a violation":              {run.Verdict{Verdict: check.Invalid, Skipped: skipped, Results: []check.Result{{Verdict: check.Invalid}}}, check.Invalid},
		"a problem":                {run.Verdict{Verdict: check.Unknown, Skipped: skipped, Problems: []string{"a log cannot be read"}}, check.Unknown},
		"a checker does not know":  {run.Verdict{Verdict: check.Unknown, Skipped: skipped, Results: []check.Result{{Verdict: check.Unknown}}}, check.Unknown},
		"something worked":         {run.Verdict{Verdict: check.Valid, Skipped: skipped, Faults: []run.Fault{{Name: "kill-one"}}}, check.Valid},
		"something failed to work": {run.Verdict{Verdict: check.Unknown, Skipped: skipped, Faults: []run.Fault{{Name: "kill-one", Error: "it did not die"}}}, check.Unknown},
	} {
		var entry Entry
		if entry.Take(&c.verdict); entry.Verdict != c.want {
			t.Errorf("%s: the ledger says %s, want %s", name, entry.Verdict, c.want)
		}
	}
}
