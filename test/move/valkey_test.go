//go:build integration

package move

import (
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/internal/testkit/respproxy"
	"github.com/coordd/coordd/transport/resp/wire"
)

// valkey makes a redis-server answer as Valkey 9.2 does to EXEC with one condition, and to COMMAND
// GETKEYS for it. The test supplies the lines of ACL LIST, and gives Redis equivalent users.
type valkey struct {
	*fixture
	lines atomic.Pointer[[]string]
}

func newValkey(t *testing.T, proxyFlags ...string) *valkey {
	v := &valkey{fixture: newFixture(t, localcluster.Plan{})}
	v.list()
	front := must(respproxy.Start(t.Context(), v.routes))(t)
	v.run("create", "--redis", "redis://"+front.Address, "--prefix", "lock:")
	v.startProxy(append(proxyFlags, "--coordd-user", "default", "--coordd-password", "any")...)
	return v
}

// list sets the lines that ACL LIST has beside the default user.
func (v *valkey) list(lines ...string) {
	v.lines.Store(new(append(lines, "user default on nopass ~* &* +@all")))
}

func (v *valkey) routes() []respproxy.Route {
	var replacements sync.Map // of replies, by their number
	requests, replies := 0, 0
	return []respproxy.Route{{
		Server: v.redis.Address,
		Request: func(m *respproxy.Message) {
			if requests++; len(m.Elements) > 1 {
				if reply := v.translate(m); reply != nil {
					replacements.Store(requests, reply)
				}
			}
		},
		Reply: func(m *respproxy.Message) {
			if m.Type == wire.Push {
				return
			}
			replies++
			if reply, found := replacements.LoadAndDelete(replies); found {
				m.Raw = reply.([]byte)
			}
		},
	}}
}

// translate may change a request. It returns the reply that replaces that of Redis, or nil.
func (v *valkey) translate(m *respproxy.Message) []byte {
	words := m.Words()
	switch line := strings.Join(words, " "); {
	case line == "ACL LIST":
		return wire.AppendRequest(nil, *v.lines.Load()...)
	case strings.HasPrefix(line, "COMMAND GETKEYS EXEC ") && len(words) > 4:
		return wire.AppendRequest(nil, words[4])
	case words[0] != "EXEC" || len(words) < 3:
		return nil
	}
	value := direct(v.t, v.redis.Address, "GET "+words[2])
	if map[string]bool{
		"NX": value == "nil", "XX": value != "nil",
		"IFEQ": value == words[len(words)-1], "IFNE": value != words[len(words)-1],
	}[words[1]] {
		m.Raw = wire.AppendRequest(nil, "EXEC")
		return nil
	}
	m.Raw = wire.AppendRequest(nil, "DISCARD")
	return []byte("*-1\r\n")
}

func userLine(name, password, rules string) string {
	return fmt.Sprintf("user %s on #%x %s", name, sha256.Sum256([]byte(password)), rules)
}

// takeAnyway accepts every finding.
func (f *fixture) takeAnyway() {
	var flags []string
	for _, id := range regexp.MustCompile(`finding=\w+`).FindAllString(f.run("status"), -1) {
		flags = append(flags, "--allow", id)
	}
	f.switchTo("take", flags...)
}

func TestConditionalExecStopsTake(t *testing.T) {
	for _, test := range [][2]string{{"lock:a", "cache:a"}, {"cache:a", "lock:a"}} {
		v := newValkey(t)
		v.client().expect("MULTI", "OK", "SET "+test[0]+" me", "QUEUED", "EXEC NX "+test[1], "[OK]")
		v.awaitStatus("conditions or other options of EXEC")
		v.fails(75, "STOP  coordd does not support conditions", "take", "--locked-out")
	}
}

func TestConditionalExecGivesNoSecondHolder(t *testing.T) {
	v := newValkey(t)
	v.switchTo("take")
	alice, bob := v.client(), v.client()
	alice.expect("SET lock:a alice NX PX 600000", "OK")
	const refused = "-EXECABORT Transaction discarded because of: coordd proxy: coordd does not…"
	for _, condition := range []string{"NX lock:a", "IFNE lock:a alice", "NX cache:a"} {
		bob.expect("MULTI", "OK", "SET lock:a bob NX", "QUEUED", "EXEC "+condition, refused)
	}
	for _, condition := range []string{"NX lock:a", "XX lock:a", "IFEQ lock:a alice"} {
		bob.expect("MULTI", "OK", "SET balance 1", "QUEUED", "EXEC "+condition, refused)
	}
	bob.expect("WATCH lock:a", "OK", "MULTI", "OK", "SET balance 1", "QUEUED", "EXEC NX a", refused)
	bob.expect("GET lock:a", "alice", "GET balance", "nil")
	if got := direct(t, v.redis.Address, "GET lock:a"); got != "nil" {
		t.Errorf("Redis has the lock of %s", got)
	}
	v.awaitStatus("conditions or other options of EXEC")
}

func TestConditionalExecOnOtherNamesPasses(t *testing.T) {
	v := newValkey(t)
	v.switchTo("take")
	c := v.client()
	c.expect("SET owner lock:a", "OK", "SET lock:a alice", "OK")
	c.expect("MULTI", "OK", "INCR n", "QUEUED", "EXEC IFEQ owner lock:a", "[1]")
	c.expect("MULTI", "OK", "INCR n", "QUEUED", "EXEC NX owner", "nil")
	// The proxy must follow a change of the database.
	c.expect("SELECT 1", "OK", "MULTI", "OK", "SELECT 0", "QUEUED", "EXEC NX none", "[OK]",
		"SET lock:a bob NX", "nil")
	v.awaitStatus("all run on coordd")
}

