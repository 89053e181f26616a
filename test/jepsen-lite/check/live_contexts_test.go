//go:build integration

package check

import (
	"fmt"
	"testing"

	"github.com/coordd/coordd/test/jepsen-lite/history"
)

func TestLiveContexts(t *testing.T) {
	const log = `{"index":1,"events":[]}
{"index":2,"events":[{"type":"began","name":"l","token":2,"waiter":"2-0"}]}
{"index":3,"events":[{"type":"ended","name":"l","token":2,"waiter":"2-0","reason":%q}]}
{"index":4,"events":[{"type":"began","name":"m","token":4,"waiter":"4-0"}]}
`
	for _, test := range []struct {
		name, reason      string
		granted, reported int64 // when a client and a node knew of entry 4
		want              Verdict
	}{
		{"ended after the release began", "released", 30, 30, Valid},
		{"a later grant proves the end", "cancelled", 10, 30, Invalid},
		{"a node's status proves the end", "max_hold", 30, 10, Invalid},
		{"an operator ended it", "forced", 10, 10, Valid},
	} {
		run := (&script{}).op(1, 2, history.OK, ofHold("acquire", "l", 2)).
			op(20, 21, history.OK, ofHold("release", "l", 2)).
			op(test.granted, test.granted+1, history.OK, ofHold("acquire", "m", 4)).
			run(t, fmt.Sprintf(log, test.reason))
		run.Said = []Said{{Index: 4, At: test.reported * ms}}
		judged(t, test.name, liveContexts, run, test.want, "")
	}
}
