package resp

import (
	"strings"
	"testing"

	"github.com/coordd/coordd/internal/access"
)

func guarded(config *setup) {
	config.Users = []access.User{
		{Name: "default", Passwords: []string{"old-token", "new-token"}},
		{Name: "team-a", Passwords: []string{"a-pw"}, Operator: true},
	}
}

// With SentinelAuth and without a password every command but four is refused, and refused first.
func TestEveryCommandNeedsAuthentication(t *testing.T) {
	t.Parallel()
	client := openDoor(t, func(config *setup) {
		guarded(config)
		config.SentinelAuth = true
	}).dial()
	free := map[string]bool{"hello": true, "auth": true, "quit": true, "reset": true}
	for name, r := range commandsByName {
		rows := r.children
		if len(rows) == 0 || r.handle != nil {
			rows = append(rows[:len(rows):len(rows)], r)
		}
		for _, each := range rows {
			words := strings.Split(each.fullName(), "|")
			for arity := max(each.arity, -each.arity); len(words) < arity; {
				words = append(words, "1")
			}
			if free[name] || len(words) == 1 && r.arity > 1 {
				continue
			}
			want := "-NOAUTH Authentication required."
			if name == "exec" {
				want = "-EXECABORT Transaction discarded because of: NOAUTH Authentication required."
			}
			if got := show(client.doArguments(words...)); got != want {
				t.Errorf("%s: %s", strings.Join(words, " "), got)
			}
		}
	}
	client.wantPrefix("NOSUCH", "-ERR unknown command 'NOSUCH'")
	client.want("GET", "-ERR wrong number of arguments for 'get' command")
	client.wantPrefix("HELLO", "-NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH <user> <pass> option")
	client.wantPrefix("HELLO 3", "-NOAUTH HELLO must be called")
	client.want("RESET", "+RESET")
	client.want("QUIT", "+OK")
	client.wantClosed()
}

func TestAuthentication(t *testing.T) {
	t.Parallel()
	wrong := "-WRONGPASS invalid username-password pair or user is disabled."
	for _, each := range []struct {
		request, reply string
		enters         bool
	}{
		{"AUTH old-token", "+OK", true},
		{"AUTH new-token", "+OK", true},
		{"AUTH default new-token", "+OK", true},
		{"AUTH team-a a-pw", "+OK", true},
		{"HELLO 2 AUTH default old-token SETNAME n", `["server" "redis"`, true},
		{"HELLO 3 AUTH team-a a-pw", `{"server" "redis"`, true},
		{"AUTH a-pw", wrong, false},
		{"AUTH team-a old-token", wrong, false},
		{"AUTH nobody old-token", wrong, false},
		{`AUTH ""`, wrong, false},
		{`AUTH nobody ""`, wrong, false},
		{"HELLO 3 AUTH default nope", wrong, false},
	} {
		client := openDoor(t, guarded).dial()
		client.wantPrefix(each.request, each.reply)
		if each.enters {
			client.want("GET a", "nil")
		} else {
			client.want("GET a", "-NOAUTH Authentication required.")
		}
	}
}

// A failed attempt leaves a connection whose it was; RESET does not.
func TestAuthenticationLasts(t *testing.T) {
	t.Parallel()
	client := openDoor(t, guarded).dial()
	client.want("AUTH old-token", "+OK")
	client.wantPrefix("AUTH team-a nope", "-WRONGPASS")
	client.want("GET a", "nil")
	client.want("RESET", "+RESET")
	client.want("GET a", "-NOAUTH Authentication required.")
}

// A stranger gets no memory: few and small arguments until it has given a password.
func TestStrangersMaySendLittle(t *testing.T) {
	t.Parallel()
	d := openDoor(t, func(config *setup) {
		guarded(config)
		config.SentinelAuth = true
	})
	client := d.dial()
	client.send("*11\r\n")
	if got := show(client.next()); got != "-ERR Protocol error: unauthenticated multibulk length" {
		t.Error(got)
	}
	client.wantClosed()
	client = d.dial()
	client.send("*2\r\n$4\r\nAUTH\r\n$16385\r\n")
	if got := show(client.next()); got != "-ERR Protocol error: unauthenticated bulk length" {
		t.Error(got)
	}
	client.wantClosed()
	client = d.dial()
	client.want("AUTH old-token", "+OK")
	client.wantPrefix("MGET 1 2 3 4 5 6 7 8 9 10 11 12", "[nil nil")
}

// Replaced users count at once: who is gone, or has another role, is cut off; others stay.
func TestSetUsers(t *testing.T) {
	t.Parallel()
	door := openDoor(t, guarded)
	stays, changes, goes := door.dial(), door.dial(), door.dial()
	stays.want("AUTH old-token", "+OK")
	changes.want("AUTH team-a a-pw", "+OK")
	goes.want("AUTH team-b b-pw", "-WRONGPASS invalid username-password pair or user is disabled.")
	set := func(users ...access.User) {
		t.Helper()
		if err := door.server.native.SetUsers(users); err != nil {
			t.Fatal(err)
		}
	}
	teamA := access.User{Name: "team-a", Passwords: []string{"a-pw"}}
	teamB := access.User{Name: "team-b", Passwords: []string{"b-pw"}}
	set(access.User{Name: "default", Passwords: []string{"next-token"}}, teamA, teamB)
	changes.wantClosed()
	stays.want("GET a", "nil")
	goes.want("AUTH team-b b-pw", "+OK")
	if err := door.server.native.SetUsers([]access.User{{Name: "team-a"}}); err == nil {
		t.Error("a user without a password was taken")
	}
	stays.want("AUTH next-token", "+OK")
	set(access.User{Name: "default", Passwords: []string{"next-token"}}, teamA)
	goes.wantClosed()
	stays.want("GET a", "nil")
}

// A server without users requires a password once there are users.
func TestSetUsersTurnsAuthenticationOn(t *testing.T) {
	t.Parallel()
	door := openDoor(t, nil)
	client := door.dial()
	client.want("GET a", "nil")
	token := []access.User{{Name: "default", Passwords: []string{"token"}}}
	if err := door.server.native.SetUsers(token); err != nil {
		t.Fatal(err)
	}
	client.wantClosed()
	client = door.dial()
	client.want("GET a", "-NOAUTH Authentication required.")
	client.want("AUTH token", "+OK")
}

// A request may arrive after a user has changed, and before its connections are closed.
func TestRequestOfChangedUserGetsNoReply(t *testing.T) {
	t.Parallel()
	port := openDoor(t, guarded)
	client := port.dial()
	client.want("AUTH team-a a-pw", "+OK")
	port.server.native.OnRevoked(func(map[string]bool) {})
	changed := []access.User{{Name: "team-a", Passwords: []string{"a-pw"}}}
	if err := port.server.native.SetUsers(changed); err != nil {
		t.Fatal(err)
	}
	client.send("LOCK.RELEASE job 1\r\n")
	client.wantClosed()
}
