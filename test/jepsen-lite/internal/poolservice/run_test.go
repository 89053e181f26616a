//go:build integration

package poolservice

import (
	"io"
	"testing"

	"github.com/coordd/coordd/test/jepsen-lite/check"
)

func TestJudgeCountsOnlyAvoidableLosses(t *testing.T) {
	for name, c := range map[string]struct {
		samples []sample
		want    check.Verdict
	}{
		"dead worker until its TTL": {[]sample{{0.75, 0.75}, {1, 1}}, check.Valid},
		"dead worker after its TTL": {[]sample{{0.75, 0.75}, {0.75, 1}}, check.Invalid},
		"healthy worker affected":   {[]sample{{0.5, 0.75}, {1, 1}}, check.Invalid},
		"loss after early recovery": {[]sample{{1, 0}, {0.75, 1}}, check.Invalid},
	} {
		if got := judge(goWorkers, c.samples, io.Discard); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
