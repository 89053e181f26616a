package native

import (
	"bytes"
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/access"
)

func TestErrorForAForbiddenNameShowsTheUsersNames(t *testing.T) {
	t.Parallel()
	prefixes := func(count int) (globs []string) {
		for i := range count {
			globs = append(globs, fmt.Sprintf("p%d:*", i))
		}
		return globs
	}
	for _, c := range []struct {
		globs      []string
		name, want string
	}{
		{prefixes(1), "b:1", `"b:1" is outside the names of user billing, who may use only ["p0:*"]`},
		{nil, "b:1", "who may use no names"},
		{[]string{"job-?"}, "b:1", `only ["job-?"]`},
		{prefixes(maxShownNames), "b:1", `"p4:*"]`},
		{prefixes(maxShownNames + 1), "b:1", `"p4:*"] and 1 more`},
		{prefixes(1000), strings.Repeat("b", 1<<20), "and 995 more"},
		{prefixes(1), "b\r\n+OK", `"b\r\n+OK" is outside`},
	} {
		account := &Account{permissions: access.Everything()}
		account.Name, account.permissions.Names = "billing", access.ScopeOf(c.globs)
		refusal := account.permits("LOCK.INFO", [][]byte{[]byte("LOCK.INFO"), []byte(c.name)})
		if refusal == nil {
			t.Fatalf("%.20q is allowed", c.name)
		}
		if text := string(refusal.Text); refusal.Code != command.CodeNoPermission || len(text) > 1000 ||
			!strings.HasPrefix(text, string(NoName().Text)) || !strings.Contains(text, c.want) {
			t.Errorf("got %.1000s, want %s", text, c.want)
		}
	}
}

func TestErrorsOfJobsShowTheUsersNames(t *testing.T) {
	t.Parallel()
	account := &Account{permissions: access.Everything()}
	account.Name, account.permissions.Names = "billing", access.ScopeOf([]string{"job"})
	r := request{service: &Service{}, who: Caller{Account: account, Address: &net.TCPAddr{}}}
	r.argv = bytes.Fields([]byte("JOB.FORGET job* REASON r"))
	_, forget := parseJobForget(r)
	tick := (&jobOptions{run: command.JobRun{Tick: "7"}}).authorize(r, "job")
	for name, refusal := range map[string]*command.Reply{"job*": forget, "job#once:7": tick} {
		want := fmt.Sprintf(`%s: %q is outside the names of user billing, who may use only ["job"]`,
			NoName().Text, name)
		if refusal == nil {
			t.Errorf("%s is allowed", name)
		} else if refusal.Code != command.CodeNoPermission ||
			!strings.HasPrefix(string(refusal.Text), want) {
			t.Errorf("got %s, want %s", refusal.Text, want)
		}
	}
}
