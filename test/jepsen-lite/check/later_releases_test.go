//go:build integration

package check

import (
	"fmt"
	"testing"

	"github.com/coordd/coordd/test/jepsen-lite/history"
	"github.com/coordd/coordd/test/jepsen-lite/workload"
)

// ofHold is an event of the hold that was granted with a token.
func ofHold(op, key string, token int64) history.Event {
	event := lock(op, token, 2000)
	event.Key, event.ID = key, fmt.Sprintf("%d-0", token)
	return event
}

// releasedLater begins a script: lock l is granted with token 3 and released without waiting.
func releasedLater() *script {
	s := (&script{}).op(1, 2, history.OK, ofHold("acquire", "l", 3))
	s.op(3, 4, history.OK, ofHold("release", "l", 3))
	s.events[2].Value = workload.Later
	return s
}

func TestLaterReleases(t *testing.T) {
	// The session is granted lock m at entry 5, and its hold of l ends at the given entry.
	logWithEnd := func(ended int) (log string) {
		for index := 1; index <= 6; index++ {
			kind, name, token := "began", "l", 3
			switch index {
			case 3:
			case 5:
				name, token = "m", 5
			case ended:
				kind = "ended"
			default:
				log += fmt.Sprintf(`{"index":%d,"events":[]}`+"\n", index)
				continue
			}
			log += fmt.Sprintf(`{"index":%d,"events":[{"type":%q,"name":%q,"token":%d,`+
				`"waiter":"%[4]d-0","session":"9-0"}]}`+"\n", index, kind, name, token)
		}
		return log
	}
	grantAt := func(s *script, at int64) *script {
		return s.op(at, at+1, history.OK, ofHold("acquire", "m", 5))
	}
	confirmed := func() *script {
		return releasedLater().note(10, ofHold(workload.OpReleased, "l", 3))
	}
	reentered := func() *script {
		return releasedLater().note(2, ofHold(workload.OpReentryPending, "l", 3)).
			note(10, ofHold(workload.OpReleased, "l", 3))
	}
	duringFault := func() *script {
		return releasedLater().note(1, history.Event{Process: "nemesis", Op: "cut", Value: "begin"}).
			note(5000, history.Event{Process: "nemesis", Op: "cut", Value: "end"})
	}
	for _, test := range []struct {
		name   string
		script *script
		ended  int
		want   Verdict
		word   string
	}{
		{"confirmed and committed", grantAt(confirmed(), 20), 4, Valid, "1 were due"},
		{"confirmed and lost", grantAt(confirmed(), 20), 0, Invalid, "still held it at entry 5"},
		{"confirmed too early", grantAt(confirmed(), 20), 6, Invalid, "still held it at entry 5"},
		{"a re-entry ends later", grantAt(reentered(), 20), 6, Unknown, "0 were due"},
		{"a re-entry never ends", grantAt(reentered(), 11_000), 0, Invalid, "still held it"},
		{"overtaken before it was due", grantAt(releasedLater(), 20), 6, Unknown, "0 were due"},
		{"never finished", grantAt(releasedLater(), 11_000), 0, Invalid, "still held it"},
		{"delayed by a fault", grantAt(duringFault(), 11_000), 6, Unknown, "0 were due"},
		{"lost in a fault", grantAt(duringFault(), 16_000), 0, Invalid, "still held it"},
		{
			"refuses its own session",
			releasedLater().op(5, 6, history.Fail, history.Event{
				Workload: "lock", Op: "acquire", Key: "l", Holder: "9-0", Value: "3",
			}),
			4, Invalid, "its own session",
		},
	} {
		judged(t, test.name, laterReleases, test.script.run(t, logWithEnd(test.ended)), test.want,
			test.word)
	}
}

func TestLinearizableWithLaterRelease(t *testing.T) {
	run := releasedLater().op(5, 6, history.Fail, heldBy("3")).
		op(7, 8, history.OK, lock("acquire", 5, 2000)).run(t, "")
	judged(t, "it takes effect after the call has returned", linearizable, run, Valid, "")
	run = releasedLater().op(5, 6, history.OK, lock("acquire", 5, 2000)).
		op(7, 8, history.Fail, heldBy("3")).run(t, "")
	judged(t, "the hold returns after the next grant", linearizable, run, Invalid, "no order")
	early := releasedLater()
	early.events[2].At, early.events[3].At = 30*ms, 31*ms
	run = early.op(5, 6, history.OK, lock("acquire", 5, 2000)).run(t, "")
	judged(t, "it takes effect before the call", linearizable, run, Invalid, "no order")
}
