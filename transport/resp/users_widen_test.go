package resp

import (
	"testing"

	"github.com/coordd/coordd/internal/access"
)

// setApp replaces the user app, whose default password is x. The other user is the operator ops.
func setApp(t *testing.T, server *Server, user access.User) {
	t.Helper()
	user.Name = "app"
	if user.Passwords == nil {
		user.Passwords = []string{"x"}
	}
	ops := access.User{Name: "ops", Passwords: []string{"x"}, Operator: true}
	if err := server.native.SetUsers([]access.User{user, ops}); err != nil {
		t.Fatal(err)
	}
}

func TestWideningKeepsConnectionsAndNarrowingClosesThem(t *testing.T) {
	t.Parallel()
	a, ab := []string{"a:"}, []string{"b:", "a:"}
	get := []string{"GET", "b:1"}
	for name, change := range map[string]struct {
		narrow, wide access.User
		request      []string // allowed only for wide
	}{
		"another prefix": {access.User{Names: a}, access.User{Names: ab}, get},
		"a shorter prefix": {
			access.User{Names: []string{"b:2"}}, access.User{Names: []string{"b"}}, get,
		},
		"all names": {access.User{Names: a}, access.User{}, get},
		"a prefix and a password": {
			access.User{Names: a}, access.User{Names: ab, Passwords: []string{"y", "x"}}, get,
		},
		"in a script": {
			access.User{Names: a}, access.User{Names: ab},
			[]string{"EVAL", "return redis.call('get','b:1')", "0"},
		},
		"a channel": {
			access.User{Channels: a}, access.User{Channels: ab}, []string{"PUBLISH", "b:1", "m"},
		},
		"a command": {
			access.User{Commands: []string{"set"}}, access.User{Commands: []string{"set", "get"}}, get,
		},
		"all commands": {access.User{Commands: []string{"set"}}, access.User{}, get},
		"a writer":     {access.User{Reader: true}, access.User{}, []string{"DEL", "b:1"}},
		"an operator": {
			access.User{}, access.User{Operator: true}, []string{"ACL", "GETUSER", "ops"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			d := openDoor(t, nil)
			setApp(t, d.server, change.narrow)
			active, idle := d.dial(), d.dial()
			active.want("AUTH app x", "+OK")
			idle.want("AUTH app x", "+OK")
			if active.doArguments(change.request...).Err() == nil {
				t.Fatal("the request was allowed before the change")
			}
			setApp(t, d.server, change.wide)
			if err := active.doArguments(change.request...).Err(); err != nil {
				t.Fatal(err)
			}
			setApp(t, d.server, change.narrow)
			active.wantClosed()
			idle.wantClosed()
		})
	}
}

func TestChangeThatAddsAndRemovesClosesConnections(t *testing.T) {
	t.Parallel()
	for _, changed := range []access.User{
		{Names: []string{"b:"}},
		{Reader: true},
		{Channels: []string{}},
		{Commands: []string{"get"}},
		{Passwords: []string{"y"}},
	} {
		d := openDoor(t, nil)
		setApp(t, d.server, access.User{Names: []string{"a:"}})
		client := d.dial()
		client.want("AUTH app x", "+OK")
		setApp(t, d.server, changed)
		client.wantClosed()
	}
}

func TestSubscriptionsGetAddedNames(t *testing.T) {
	t.Parallel()
	d := openDoor(t, nil)
	setApp(t, d.server, access.User{Names: []string{"a:"}, Channels: []string{""}})
	ops, watcher, subscriber := d.dial(), d.dial(), d.dial()
	ops.want("AUTH ops x", "+OK")
	ops.want("CONFIG SET notify-keyspace-events E$", "+OK")
	watcher.do("HELLO 3 AUTH app x")
	watcher.do("EVENTS.SUBSCRIBE $")
	subscriber.want("AUTH app x", "+OK")
	subscriber.do("SUBSCRIBE __keyevent@0__:set")
	wantOnly := func(visible, hidden string) {
		t.Helper()
		ops.want("SET "+hidden+" v NX PX 50000", "+OK")
		ops.want("SET "+visible+" v NX PX 50000", "+OK")
		if got := nextEvent(watcher); got != visible {
			t.Errorf("the event is about %s, want %s", got, visible)
		}
		if got := string(subscriber.next().Elements[2].Text); got != visible {
			t.Errorf("the keyspace event is about %s, want %s", got, visible)
		}
	}
	wantOnly("a:1", "b:1")
	setApp(t, d.server, access.User{Names: []string{"a:", "b:"}, Channels: []string{""}})
	wantOnly("b:2", "c:2")
}

func TestRemovedPasswordGainsNoRights(t *testing.T) {
	t.Parallel()
	d, names := openDoor(t, nil), []string{"a:"}
	setApp(t, d.server, access.User{Names: names, Passwords: []string{"old", "new"}})
	removed, current := d.dial(), d.dial()
	removed.want("AUTH app old", "+OK")
	current.want("AUTH app new", "+OK")
	setApp(t, d.server, access.User{Names: names, Passwords: []string{"new"}})
	setApp(t, d.server, access.User{Operator: true, Passwords: []string{"new"}})
	for _, request := range []string{"SET b:1 v", "ACL GETUSER ops"} {
		if removed.do(request).Err() == nil {
			t.Errorf("%s was allowed with the removed password", request)
		}
		if err := current.do(request).Err(); err != nil {
			t.Errorf("%s with the current password: %v", request, err)
		}
	}
	removed.want("SET a:1 v", "+OK")
	setApp(t, d.server, access.User{Names: []string{"c:"}, Passwords: []string{"new"}})
	removed.wantClosed()
	current.wantClosed()
}