func TestTakeTestsUsersWithRoles(t *testing.T) {
	v := newValkey(t)
	direct(t, v.redis.Address, "ACL SETUSER forgotten on >old ~lock:* +@all")
	direct(t, v.redis.Address, "ACL SETUSER tenant on >old ~* +@all")
	v.list("role locker ~lock:* resetchannels +@all",
		userLine("forgotten", "old", "resetchannels -@all role=locker"),
		userLine("tenant", "old", "~* resetchannels db=1 +@all"))
	file := filepath.Join(t.TempDir(), "old")
	writeFile(t, file, "old")
	v.fails(75, "still works in Redis for the users default, forgotten, so", "take",
		"--old-password-file", file)
}

// login creates a user in Redis, and returns a client of it. The proxy reads ACL LIST
// again when it does not know the user.
func (v *valkey) login(name, rules string) *conn {
	direct(v.t, v.redis.Address, "ACL SETUSER "+name+" on >pw "+rules)
	c := v.client()
	c.expect("AUTH "+name+" pw", "OK")
	return c
}

func TestRolesAndDatabasesHoldAfterTake(t *testing.T) {
	v := newValkey(t)
	v.list("role locker ~lock:* resetchannels +@all", "role reader ~* resetchannels -@all +get",
		userLine("app", "pw", "resetchannels -@all role=reader,locker"),
		userLine("locker", "pw", "resetchannels -@all role=reader"),
		userLine("tenant", "pw", "~* &* db=1 +@all"), userLine("both", "pw", "~* &* db=0,1 +@all"))
	v.switchTo("take")
	for name, want := range map[string]string{
		"app": "OK", "both": "OK", "locker": "-NOPERM…", "tenant": "-NOPERM…",
	} {
		v.login(name, "~* &* +@all").expect("SET lock:"+name+" me NX", want)
	}
	v.login("tenant", "").expect("PUBLISH lock:channel x", "0") // channels have no database
}

func TestUnknownRuleStopsTake(t *testing.T) {
	for _, flags := range [][]string{nil, {"--ignore-redis-acl"}} {
		v := newValkey(t, flags...)
		v.list(userLine("app", "pw", "resetchannels -@all group=secret"))
		v.fails(75, `STOP  coordd does not know the rule "group=" in ACL LIST (user app)`, "take",
			"--locked-out")
		if status := v.run("status"); strings.Count(status, "STOP") != 1 ||
			strings.Contains(status, "secret") {
			t.Errorf("the status is:\n%s", status)
		}
		v.takeAnyway()
		v.switchTo("back")
		v.list()
		v.awaitStatus("all run on coordd")
	}
}

func TestUnknownRuleAfterTakeRefusesNoHolder(t *testing.T) {
	const renew = `EVAL "return redis.call('pexpire', KEYS[1], 600000)" 1 lock:`
	v := newValkey(t)
	v.list(userLine("limited", "pw", "~* &* +@all"), userLine("granted", "pw", "~* &* +@all"))
	v.switchTo("take")
	holders := map[string]*conn{}
	for _, name := range []string{"limited", "granted"} {
		holders[name] = v.login(name, "~* &* +@all")
		holders[name].expect("SET lock:"+name+" me NX PX 600000", "OK")
	}
	v.list(userLine("limited", "pw", "~* &* +@all hours=9-17"),
		userLine("granted", "pw", "resetchannels -@all group=lockers"),
		userLine("viewer", "pw", "~* resetchannels -@all +get +eval hours=9-17"))
	for _, rule := range []string{"hours=", "group="} {
		eventually(t, rule, func() string { return v.proxy.Process.LogTail(20) })
		v.awaitStatus(rule)
	}
	v.login("viewer", "~* +get +eval +client").expect("GET lock:granted", "me",
		"DEL lock:granted", "-NOPERM…", renew+"granted", "-NOPERM…")
	for name, c := range holders {
		c.expect(renew+name, "1", "MULTI", "OK", "PEXPIRE lock:"+name+" 600000", "QUEUED",
			"EXEC", "[1]", "DEL lock:"+name, "1", "SET cache:a 1", "OK", "SET lock:"+name+" me", "OK")
	}
	v.redis.Process.Kill()
	eventually(t, "cannot use the Redis", func() string { return v.proxy.Process.LogTail(20) })
	for name, c := range holders {
		eventually(t, "1", func() string { return c.do(renew + name) })
	}
}

// Redis 7 has these cases already.
func TestUndeclaredUsesOfMovedNamesAreRefused(t *testing.T) {
	const refused = "-ERR coordd proxy: …"
	const selecting = `EVAL "redis.call('select', ARGV[1]) return redis.call('incr', KEYS[1])" 1 `
	f := newMove(t)
	f.switchTo("take")
	c := f.client()
	c.expect("SET lock:a alice", "OK", "RPUSH ids a", "1", "SORT ids BY nosort GET lock:*", refused,
		"SORT ids BY nosort GET cache:*", "[nil]", "ECHO lock:a", "lock:a",
		"NOSUCHCOMMAND lock:a", "-ERR unknown command…", "SET cache:a lock:a EX 0", "-ERR invalid…",
		`EVAL "return redis.call('copy', KEYS[1], 'lock:a')" 1 ids`, refused,
		"SELECT 1", "OK", "SET lock:a bob", "OK", "MOVE lock:a 0", refused,
		"COPY lock:a lock:a DB 0", refused, selecting+"lock:b 0", refused,
		"COPY lock:a lock:a DB 2", "1", "MOVE lock:a 3", "1", selecting+"lock:b 2", "1")
	if got := direct(t, f.redis.Address, "KEYS lock:*"); got != "[]" {
		t.Errorf("Redis has %s", got)
	}
}
