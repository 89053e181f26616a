package fsm

import (
	"bytes"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/coordd/coordd/fsm/command"
)

func goldenUsers(revision uint64) command.ChangeUsers {
	return command.ChangeUsers{Revision: revision, Remove: []string{"user0"}, Put: []command.User{
		{Name: "deleted", Deleted: true},
		{
			Name: fmt.Sprint("user", revision), Hashes: [][32]byte{{1}}, Withdrawn: [][32]byte{{2}},
			Names: []string{"a:*"}, Commands: []string{"+@all"}, MaxLocks: 5,
		},
	}}
}

func TestChangeUsersNeedsCurrentRevision(t *testing.T) {
	l := raised(t)
	for _, c := range []struct {
		revision uint64
		reply    int64
	}{{1, 0}, {0, 1}, {0, 0}, {1, 2}} {
		applied := l.seal(command.Command{Op: goldenUsers(c.revision)})
		if applied.Replies[0].Integer != c.reply || applied.UsersChanged != (c.reply != 0) {
			t.Fatalf("change of revision %d: %+v, want reply %d", c.revision, applied, c.reply)
		}
	}
	restored := newMachine()
	if err := restored.Restore(bytes.NewReader(snapshotOf(l.m))); err != nil {
		t.Fatal(err)
	}
	for what, m := range map[string]*machine{
		"machine": l.m, "snapshot": restored, "successor": l.successor(1000, 0).m,
	} {
		if users, revision := m.Users(); revision != 2 || !reflect.DeepEqual(users, goldenUsers(1).Put) {
			t.Errorf("the %s has the users %+v at revision %d", what, users, revision)
		}
	}
}

func TestChangeUsersAboveLimitChangesNothing(t *testing.T) {
	many := make([]command.User, command.MaxUsers+1)
	for i := range many {
		many[i].Name = fmt.Sprint(i)
	}
	large := command.User{Name: "large", Names: []string{strings.Repeat("x", command.MaxUserBytes)}}
	l := raised(t)
	for _, put := range [][]command.User{many, {{Name: "fine"}, large}, {{Name: "fine"}, {}}} {
		reply := l.do(command.ChangeUsers{Put: put})[0]
		if users, revision := l.m.Users(); reply.Code != command.CodeLimit || len(users) > 0 ||
			revision != 0 {
			t.Errorf("reply %s, with %d users at revision %d", shown(reply), len(users), revision)
		}
	}
}

func TestGlobConfinedScripts(t *testing.T) {
	const denied = "-NOPERM ACL failure in script: No permissions to access a "
	for _, c := range []struct{ source, want string }{
		{"return redis.call('set', 'latch:{a:1}:x', 'v')", "OK"},
		{"return redis.call('set', 'exact', 'v')", "OK"},
		{"return redis.call('set', 'exactly', 'v')", denied + "key…"},
		{"return redis.call('set', 'latch:{b:1}', 'v')", denied + "key…"},
		{"return redis.call('get', 'coordd:fence:exact')", "nil"},
		{"return redis.call('keys', '*')", denied + "key…"},
		{"return redis.call('publish', 'c1', 'x')", "0"},
		{"return redis.call('publish', 'c12', 'x')", denied + "channel…"},
	} {
		op := command.GlobConfined{
			Op: luaScript(t, c.source, nil), AnyCommand: true,
			Names: []string{"", "exact", "*{a:*}*"}, Channels: []string{"c?"},
		}
		if got := shown(raised(t).do(op)[0]); !matches(got, c.want) {
			t.Errorf("%s: %s, want %s", c.source, got, c.want)
		}
	}
}
