package resp

import (
	"reflect"
	"strings"
	"testing"

	"github.com/coordd/coordd/internal/access"
	"github.com/coordd/coordd/internal/native"
)

// withRestrictedUsers adds an unrestricted user, one limited to the prefix a:, and one limited to
// some commands.
func withRestrictedUsers(config *setup) {
	config.Users = []access.User{
		{Name: "all", Passwords: []string{"x"}},
		{Name: "few", Passwords: []string{"x"}, Names: []string{"a:"}},
		{
			Name: "locks", Passwords: []string{"x"},
			Commands: []string{"@lock", "@scripting", "get", "multi"},
		},
	}
}

// dialRestrictedUsers returns a client of each of those users, at the newest machine version.
func dialRestrictedUsers(t *testing.T) (all, few, locks *guest) {
	t.Helper()
	d := openDoor(t, withRestrictedUsers)
	all, few, locks = d.dial(), d.dial(), d.dial()
	all.want("AUTH all x", "+OK")
	few.want("AUTH few x", "+OK")
	locks.want("AUTH locks x", "+OK")
	return all, few, locks
}

const (
	noKey     = "-NOPERM No permissions to access a key"
	noChannel = "-NOPERM No permissions to access a channel"
)

// As in Redis, the next command runs instead of being queued.
func TestForbiddenExecEndsTransaction(t *testing.T) {
	all, _, locks := dialRestrictedUsers(t)
	all.want("SET k v", "+OK")
	locks.want("MULTI", "+OK")
	locks.want("GET k", "+QUEUED")
	locks.wantPrefix("EXEC", "-EXECABORT Transaction discarded because of: NOPERM")
	locks.want("GET k", `"v"`)
}

func TestListsOmitForbiddenKeys(t *testing.T) {
	t.Parallel()
	all, few, _ := dialRestrictedUsers(t)
	for _, name := range []string{"a:1", "b:1", "b:2"} {
		all.want("SET "+name+" v", "+OK")
		all.wantPrefix("LOCK.ACQUIRE "+name+":lock PX 60000", "")
		all.wantPrefix("POOL.CREATE "+name+":pool", "")
	}
	few.want("KEYS a:?", `["a:1"]`)
	few.want("KEYS b:*", "[]")
	few.want("MULTI", "+OK")
	few.want("KEYS a:?", "+QUEUED")
	few.want("GET a:1", "+QUEUED")
	few.want("SCAN 0 COUNT 100 MATCH ?:?", "+QUEUED")
	few.want("EXEC", `[["a:1"] "v" ["0" ["a:1"]]]`)
	for _, line := range []string{
		"LOCK.LIST COUNT 1", "LOCK.LIST ALL", "POOL.LIST", "SCAN 0 COUNT 100",
	} {
		if got := show(few.do(line)); !strings.Contains(got, "a:1") || strings.Contains(got, "b:") {
			t.Errorf("%s: %s", line, got)
		}
	}
	few.want("DEL b:1", noKey)
	few.want("MGET a:1 b:1", noKey)
	few.want("GET coordd:fence:b:1", noKey)
	few.wantPrefix("GET coordd:fence:a:1", `"`)
}

// Pagination must not reveal other users' keys through the cursor.
func TestLockListPagesOmitForbiddenKeys(t *testing.T) {
	t.Parallel()
	all, few, _ := dialRestrictedUsers(t)
	want := map[string]bool{}
	for _, digit := range "0123456789" {
		all.wantPrefix("LOCK.ACQUIRE b:"+string(digit)+" PX 60000", "")
		all.wantPrefix("LOCK.ACQUIRE a:"+string(digit)+" PX 60000", "")
		want["a:"+string(digit)] = true
	}
	found, cursor := map[string]bool{}, ""
	for range 2 * len(want) {
		page := few.doArguments("LOCK.LIST", "COUNT", "3", "CURSOR", cursor)
		locks, _ := page.Lookup("locks")
		for _, lock := range locks.Elements {
			name, _ := lock.Lookup("name")
			found[string(name.Text)] = true
		}
		next, _ := page.Lookup("cursor")
		if cursor = string(next.Text); cursor == "" {
			break
		}
		if !strings.HasPrefix(cursor, "a:") {
			t.Errorf("the cursor reveals the key %q", cursor)
		}
	}
	if !reflect.DeepEqual(found, want) || cursor != "" {
		t.Errorf("got keys %v and final cursor %q", found, cursor)
	}
}

func TestTrackingChecksPermissions(t *testing.T) {
	t.Parallel()
	_, few, _ := dialRestrictedUsers(t)
	few.wantPrefix("HELLO 3", "{")
	few.want("CLIENT TRACKING ON BCAST", noKey)
	few.want("CLIENT TRACKING ON BCAST PREFIX b:", noKey)
	few.want("CLIENT TRACKING ON BCAST PREFIX a:1", "+OK")
}

func TestPubSubChecksPermissions(t *testing.T) {
	t.Parallel()
	all, few, _ := dialRestrictedUsers(t)
	for line, want := range map[string]string{
		"PUBLISH b:1 x": noChannel, "PUBLISH a:1 x": ":0", "PSUBSCRIBE *": noChannel,
		"PSUBSCRIBE ?:1": noChannel, "SSUBSCRIBE b:1": noChannel, "SUBSCRIBE a:1 b:1": noChannel,
	} {
		few.want(line, want)
	}
	all.wantPrefix("SUBSCRIBE b:1", "")
	few.want("PUBSUB CHANNELS", "[]")
	few.wantPrefix("PSUBSCRIBE a:*", "")
}

