package check

import (
	"testing"
	"time"

	"github.com/coordd/coordd/test/jepsen-lite/history"
	"github.com/coordd/coordd/test/jepsen-lite/workload"
)

func TestAvailability(t *testing.T) {
	const held, failed = workload.OpBalancedHeld, workload.OpBalancedFailed
	for name, c := range map[string]struct {
		ops  []string // one every ten seconds
		want Verdict
	}{
		"one failed renewal":    {[]string{held, failed, held, held}, Valid},
		"the lock is gone":      {[]string{held, workload.OpBalancedLost}, Invalid},
		"renewed after its TTL": {[]string{held, failed, failed, held}, Invalid},
		"never renewed":         {[]string{held, failed, failed, failed}, Invalid},
		"no holder":             {nil, Skipped},
		"no renewal was due":    {[]string{held}, Unknown},
	} {
		run := &Run{}
		for i, op := range c.ops {
			sent := int64(i) * int64(10*time.Second)
			run.Events = append(run.Events, history.Event{Op: op, Key: "k", Sent: sent, At: sent + 1})
		}
		if got := availability(run); got.Verdict != c.want {
			t.Errorf("%s: got %+v, want %s", name, got, c.want)
		}
	}
}
