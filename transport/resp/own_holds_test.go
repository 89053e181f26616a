package resp

import (
	"fmt"
	"strings"
	"testing"

	"github.com/coordd/coordd/internal/access"
)

func sessionOption(t *testing.T, g *guest) string {
	t.Helper()
	opened := g.do("SESSION.OPEN PX 60000")
	return "SESSION " + textField(t, opened, "session") + " " + textField(t, opened, "secret")
}

func TestSecretAuthorizesReleaseAndCancel(t *testing.T) {
	t.Parallel()
	for _, revoked := range []access.User{
		{Names: []string{"other:"}}, {Commands: []string{"@session"}},
	} {
		d, login := openWithTenants(t)
		a := login("a")
		session := sessionOption(t, a)
		var holds []string
		for i := range 4 {
			grant := a.do(fmt.Sprintf("LOCK.ACQUIRE a:%d %s REQUEST %d", i, session, i+1))
			holds = append(holds, fmt.Sprintf("a:%d %s ", i, textField(t, grant, "waiter")))
		}
		revoked.Name, revoked.Passwords = "a", []string{"x"}
		users := []access.User{revoked, {Name: "ops", Passwords: []string{"x"}}}
		if err := d.server.native.SetUsers(users); err != nil {
			t.Fatal(err)
		}
		a = login("a")
		a.wantPrefix("LOCK.ACQUIRE a:9 "+session, "-NOPERM ")
		a.want("LOCK.RELEASE "+holds[0]+session+" REQUEST 5", "+OK")
		a.want("ELECTION.RESIGN "+holds[1]+session, "+OK")
		a.want("LOCK.CANCEL "+holds[2]+session, "+OK")
		a.want("LOCK.CANCEL a:3 NUMBER 4 "+session, "+OK")
		login("ops").wantShown("LOCK.LIST", "locks", "a:")
	}
}

func TestSecretRevealsNothingAboutForeignNames(t *testing.T) {
	t.Parallel()
	_, login := openWithTenants(t)
	a, b := login("a"), login("b")
	own, foreignID := sessionOption(t, a), ""
	foreign := sessionOption(t, b)
	if _, err := fmt.Sscanf(foreign, "SESSION %s", &foreignID); err != nil {
		t.Fatal(err)
	}
	holds := []string{
		"b:free 1-0",
		"b:lock " + textField(t, b.do("LOCK.ACQUIRE b:lock "+foreign), "waiter"),
		"b:lease " + textField(t, b.do("LOCK.ACQUIRE b:lease PX 60000"), "waiter"),
	}
	number := 0
	for _, by := range []string{own, "SESSION " + foreignID + " guess", "SESSION 0-0 x", ""} {
		for _, form := range []string{"LOCK.RELEASE", "LOCK.CANCEL", "numbered"} {
			replies := map[string]bool{}
			for _, hold := range holds {
				request := fmt.Sprintf("%s %s %s", form, hold, by)
				number++
				if form == "numbered" {
					request = fmt.Sprintf("LOCK.RELEASE %s %s REQUEST %d", hold, by, number)
				}
				// The error repeats the name of the request, which tells its sender nothing.
				name, _, _ := strings.Cut(hold, " ")
				replies[strings.Replace(show(a.do(request)), name, "NAME", 1)] = true
			}
			if len(replies) != 1 {
				t.Errorf("%s with %q: the reply depends on the name: %v", form, by, replies)
			}
		}
	}
	b.wantShown("FENCE.CHECK "+holds[1]+" "+holds[2], "current", "ended")
}

func TestSessionMarkMovesLowWaterMark(t *testing.T) {
	t.Parallel()
	_, login := openWithTenants(t)
	a := login("a")
	session := sessionOption(t, a)
	mark := "SESSION.MARK" + session[len("SESSION"):]
	a.want(mark+" REQUEST 10 LOW 9", "+OK")
	a.want(mark+" REQUEST 10 LOW 9", "+OK")
	a.wantPrefix(mark+" REQUEST 9", "-STALE ")
	a.wantPrefix("LOCK.ACQUIRE a:job "+session+" REQUEST 9", "-STALE ")
	a.wantShown(mark+"x REQUEST 11", "secret", "OK")
	a.wantPrefix("SESSION.MARK 999-0 x REQUEST 1", "-NOSESSION ")
}
