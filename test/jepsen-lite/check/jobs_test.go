//go:build integration

package check

import (
	"strconv"
	"testing"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/test/jepsen-lite/history"
	"github.com/coordd/coordd/test/jepsen-lite/workload"
)

// testCall is a call of a job, with times in milliseconds. Without a tick, its period is 4 s.
type testCall struct {
	tick                      string
	begin, work, succeed, end int64
	outcome                   client.Outcome // empty after an error; end is 0 if the runner died
	lost                      bool
}

// stalledTick is a tick whose work stalls after an early mark, until the end of its call.
const stalledTick = "stalls"

func ranCall(tick string, begin int64) testCall {
	return testCall{tick, begin, begin + 10, begin + 20, begin + 30, client.Ran, false}
}

func skippedCall(tick string, begin int64) testCall {
	return testCall{tick: tick, begin: begin, end: begin + 10, outcome: client.AlreadyDone}
}

// checkCalls uses the start of each call's work as its token.
func checkCalls(t *testing.T, calls ...testCall) Result {
	t.Helper()
	var events []history.Event
	for i, call := range calls {
		event := history.Event{Process: strconv.Itoa(i), Key: "ticks", ID: call.tick, Token: call.work}
		if call.tick == "" {
			event.Key, event.TTL = "period", 4000
		}
		add := func(ms int64, kind history.Type, op string) {
			if ms != 0 {
				event.At, event.Type, event.Op = ms*int64(time.Millisecond), kind, op
				events = append(events, event)
			}
		}
		add(call.begin, history.Invoke, workload.OpOnce)
		add(call.work, history.Note, workload.OpWorkBegins)
		add(call.succeed, history.Note, workload.OpWorkSucceeds)
		if call.tick == stalledTick && call.succeed != 0 {
			add(call.succeed+1, history.Note, workload.OpWorkStalls)
			add(max(0, call.end-1), history.Note, workload.OpWorkResumes)
		}
		if call.lost {
			add(call.succeed+1, history.Note, workload.OpJobLost)
		}
		event.Value = string(call.outcome)
		if call.outcome == "" {
			add(call.end, history.Fail, workload.OpOnce)
		} else {
			add(call.end, history.OK, workload.OpOnce)
		}
	}
	history.Sort(events)
	operations, err := history.Pair(events)
	if err != nil {
		t.Fatal(err)
	}
	return scheduledJobs(&Run{Events: events, Operations: operations, TTL: 2 * time.Second})
}

func TestJobsChecker(t *testing.T) {
	died := testCall{tick: "a", begin: 100, work: 110, succeed: 120}
	diedWorking := testCall{tick: "a", begin: 100, work: 110}
	failed := testCall{tick: "a", begin: 100, work: 110, end: 130}
	lostWorking := testCall{"a", 100, 110, 120, 130, "", true}
	cutOff := testCall{"a", 100, 110, 120, 2200, client.Ran, true}
	markedLate := testCall{"a", 100, 110, 120, 1500, client.Ran, true}
	markRefused := testCall{"a", 100, 110, 120, 2200, client.Ran, false}
	waiter := testCall{"a", 105, 125, 140, 150, client.Ran, false}
	waitedLong := testCall{"", 100, 5000, 5010, 5020, client.Ran, false}
	for name, test := range map[string]struct {
		calls      []testCall
		violations int
	}{
		"a late copy is skipped":    {[]testCall{ranCall("a", 100), skippedCall("a", 9000)}, 0},
		"another tick runs":         {[]testCall{ranCall("a", 100), ranCall("b", 200)}, 0},
		"a tick runs twice":         {[]testCall{ranCall("a", 100), ranCall("a", 200)}, 1},
		"a second try fails":        {[]testCall{ranCall("a", 1), failed}, 1},
		"a waiter runs again":       {[]testCall{ranCall("a", 100), waiter}, 1},
		"a retry runs":              {[]testCall{failed, ranCall("a", 200)}, 0},
		"a retry is skipped":        {[]testCall{failed, skippedCall("a", 200)}, 1},
		"another tick is skipped":   {[]testCall{ranCall("a", 100), skippedCall("b", 200)}, 1},
		"a skip precedes the run":   {[]testCall{skippedCall("a", 100), ranCall("a", 200)}, 2},
		"a death, then a run":       {[]testCall{died, ranCall("a", 3000)}, 0},
		"a death, then a skip":      {[]testCall{died, skippedCall("a", 3000)}, 0},
		"a crash counts as done":    {[]testCall{diedWorking, skippedCall("a", 3000)}, 1},
		"lost work counts as done":  {[]testCall{lostWorking, skippedCall("a", 3000)}, 1},
		"a cut-off runner":          {[]testCall{cutOff, ranCall("a", 3000)}, 0},
		"a run before a late mark":  {[]testCall{markedLate, ranCall("a", 1400)}, 0},
		"a late mark is ignored":    {[]testCall{markedLate, ranCall("a", 1600)}, 1},
		"a holder's mark is denied": {[]testCall{markRefused, ranCall("a", 3000)}, 1},
		"a run without work":        {[]testCall{{tick: "a", begin: 1, end: 2, outcome: client.Ran}}, 1},
		"the mark of a dead runner vanishes": {
			[]testCall{died, skippedCall("a", 3000), ranCall("a", 4000)}, 1},

		"a skip in the first half":  {[]testCall{ranCall("", 100), skippedCall("", 1400)}, 0},
		"a run in the first half":   {[]testCall{ranCall("", 100), ranCall("", 1400)}, 1},
		"a run near the limit":      {[]testCall{ranCall("", 100), ranCall("", 1600)}, 0},
		"a skip near the limit":     {[]testCall{ranCall("", 100), skippedCall("", 2600)}, 0},
		"a run in the second half":  {[]testCall{ranCall("", 100), ranCall("", 2800)}, 0},
		"a skip in the second half": {[]testCall{ranCall("", 100), skippedCall("", 2800)}, 1},
		"an older call is skipped": {
			[]testCall{ranCall("", 9000), {begin: 100, end: 9500, outcome: client.AlreadyDone}}, 0},
		"a call that may have been delayed runs": {[]testCall{ranCall("", 1000), waitedLong}, 0},
		"a run after a call that has waited":     {[]testCall{waitedLong, ranCall("", 5100)}, 0},
	} {
		if got := checkCalls(t, test.calls...); got.Total != test.violations {
			t.Errorf("%s: got %q, want %d violations", name, got.Violations, test.violations)
		}
	}
}

func TestJobsCheckerNeedsEachKindOfSkip(t *testing.T) {
	stalled := testCall{stalledTick, 100, 110, 120, 1500, client.Ran, true}
	crashed := testCall{tick: stalledTick, begin: 100, work: 110, succeed: 120}
	period, periodSkip := ranCall("", 100), skippedCall("", 200)
	for name, test := range map[string]struct {
		calls []testCall
		want  Verdict
	}{
		"no skipped period": {[]testCall{stalled, skippedCall(stalledTick, 200), period}, Unknown},
		"a skip only after the stall": {
			[]testCall{stalled, skippedCall(stalledTick, 2000), period, periodSkip}, Unknown},
		"a skip during the stall": {
			[]testCall{stalled, skippedCall(stalledTick, 200), period, periodSkip}, Valid},
		"a skip after a crash": {
			[]testCall{crashed, skippedCall(stalledTick, 9000), period, periodSkip}, Valid},
	} {
		if got := checkCalls(t, test.calls...); got.Verdict != test.want {
			t.Errorf("%s: the verdict is %s: %s", name, got.Verdict, got.Says)
		}
	}
}
