//go:build integration

package check

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/coordd/coordd/test/jepsen-lite/history"
	"github.com/coordd/coordd/test/jepsen-lite/workload"
)

// readLog reads saved output of "coordd inspect log".
func readLog(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// tried returns a history in which session 2-0 tries a lock, with the given result.
func tried(how history.Type, holder string) *script {
	return (&script{}).op(10, 11, how, history.Event{
		Workload: "lock", Op: "acquire", Key: "l", Holder: "2-0", Value: holder,
	})
}

func TestRefusalsAreLoggedAndJustified(t *testing.T) {
	// Session 1-0 acquires a lock, 2-0 is refused, and 1-0 releases it.
	tryLog := readLog(t, "try.jsonl")
	later := strings.NewReplacer(`"index":4`, `"index":5`, `"index":5`, `"index":4`)
	lines := strings.Split(strings.TrimSpace(tryLog), "\n")
	lines[3], lines[4] = later.Replace(lines[4]), later.Replace(lines[3])
	free := strings.Join(lines, "\n")
	queued := strings.Replace(tryLog, `"reply":{"error":"HELD \"l\" is held"}}],"events":[]`,
		`"reply":{"queued":1,"waiter":"4-0","deadline_ms":900}}],"events":[`+
			`{"type":"queued","name":"l","waiter":"4-0","session":"2-0","deadline_ms":900}]`, 1)
	if queued == tryLog {
		t.Fatal("the test data has an unexpected format")
	}
	none := &script{}
	refused := tried(history.Fail, "3")
	judged(t, "held", refusals, refused.run(t, tryLog), Valid, "1 refusals")
	judged(t, "free", refusals, refused.run(t, free), Invalid, "no holder or waiter")
	judged(t, "no refusals", refusals, none.run(t, queued), Unknown, "no refusals")
	judged(t, "received but not logged", refusals, refused.run(t, queued), Invalid,
		"no entry refused it")
	judged(t, "a stalled queue", waits, none.run(t, queued), Invalid, "first in the queue")
	compacted := strings.Join(lines[1:], "\n")
	judged(t, "compacted", refusals, none.run(t, compacted), Skipped, "compacted away")
}

// A client learns of its grant soon after the commit, unless there was a recent fault.
func TestGrantIsReportedPromptly(t *testing.T) {
	log := readLog(t, "telling.jsonl")
	granting := func(at int64) *script {
		granted := lock("acquire", 3, 0)
		granted.ID = "2-0"
		return (&script{}).op(100, at, history.OK, granted)
	}
	play := func(s *script) *Run {
		run := s.run(t, log)
		for at := int64(0); at < 9000; at += 100 {
			run.Said = append(run.Said, Said{Index: uint64(1 + at/100), At: at * ms})
		}
		return run
	}
	judged(t, "soon", waits, play(granting(400)), Valid, "1 waits")
	judged(t, "late", waits, play(granting(4000)), Invalid, "was notified 3.8s later")
	fault := granting(4000).
		note(50, history.Event{Process: "nemesis", Op: "kill-one", Value: "begin"}).
		note(60, history.Event{Process: "nemesis", Op: "kill-one", Value: "end"})
	judged(t, "after a fault", waits, play(fault), Valid, "1 waits")
}

// A workload proves nothing if none of its checkers can run.
func TestWorkloadNeedsApplicableChecker(t *testing.T) {
	run := (&script{}).run(t, "")
	for name, want := range map[string]bool{"exactly-once": true, "lock": false} {
		run.Workloads = []string{name}
		var says string
		for _, result := range Judge(run) {
			if result.Name == "judged" && result.Verdict == Unknown {
				says = result.Says
			}
		}
		if lacks := strings.Contains(says, name); lacks != want {
			t.Errorf("%s without a log: got %q", name, says)
		}
	}
}

func TestWorkloadsNameCheckersThatExist(t *testing.T) {
	named := map[string]bool{}
	for _, one := range workload.All {
		if len(one.Checkers) == 0 {
			t.Errorf("%s names no checker", one.Name)
		}
		for _, name := range one.Checkers {
			named[name] = true
		}
	}
	for _, checker := range All() {
		if named[checker.Name] == checker.Always {
			t.Errorf("%s: named by a workload is %v, always is %v", checker.Name, named[checker.Name],
				checker.Always)
		}
		delete(named, checker.Name)
	}
	if len(named) > 0 {
		t.Errorf("workloads name unknown checkers: %v", named)
	}
}