func TestEventsOmitForbiddenKeys(t *testing.T) {
	t.Parallel()
	all, few, _ := dialRestrictedUsers(t)
	all.want("SET b:1 v", "+OK")
	all.want("SET a:1 v", "+OK")
	got := show(few.do("EVENTS.READ 0-0"))
	if !strings.Contains(got, "a:1") || strings.Contains(got, "b:1") {
		t.Errorf("got events %s", got)
	}
}

func TestScriptsCheckPermissions(t *testing.T) {
	t.Parallel()
	_, few, locks := dialRestrictedUsers(t)
	release := "if redis.call('get',KEYS[1]) == ARGV[1] then return redis.call('del',KEYS[1]) " +
		"else return 0 end"
	take := "if redis.call('set',KEYS[1],ARGV[1],'NX','PX',ARGV[2]) then " +
		"return redis.status_reply('OK') end"
	readLock := "redis.call('hset',KEYS[1],'mode','read') redis.call('set',KEYS[2]..':1',1) return 1"
	for _, c := range []struct{ script, key, reply string }{
		{take, "a:1", "+OK"}, {release, "a:1", ":1"}, {take, "b:1", noKey}, {release, "b:1", noKey},
		{readLock, "a:1", ":1"},
	} {
		got := show(few.doArguments("EVAL", c.script, "2", c.key, "a:timeout", "me", "60000"))
		if got != c.reply {
			t.Errorf("%s of %s: %s, want %s", c.script, c.key, got, c.reply)
		}
	}
	const denied = "-NOPERM ACL failure in script"
	for _, script := range []string{
		"return redis.call('set','b:1','v','NX','PX',1000)",
		"if redis.call('set',ARGV[1],'v','NX','PX',1000) then return redis.status_reply('OK') end",
	} {
		if got := show(few.doArguments("EVAL", script, "0", "b:1")); !strings.HasPrefix(got, denied) {
			t.Errorf("%s: %s", script, got)
		}
	}
	for _, script := range []string{take, release} { // the user may run GET, but not SET
		got := show(locks.doArguments("EVAL", script, "1", "k", "", "60000"))
		if script == take && !strings.HasPrefix(got, denied) || script == release && got != ":0" {
			t.Errorf("%s: %s", script, got)
		}
	}
}

func TestACLCommandsReportPermissions(t *testing.T) {
	t.Parallel()
	_, few, locks := dialRestrictedUsers(t)
	few.wantPrefix("ACL GETUSER few", `["flags" ["on"] "passwords" [] "commands" "+@all -`)
	const names = `"keys" "~a:*" "channels" "&a:*"`
	if got := show(few.do("ACL GETUSER few")); !strings.Contains(got, names) {
		t.Errorf("ACL GETUSER = %s", got)
	}
	const notItsName = noKey + `: "b:1" is outside the names of user few, who may use only ["a:*"]`
	for line, want := range map[string]string{
		"ACL DRYRUN few GET a:1":         "+OK",
		"ACL DRYRUN few GET b:1":         `"User few has no permissions to access the 'b:1' key"`,
		"ACL DRYRUN few PUBLISH b:1 x":   `"User few has no permissions to access the 'b:1' channel"`,
		"ACL DRYRUN few ACL LIST":        `"User few has no permissions to run the 'acl|list' command"`,
		"ACL DRYRUN few NOSUCH":          "-ERR Command 'NOSUCH' not found",
		"ACL DRYRUN few GET":             "-ERR wrong number of arguments for 'get' command",
		"ACL DRYRUN all GET a":           "-" + string(native.NotOperator("acl|dryrun").Text),
		"ACL SETUSER few on":             "-" + string(native.NotOperator("acl|setuser").Text),
		"LOCK.ACQUIRE b:1 PX 1000":       notItsName,
		"LOCK.MACQUIRE 2 a:1 b:1 PX 900": notItsName,
	} {
		few.want(line, want)
	}
	locks.want("SET k v", "-NOPERM User locks has no permissions to run the 'set' command")
	locks.want("MULTI", "+OK")
	locks.wantPrefix("SET k v", "-NOPERM")
	locks.wantPrefix("LOCK.ACQUIRE k PX 1000", "-ERR Command not allowed inside a transaction")
}

func TestCommandRules(t *testing.T) {
	for _, c := range []struct {
		rules    string
		has, not string
	}{
		{"get +SET", "get set", "del"},
		{"@lock -lock.acquire", "lock.renew", "lock.acquire get"},
		{"-@dangerous", "get lock.acquire", "keys monitor"},
		{"client", "client|list client|id", "get"},
		{"client|id", "client|id", "client|list"},
	} {
		got, err := allowedCommands(strings.Fields(c.rules))
		if err != nil {
			t.Fatal(err)
		}
		all := " " + strings.Join(got, " ") + " "
		for _, name := range strings.Fields(c.has) {
			if !strings.Contains(all, " "+name+" ") {
				t.Errorf("%s does not allow %s", c.rules, name)
			}
		}
		for _, name := range strings.Fields(c.not) {
			if strings.Contains(all, " "+name+" ") {
				t.Errorf("%s allows %s", c.rules, name)
			}
		}
	}
	if _, err := allowedCommands([]string{"@nosuch"}); err == nil {
		t.Error("an unknown category was accepted")
	}
}
