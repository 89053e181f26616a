package trial

import (
	"testing"

	"github.com/coordd/coordd/test/jepsen-lite/check"
	"github.com/coordd/coordd/test/jepsen-lite/history"
	"github.com/coordd/coordd/test/jepsen-lite/workload"
)

func TestHitNeedsAnswerDuringHold(t *testing.T) {
	type end = history.Event
	holds := []check.Held{{Key: "early", From: 1, Until: 30}, {Key: "late", From: 15, Until: 30}}
	for name, c := range map[string]struct {
		key  string
		sent int64
		end  end
		want int
	}{
		"grant":           {"early", 21, end{At: 22, Type: history.OK}, 1},
		"coordd refuses":  {"early", 21, end{At: 22, Type: history.Fail, Value: "7"}, 1},
		"Redis refuses":   {"early", 21, end{At: 22, Type: history.Fail, Error: "lock already taken"}, 1},
		"no answer":       {"early", 21, end{At: 22, Type: history.Fail, Error: "i/o timeout"}, 0},
		"before recovery": {"early", 11, end{At: 12, Type: history.Fail, Value: "7"}, 0},
		"after the hold":  {"early", 21, end{At: 31, Type: history.OK}, 0},
		"later hold":      {"late", 21, end{At: 22, Type: history.Fail, Value: "7"}, 0},
	} {
		acquire := history.Event{Op: workload.OpAcquire, Key: c.key, At: c.sent}
		operations := []history.Operation{{Invoke: acquire, End: c.end}}
		if got := countHits(holds, operations, []interval{{10, 20}}); got != c.want {
			t.Errorf("%s: %d hits, want %d", name, got, c.want)
		}
	}
}

func TestFaultWithoutHitIsUnknown(t *testing.T) {
	for hits, want := range []check.Verdict{check.Unknown, check.Valid} {
		row := Row{System: "redlock", Fault: "failover", Rounds: 5, Hits: hits}
		if got, reasons := Judge(append(shown(), row)); got != want {
			t.Errorf("%d hits: %s %q, want %s", hits, got, reasons, want)
		}
	}
}
