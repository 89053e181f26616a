//go:build integration && linux

package year

import (
	"slices"
	"testing"
	"time"

	"github.com/coordd/coordd/test/jepsen-lite/check"
	"github.com/coordd/coordd/test/jepsen-lite/history"
	"github.com/coordd/coordd/test/jepsen-lite/workload"
)

// cutAtRestores returns the operations that must be linearizable. A restore returns keys to an
// earlier state, and running clients follow to the new cluster. The history of each name therefore
// ends at the first restore after its first use. Workloads change their names regularly, so the new
// cluster is checked too.
//
// restores has the start times of the new clusters in ascending order.
func cutAtRestores(operations []history.Operation, restores []int64) (kept []history.Operation) {
	clusterAt := func(at int64) int {
		earlier, _ := slices.BinarySearch(restores, at)
		return earlier
	}
	firstCluster := map[string]int{}
	for _, operation := range operations {
		name, at := operation.Invoke.Key, clusterAt(operation.Invoke.At)
		if first, found := firstCluster[name]; !found || at < first {
			firstCluster[name] = at
		}
	}
	for _, operation := range operations {
		first := firstCluster[operation.Invoke.Key]
		if clusterAt(operation.Invoke.At) != first {
			continue
		}
		if clusterAt(operation.End.At) != first {
			operation.End.Type = history.Info // either cluster may have run it
		}
		kept = append(kept, operation)
	}
	return kept
}

func TestCutAtRestores(t *testing.T) {
	succeeded := func(op, holder string, from, to int64) history.Operation {
		invoke := history.Event{
			At: from, Type: history.Invoke, Workload: "redis", Op: op, Key: "job",
			Holder: holder, Value: holder, TTL: time.Minute.Milliseconds(),
		}
		end := invoke
		end.At, end.Type = to, history.OK
		return history.Operation{Invoke: invoke, End: end}
	}
	lock := succeeded(workload.OpSetNX, "a", 10, 20)
	read := succeeded(workload.OpGet, "a", 50, 60)
	lostRelease := []history.Operation{lock, succeeded(workload.OpUnlock, "a", 30, 40), read}
	lostGrant := []history.Operation{lock, succeeded(workload.OpGet, "", 50, 60)}
	lateReply := []history.Operation{succeeded(workload.OpSetNX, "a", 10, 80), read}
	unordered := []history.Operation{read, lock}
	other := succeeded(workload.OpGet, "", 1, 2)
	other.Invoke.Key, other.End.Key = "other", "other"

	if kept := cutAtRestores(unordered, []int64{45}); len(kept) != 1 || kept[0].Invoke.At != 10 {
		t.Errorf("kept %+v, want only the operation before the restore", kept)
	}
	for _, test := range []struct {
		name       string
		operations []history.Operation
		restores   []int64
		want       check.Verdict
	}{
		{"a restore undoes a release", lostRelease, []int64{45}, check.Valid},
		{"a restore undoes a grant", lostGrant, []int64{45}, check.Valid},
		{"a second restore undoes a release", lostRelease, []int64{5, 45}, check.Valid},
		{"a read spans a restore", lostRelease, []int64{59}, check.Valid},
		{"a write spans a restore", lateReply, []int64{70}, check.Valid},
		{"a release is lost without a restore", lostRelease, nil, check.Invalid},
		{"a release is lost before a restore", lostRelease, []int64{61}, check.Invalid},
		{"a release is lost after a restore", lostRelease, []int64{9}, check.Invalid},
		{"a grant is lost between restores", lostGrant, []int64{9, 61}, check.Invalid},
	} {
		t.Run(test.name, func(t *testing.T) {
			operations := append([]history.Operation{other}, test.operations...)
			whole := &check.Run{Operations: cutAtRestores(operations, test.restores)}
			for _, operation := range operations {
				whole.Events = append(whole.Events, operation.Invoke, operation.End)
			}
			if got := check.JudgeBy(whole, "linearizable")[0]; got.Verdict != test.want {
				t.Errorf("the history is %s (%s), want %s", got.Verdict, got.Says, test.want)
			}
		})
	}
}
