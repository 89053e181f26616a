package main

import (
	"testing"
	"time"

	"github.com/coordd/coordd/test/compat/lines"
)

func TestErrorsAreExplainedOnlyNearKill(t *testing.T) {
	kill := time.Unix(1_800_000_000, 0)
	const expired = `Symfony\Component\Lock\Exception\LockExpiredException: ` +
		`Failed to store the "job:4" lock.`
	for _, test := range []struct {
		message string
		after   time.Duration
		want    string // the kind; empty when nothing explains the error
	}{
		{"read: connection reset by peer", time.Second, "connection"},
		{"read: connection reset by peer", time.Minute, ""},
		{"LOADING no leader", 2 * time.Second, "no leader"},
		{expired, 4 * time.Second, "expired"},
		{expired, -time.Second, ""},
		{"WRONGTYPE Operation against a key", time.Second, ""},
	} {
		err := clientError{"some-client", lines.Line{
			AtUS: kill.Add(test.after).UnixMicro(), Operation: "acquire", Message: test.message,
		}}
		got := explain([]clientError{err}, []time.Time{kill}, nil)
		if unexplained := len(got.unexplained) == 1; unexplained != (test.want == "") {
			t.Errorf("%q %v after a kill: unexplained is %v", test.message, test.after, unexplained)
		}
		if test.want != "" && got.counts[test.want]["some-client"] != 1 {
			t.Errorf("%q %v after a kill is %v, want %s",
				test.message, test.after, got.counts, test.want)
		}
	}
}
