//go:build integration

package locktest

import (
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/test/jepsen-lite/check"
)

func TestJudgeAcceptsCorrectVariants(t *testing.T) {
	held := func() *script { return newScript(true).locked("a", 8_000, 8_100, 100) }
	for name, c := range map[string]struct {
		run  *script
		want check.Verdict
	}{
		"counter that is created at the start": {
			newScript(true).send("a", 10, "SET counter 0 NX", "+OK"), check.Valid,
		},
		"second hold of a grant":      {held().inside("a", 8_200, 8_300, 100), check.Valid},
		"late hold with the token":    {held().inside("a", 12_000, 12_100, 100), check.Valid},
		"late hold without the token": {held().inside("a", 12_000, 12_100, 101), check.Invalid},
		"hold after the release": {
			held().send("a", 8_150, "DEL job", ":1").inside("a", 8_200, 8_300, 100), check.Invalid,
		},
		"DEL that WATCH has prevented": {
			failingOver().send("c", 11_000, "DEL job", "+QUEUED").send("c", 11_010, "EXEC", "_").
				locked("b", 12_100, 12_200, 0),
			check.Valid,
		},
	} {
		if got := c.run.judge(); got.Verdict != c.want {
			t.Errorf("%s: got %s, %q; want %s", name, got.Verdict, got.Problems, c.want)
		}
	}
}

func TestRedlockNeedsMajorityOfServersInUse(t *testing.T) {
	for replies, want := range map[string]bool{
		"+OK +OK _": false, "+OK _ _": true, "+OK +OK +OK _ _": false, "+OK +OK _ _ _": true,
	} {
		run := &script{record{system: Redlock}}
		for i, reply := range strings.Fields(replies) {
			for at, reply := range map[int64]string{100: "+OK", 300: "+OK", 500: reply} {
				run.send("a", at, "SET job v NX PX 2000", reply)
				run.commands[len(run.commands)-1].server = string(rune('a' + i))
			}
		}
		run.inside("a", 150, 200, 0).inside("a", 350, 400, 0).inside("a", 550, 600, 0).inferLock()
		if got := run.lacksGrant(2); got != want {
			t.Errorf("%s: lacksGrant is %v", replies, got)
		}
	}
}

func TestWorkerMayUseAnotherDatabaseAndCatchOnlyConnectionErrors(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("redis-cli"); err != nil {
		t.Skip("redis-cli is not installed")
	}
	// The holder makes the primary refuse a write, and then ends the run with the reply.
	got := runShell(t, `send() { redis-cli -u "redis://$LOCK_SERVERS/1" "$@"; }
		until [ "$(send SET job v NX PX 600000)" = OK ]; do sleep 1; done
		for i in 1 2 3 4; do echo begin; read ok; sleep 1; done
		send CONFIG SET min-replicas-to-write 9 >&2
		echo "reply:$(send DEL job)."; read ok`, time.Minute, "restart")
	if !strings.Contains(strings.Join(got.Problems, "\n"), `"reply:."`) {
		t.Errorf("got %q, want a closed connection", got.Problems)
	}
	if got.TTL == 0 {
		t.Error("the TTL was not measured")
	}
}
