package schedule

import (
	"testing"
	"time"
)

const ms = time.Millisecond

func TestOneLateReleaseDoesNotEndSteadyHandOvers(t *testing.T) {
	var l linger
	for range steadyHandOvers {
		l.applied(0, ms, "job")
	}
	for late, want := range []string{"job", ""} {
		l.delay(time.Second)
		l.applied(0, ms, "") // the acquire, alone
		if l.applied(0, ms, "job"); l.lock != want {
			t.Errorf("after %d late releases it expects that of %q", late+1, l.lock)
		}
	}
}
