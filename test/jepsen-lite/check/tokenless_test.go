//go:build integration

package check

import (
	"testing"

	"github.com/coordd/coordd/test/jepsen-lite/history"
)

// by adds a successful operation of a named client, which takes a millisecond.
func (s *script) by(client string, at int64, event history.Event) *script {
	s.op(at, at+1, history.OK, event)
	for i := len(s.events) - 2; i < len(s.events); i++ {
		s.events[i].Process = client
	}
	return s
}

func TestHoldersWithoutTokensAreToldApart(t *testing.T) {
	for name, ops := range map[string]struct{ acquire, release history.Event }{
		"with a deadline":    {lock("acquire", 0, 2000), lock("release", 0, 0)},
		"without a deadline": {lock("acquire", 0, 0), lock("release", 0, 0)},
		"a constant value":   {redis("setnx", "1"), redis("unlock", "1")},
	} {
		acquire, release := ops.acquire, ops.release
		for what, c := range map[string]struct {
			run  *script
			want Verdict
		}{
			"in turn": {new(script).by("a", 10, acquire).by("a", 20, release).
				by("b", 30, acquire).by("b", 40, release), Valid},
			"overlapping": {new(script).by("a", 10, acquire).by("b", 20, acquire).
				by("a", 30, release).by("b", 40, release), Invalid},
			"nested": {new(script).by("a", 10, acquire).by("b", 20, acquire).
				by("b", 30, release).by("a", 40, release), Invalid},
			"not released": {new(script).by("a", 10, acquire).by("b", 20, acquire).
				by("b", 30, release).by("a", 40, acquire).by("a", 50, release), Invalid},
		} {
			judged(t, name+", "+what, exclusionOfHolders, c.run.run(t, ""), c.want, "")
		}
	}
}

func TestLossEndsOnlyOneHoldWithoutToken(t *testing.T) {
	acquire, lost := lock("acquire", 0, 0), lock("lost", 0, 0)
	lost.Process = "a"
	run := new(script).by("a", 10, acquire).note(20, lost).
		by("b", 30, acquire).by("b", 40, lock("release", 0, 0))
	judged(t, "after the loss", exclusionOfHolders, run.run(t, ""), Valid, "")
	run.by("a", 50, acquire).by("b", 60, acquire)
	judged(t, "the next hold", exclusionOfHolders, run.run(t, ""), Invalid, "")
}
