package fsm

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

func TestExactNameIsTheOnlyMatch(t *testing.T) {
	texts := rapid.StringOfN(rapid.SampledFrom([]rune(`aü\*?[]`)), 0, 4, -1)
	rapid.Check(t, func(t *rapid.T) {
		pattern, other := texts.Draw(t, "pattern"), texts.Draw(t, "other")
		name, exact := exactName(pattern)
		for _, matches := range []func(string, string) bool{Matches, MatchesUTF8} {
			if exact && (!matches(pattern, name) || other != name && matches(pattern, other)) {
				t.Fatalf("%q does not match just %q", pattern, name)
			}
		}
	})
}

func TestExactNameVisitsNoOtherName(t *testing.T) {
	for _, version := range []uint32{versions.LateCommands, NewestVersion} {
		l := atVersion(t, version)
		l.fill(2*briefRows, func(i int) command.Op {
			return command.HoldAcquire{Names: []string{fmt.Sprint("job*", i)}, TTLMilliseconds: 9000}
		})
		for pattern, want := range map[string]int{`job\*7`: 1, "free": 0} {
			list := command.LockList{Match: pattern, Count: 10}
			outcome := l.m.Answer(&Query{Ops: []command.Op{list}}, l.now, Manner{Brief: true})
			if outcome.Long {
				t.Fatalf("the list of %q visits many names", pattern)
			}
			locks, _ := outcome.Replies[0].Lookup("locks")
			cursor, _ := outcome.Replies[0].Lookup("cursor")
			visited := 0
			l.m.SummarizeNames(pattern, func(*NameSummary) { visited++ })
			if len(locks.Elements) != want || visited != want || len(cursor.Text) > 0 {
				t.Errorf("%q lists %d names with the cursor %q and summarizes %d, want %d",
					pattern, len(locks.Elements), cursor.Text, visited, want)
			}
			l.must(list)
			long := l.m.state.meter.measured > briefRows*effortOfVisit
			if long != (version < versions.Jobs) {
				t.Errorf("in the log of version %d, visiting many names is %t", version, long)
			}
		}
	}
}
