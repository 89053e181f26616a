package fsm

import (
	"testing"

	"github.com/coordd/coordd/fsm/command"
)

// A script can access only what its user may, including names that it does not declare.
func TestConfinedScripts(t *testing.T) {
	const denied = "-NOPERM ACL failure in script: No permissions to "
	all := command.Confined{Names: []string{"a:"}, Channels: []string{"c:"}, AnyCommand: true}
	for _, c := range []struct{ source, want string }{
		{"return redis.call('set', KEYS[1] .. ':more', 'v')", "OK"},
		{"return redis.call('set', 'b:1', 'v')", denied + "access a key…"},
		{"return redis.call('mget', 'a:1', 'b:1')", denied + "access a key…"},
		{"return redis.call('get', 'coordd:fence:b:1')", denied + "access a key…"},
		{"return redis.call('get', 'coordd:fence:a:1')", "nil"},
		{"return redis.call('keys', 'a:*')", denied + "access a key…"},
		{"return redis.call('scan', '0')", denied + "access a key…"},
		{"return redis.call('dbsize')", "0"},
		{"return redis.call('publish', 'c:1', 'x')", "0"},
		{"return redis.call('publish', 'a:1', 'x')", denied + "access a channel…"},
		{"redis.pcall('get', 'b:1') return 'goes on'", `"goes on"`},
	} {
		l := raised(t)
		within := all
		within.Op = luaScript(t, c.source, []string{"a:1"})
		if got := shown(l.do(within)[0]); !matches(got, c.want) {
			t.Errorf("%s: %s, want %s", c.source, got, c.want)
		}
	}
}

func TestConfinedScriptsCallOnlyAllowedCommands(t *testing.T) {
	l := raised(t)
	call := func(source string) string {
		return shown(l.do(command.Confined{
			Op: luaScript(t, source, nil), Names: []string{""}, Commands: []string{"get"},
		})[0])
	}
	if got := call("return redis.call('GET', 'a')"); got != "nil" {
		t.Errorf("an allowed call: %s", got)
	}
	if got := call("return redis.call('set', 'a', 'v')"); !matches(got, "-NOPERM…") {
		t.Errorf("another call: %s", got)
	}
}

// In a full state, scripts can renew and release, but not acquire.
func TestScriptsInAFullState(t *testing.T) {
	l := raised(t)
	run := func(source string) string {
		return shown(l.do(command.Confined{
			Op:    luaScript(t, source, []string{"held", "latch"}),
			Names: []string{""}, Channels: []string{""}, AnyCommand: true, Full: true,
		})[0])
	}
	l.must(setNX("held", "me", 9000))
	for _, c := range []struct{ source, want string }{
		{"return redis.call('set', 'free', 'me', 'nx', 'px', 9000)", "-OOM command not allowed…"},
		{"return redis.call('hincrby', 'free', 'me', 1)", "-OOM…"},
		{"return redis.call('pexpire', KEYS[1], 20000)", "1"},
		{"redis.call('del', KEYS[1]) redis.call('set', KEYS[2], 1, 'px', 5) return 1", "1"},
	} {
		if got := run(c.source); !matches(got, c.want) {
			t.Errorf("%s: %s, want %s", c.source, got, c.want)
		}
	}
	l.expect(command.Exists{Names: []command.Name{name("free"), name("held"), name("latch")}}, "1")
}
