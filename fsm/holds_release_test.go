package fsm

import (
	"strings"
	"testing"

	"github.com/coordd/coordd/fsm/command"
)

func TestReleaseOfAnotherSessionsHoldSaysSo(t *testing.T) {
	l := raised(t)
	by := l.credentials(60_000)
	l.must(hold(by, "k"))
	ref := command.HoldRef{Token: command.Token(l.token("k"))}
	expect := func(want string) {
		t.Helper()
		reply := l.do(command.HoldRelease{Name: "k", Hold: ref})[0]
		if reply.Code != command.CodeNotHeld || !strings.Contains(string(reply.Text), want) {
			t.Errorf("got %s, want NOTHELD with %q", shown(reply), want)
		}
	}
	expect("belongs to another session")
	l.must(command.HoldRelease{Name: "k", Hold: ref, By: by})
	expect("has ended")
}
