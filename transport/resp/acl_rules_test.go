package resp

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
)

func TestACLSetUserRules(t *testing.T) {
	all := User{Passwords: []string{"p"}}
	few := User{Passwords: []string{"p"}, Names: []string{"a:"}, Commands: []string{"get"}}
	most := User{Passwords: []string{"p"}, Commands: []string{"-del"}}
	for _, c := range []struct {
		user  User
		rules string
		want  string // password count, prefixes, channels and commands, or part of the error
	}{
		{User{}, "on >p ~a:*", `1 ["a:"] [] [-@all]`},
		{User{}, "ON >p >p ~* &* +@all", `1 [] [] []`},
		{User{}, `on >p ~a\*b* allchannels +get -GET +set`, `1 ["a*b"] [""] [-@all -get +set]`},
		{all, "+get", `1 [] [] [+@all +get]`},
		{all, "resetkeys ~a:* &b:* nocommands", `1 ["a:"] ["b:"] [-@all]`},
		{all, "#" + strings.Repeat("ab", 32), `2 [] [] []`},
		{few, "~b:* ~a:* -get", `1 ["a:" "b:"] [] [-@all -get]`},
		{few, "reset on >q allkeys", `1 [] [] [-@all]`},
		{most, "+del", `1 [] [] [+@all +del]`},
		{User{}, ">p ~*", "must be 'on'"},
		{User{}, "on >p +@all", "needs names"},
		{few, "resetkeys", "needs names"},
		{few, "resetchannels", "needs channels"},
		{few, "off", "must be 'on'"},
		{few, "nopass", "needs a password"},
		{few, "<p", "needs a password"},
		{few, "<q", "does not have that password"},
		{few, "#abc", "64 hexadecimal"},
		{few, "~exact", "by prefix"},
		{few, "~a*b*", "by prefix"},
		{few, `~a\*`, "by prefix"},
		{few, "%R~a*", "no such rule"},
		{few, ">", "no such rule"},
		{few, "+nosuch", "no command"},
		{all, "~a:*", "begin with resetkeys"},
	} {
		u := c.user
		err := applyRules(&u, bytes.Fields([]byte(c.rules)))
		got := fmt.Sprintf("%d %q %q %v", len(u.Hashes), u.Names, u.Channels, u.Commands)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: %s, want %s", c.rules, got, c.want)
		}
	}
}

func TestMonitorRedactsACLSetUser(t *testing.T) {
	t.Parallel()
	d := openDoor(t, nil)
	monitor := d.dial()
	monitor.want("MONITOR", "+OK")
	d.dial().wantPrefix("ACL SETUSER app on >quince ~a*", "-ERR users cannot be changed here")
	if got := show(monitor.next()); !strings.Contains(got, `"on" "(redacted)" "~a*"`) {
		t.Errorf("the monitor saw %s", got)
	}
}
