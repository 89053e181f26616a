package fsm

import (
	"math"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/tokenscale"
)

func TestRaiseTokensActsAfterItsEntryAndKeepsHolders(t *testing.T) {
	const above = 22_000_000_000_000
	l := newTestLog(t)
	holder, waiter := l.opened(10_000), l.opened(10_000)
	l.must(acquire(holder, "job", 0), acquire(waiter, "job", 5000))
	held := l.token("job")

	l.must(setNX("before", "v", 500), command.RaiseTokens{Above: above},
		command.RaiseTokens{Above: above - 7}, setNX("after", "v", 500))
	raisedAt := int64(l.index)
	l.mustRestore()
	l.must(setNX("next", "v", 500))
	for key, want := range map[string]int64{
		"job": held, "before": raisedAt, "after": raisedAt, "next": above + 1,
	} {
		if got := l.token(key); got != want {
			t.Errorf("%s has token %d, want %d", key, got, want)
		}
	}

	l.must(command.LockRelease{
		Name: "job", Token: command.Token(held), Session: holder, SecretHash: scenarioSecret,
	})
	if got := l.token("job"); got <= above {
		t.Errorf("the waiter got token %d, want more than %d", got, above)
	}
	if err := checkInvariants(l.m); err != nil {
		t.Error(err)
	}
}

func TestRaiseTokensNeverLowersAndHasALimit(t *testing.T) {
	const limit = tokenscale.MaxFloor + tokenscale.Margin
	l := newTestLog(t)
	for _, step := range []struct{ above, want command.Token }{
		{1000, 1000}, {0, 1001}, {1000, 1002}, {1003, 1003}, {1005, 1005},
		{limit + 1, 1006}, {math.MaxInt64, 1007}, {limit, limit},
	} {
		reply := l.do(command.RaiseTokens{Above: step.above})[0]
		if got := l.m.LastToken(); got != step.want || reply.IsError() != (step.above > limit) {
			t.Fatalf("above %d: last token %d, want %d; reply %s", step.above, got, step.want, reply.Text)
		}
	}
	if got := l.number(l.must(command.TokenInfo{})[0], "last_token"); got != limit+1 {
		t.Errorf("TokenInfo reports %d, want %d", got, limit+1)
	}
}
