package poolcmd

import (
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/cmd/coordd/internal/pools"
)

func TestFailureReportEscapesTexts(t *testing.T) {
	const hostile = "x\x1b[2J\n\r\u202e%s"
	pool := pools.Pool{
		Workers: []pools.Worker{{ID: hostile, Address: hostile, Condition: pools.Condition{
			Status: "waiting", SilentMs: 31_000, Unhealthy: hostile, WaitEndsInMs: 9000, Failing: 2,
			Failures: 3, FailedWorker: hostile + "0", SameAddress: true,
		}}},
		Failures: pools.Failures{
			ParkedPartitions: []pools.ParkedPartition{{Reason: hostile, Actor: hostile}},
			Lost:             []pools.LostWorker{{Worker: hostile}},
		},
	}
	report := failureReport(pool, true, false)
	if strings.ContainsAny(report, "\x1b\r\u202e") ||
		strings.Count(report, `x\x1b[2J\n\r\u202e%s`) != 11 {
		t.Errorf("want eleven escaped texts in %q", report)
	}
	for _, want := range []string{"31s", "9s", "2 failing functions", "3 failures"} {
		if !strings.Contains(report, want) {
			t.Errorf("%q is missing from %q", want, report)
		}
	}
}

func TestOldLossesAreShownOnlyWithWide(t *testing.T) {
	for _, c := range []struct {
		ago         time.Duration
		wide, shown bool
	}{
		{recentLoss - time.Second, false, true}, {recentLoss, false, false}, {recentLoss, true, true},
	} {
		pool := pools.Pool{Failures: pools.Failures{
			LostWorkers: 1, LastLostAgoMs: c.ago.Milliseconds(), Lost: []pools.LostWorker{{Worker: "w"}},
		}}
		if report := failureReport(pool, c.wide, false); (report != "") != c.shown {
			t.Errorf("%+v: got %q", c, report)
		}
	}
}
