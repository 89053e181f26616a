//go:build integration

package retries

import (
	"io"
	"testing"

	"github.com/coordd/coordd/test/jepsen-lite/check"
)

func TestVerdictNeedsRetriesAndFinishedClients(t *testing.T) {
	kept, lost, failed := Result{Retried: true}, Result{Violation: "lost"}, Result{Err: io.EOF}
	for name, c := range map[string]struct {
		results Results
		want    check.Verdict
	}{
		"all kept":             {Results{kept, {}}, check.Valid},
		"no clients":           {nil, check.Unknown},
		"no retry":             {Results{{}}, check.Unknown},
		"one failed":           {Results{failed, kept}, check.Unknown},
		"one lost":             {Results{kept, lost}, check.Invalid},
		"lost after a failure": {Results{failed, lost}, check.Invalid},
	} {
		if got := c.results.Verdict(); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
