package rest

import (
	"encoding/json"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/access"
	"github.com/coordd/coordd/internal/native"
	"github.com/coordd/coordd/internal/testkit/respclient"
	"github.com/coordd/coordd/transport/resp/wire"
)

// redisClient is a connection to the service's Redis port.
type redisClient struct {
	t    *testing.T
	conn *respclient.Conn
}

// openNewest is open with the newest machine version, which has collections.
func openNewest(t *testing.T, change func(*native.Config)) *service {
	t.Helper()
	s := open(t, change)
	raise := []command.Op{command.RaiseVersion{Version: fsm.NewestVersion}}
	if _, err := s.node.Execute(t.Context(), s.node.OpenLane(), raise); err != nil {
		t.Fatal(err)
	}
	return s
}

// dialRedis connects, and sends the given inline commands.
func (s *service) dialRedis(commands ...string) *redisClient {
	s.t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		s.t.Fatal(err)
	}
	go func() { _ = s.door.Serve(listener) }() // until the service shuts down
	conn, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { _ = conn.Close() })
	c := &redisClient{s.t, respclient.New(conn, time.Minute)}
	c.send(commands...)
	return c
}

func (c *redisClient) send(commands ...string) {
	c.t.Helper()
	for _, line := range commands {
		if err := c.conn.SendInline(line); err != nil {
			c.t.Fatal(err)
		}
		if reply, err := c.conn.Receive(); err != nil || reply.Type == wire.Error {
			c.t.Fatalf("%s: %s %v", line, reply.Text, err)
		}
	}
}

// hashLock is a reentrant lock in a hash, with the commands and replies of Redisson's.
func hashLock(name, field string) string {
	return fmt.Sprintf(`EVAL "%s" 1 %s %s`, `if redis.call('exists', KEYS[1]) == 0 or `+
		`redis.call('hexists', KEYS[1], ARGV[1]) == 1 then redis.call('hincrby', KEYS[1], ARGV[1], 1) `+
		`redis.call('pexpire', KEYS[1], 60000) return nil end return redis.call('pttl', KEYS[1])`,
		name, field)
}

// lookup follows object keys and array indexes, and formats what it finds.
func lookup(value any, path ...any) string {
	for _, step := range path {
		if key, isKey := step.(string); isKey {
			object, _ := value.(map[string]any)
			value = object[key]
		} else if array, _ := value.([]any); step.(int) < len(array) {
			value = array[step.(int)]
		} else {
			value = nil
		}
	}
	return fmt.Sprint(value)
}

func (s *service) expect(a answered, want string, path ...any) {
	s.t.Helper()
	if got := lookup(a.body, path...); got != want {
		s.t.Errorf("%v is %s, want %s, in %v", path, got, want, a.body)
	}
}

// topNames reads all pages of /v1/top.
func (s *service) topNames(query string, with ...string) string {
	s.t.Helper()
	var names []string
	for cursor := ""; ; {
		page := s.want(200, "GET", "/v1/top?count=2&"+query+"&cursor="+cursor, "", with...)
		for _, row := range page.body["locks"].([]any) {
			names = append(names, lookup(row, "name"))
		}
		if cursor = page.text("cursor"); cursor == "" {
			if int(page.number("total")) != len(names) {
				s.t.Errorf("%s: total is %d for %q", query, page.number("total"), names)
			}
			return strings.Join(names, " ")
		}
	}
}

func TestInspectShowsClientOfRedisKey(t *testing.T) {
	s := open(t, nil)
	c := s.dialRedis("CLIENT SETNAME cron-1", "CLIENT SETINFO lib-name redis-py",
		"CLIENT SETINFO lib-ver 5.0", "SET job secret NX PX 60000")
	s.node.Advance(7 * time.Second)
	job := s.want(200, "GET", "/v1/locks/job/inspect", "")
	s.expect(job, "secret", "value")
	s.expect(job, "cron-1", "origin", "name")
	s.expect(job, "redis-py 5.0", "origin", "library")
	s.expect(job, "default", "origin", "user")
	s.expect(job, c.conn.LocalAddr().String(), "origin", "address")
	if held := job.number("now_ms") - job.number("since_ms"); held != 7000 {
		t.Errorf("held for %d ms, want 7000", held)
	}
	s.dialRedis("CLIENT SETNAME cron-2", "MULTI", "SET job other", "EXEC")
	s.expect(s.want(200, "GET", "/v1/locks/job/inspect", ""), "cron-2", "origin", "name")
	c.send("DEL job")
	s.expect(s.want(200, "GET", "/v1/locks/job/inspect", ""), "<nil>", "origin")
}

func TestInspectShowsClientOfEachHashField(t *testing.T) {
	s := openNewest(t, nil)
	s.dialRedis("CLIENT SETNAME first", hashLock("rw", "a:1"), hashLock("rw", "a:1"))
	s.dialRedis("CLIENT SETNAME second", "HINCRBY rw b:7 1")
	lock := s.want(200, "GET", "/v1/locks/rw/inspect", "")
	s.expect(lock, "hash", "type")
	s.expect(lock, "first", "origin", "name")
	var got []string
	for _, m := range lock.body["members"].([]any) {
		got = append(got, lookup(m, "member")+"="+lookup(m, "value")+" "+lookup(m, "origin", "name"))
	}
	slices.Sort(got)
	if !slices.Equal(got, []string{"a:1=2 first", "b:7=1 second"}) {
		t.Errorf("members: %q", got)
	}
}

func TestInspectShowsClientsOfNativeLock(t *testing.T) {
	s := open(t, nil)
	s.want(200, "POST", "/v1/locks/job/acquire", `{"ttl_ms":60000}`, "User-Agent", "deploy/1")
	id, with := s.session()
	s.want(202, "POST", "/v1/locks/job/acquire",
		fmt.Sprintf(`{"session":%q,"wait_ms":9000,"async":true}`, id), with...)
	s.dialRedis("CLIENT SETNAME moved", "SESSION.RENEW "+id+" "+with[1])
	job := s.want(200, "GET", "/v1/locks/job/inspect", "")
	s.expect(job, "deploy/1", "holders", 0, "origin", "library")
	s.expect(job, "moved", "waiters", 0, "origin", "name")
	sessions := s.want(200, "GET", "/v1/sessions?origins=true", "")
	s.expect(sessions, "moved", "sessions", 0, "origin", "name")
	s.expect(s.want(200, "GET", "/v1/sessions/"+id+"?origins=true", ""), "moved", "origin", "name")
	s.expect(s.want(200, "GET", "/v1/sessions/"+id, ""), "<nil>", "origin")
}

func TestTopSortsFiltersAndPages(t *testing.T) {
	s := openNewest(t, nil)
	c := s.dialRedis("SET e:1 v PX 50000", hashLock("d", "a:1"), "SET c v NX")
	s.node.Advance(time.Second)
	s.want(200, "POST", "/v1/locks/b/acquire", `{"ttl_ms":20000}`)
	s.node.Advance(time.Second)
	s.want(200, "POST", "/v1/semaphores/a/acquire", `{"ttl_ms":30000,"limit":2}`)
	c.send("SET c w NX", "SETNX c w", "SET c w NX GET", hashLock("d", "b:1"), hashLock("d", "b:1"),
		"SET gone v", "SET gone w NX", "DEL gone", "SET e:1 v XX KEEPTTL", hashLock("d", "a:1"))
	s.refuse(409, "held", "POST", "/v1/locks/b/acquire", `{"ttl_ms":20000}`)
	for query, want := range map[string]string{
		"by=since":                               "e:1 d c b a",
		"by=since&desc=true":                     "a b c d e:1",
		"by=name":                                "a b c d e:1",
		"by=name&desc=true":                      "e:1 d c b a",
		"by=deadline":                            "b a e:1 d c",
		"by=kind":                                "b a c e:1 d",
		"by=conflicts&desc=true":                 "c d b a e:1",
		"by=contention&desc=true&contended=true": "c d b gone",
		"kind=redis":                             "e:1 d c",
		"kind=semaphore":                         "a",
		"match=e*":                               "e:1",
	} {
		if got := s.topNames(query); got != want {
			t.Errorf("%s: got %s, want %s", query, got, want)
		}
	}
	hash := s.want(200, "GET", "/v1/top?kind=hash", "")
	s.expect(hash, "a:1", "locks", 0, "holder")
	s.expect(hash, "2", "locks", 0, "conflicts")
	const setFirst = `EVAL "if redis.call('set', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[2]) then ` +
		`return redis.status_reply('OK') end" 1 f v 9000`
	c.send(setFirst, setFirst, setFirst)
	s.expect(s.want(200, "GET", "/v1/top?match=f", ""), "2", "locks", 0, "conflicts")
	s.refuse(400, "bad_request", "GET", "/v1/top?by=size", "")
	s.refuse(400, "bad_request", "GET", "/v1/top?cursor=YWJj", "")
}

func TestInspectionHidesOtherTenants(t *testing.T) {
	user := func(name string, prefixes ...string) access.User {
		return access.User{
			Name: name, Passwords: []string{"pw"}, Names: prefixes, Quota: access.Quota{Locks: 9},
		}
	}
	s := openNewest(t, func(config *native.Config) {
		config.Users = []access.User{
			user("ours", "a:", "shared:"), user("theirs", "b:", "shared:"), user("ourjob", "a:job:"),
			user("admin"),
		}
	})
	s.dialRedis("AUTH ourjob pw", "SET a:job:1 v")
	s.dialRedis("AUTH theirs pw", "SET b:1 v", "SET b:1 v NX", "SET b:2 v", "SET b:2 v NX", "DEL b:2",
		"HSET shared:1 f v", "SESSION.OPEN")
	ours, admin := s.as("ours", "pw"), s.as("admin", "pw")
	for _, path := range []string{
		"/v1/top", "/v1/top?contended=true", "/v1/locks/shared:1/inspect", "/v1/sessions?origins=true",
		"/v1/metrics",
	} {
		reveals := func(with []string) bool {
			body, _ := json.Marshal(s.want(200, "GET", path, "", with...).body)
			return strings.Contains(string(body), "theirs") || strings.Contains(string(body), `"b:`)
		}
		if reveals(ours) || !reveals(admin) {
			t.Errorf("%s shows the other tenant: to a tenant %t, to an admin %t",
				path, reveals(ours), reveals(admin))
		}
	}
	if got := s.topNames("by=name", ours...); got != "a:job:1 shared:1" {
		t.Errorf("a tenant lists %s", got)
	}
	s.expect(s.want(200, "GET", "/v1/locks/a:job:1/inspect", "", ours...), "ourjob", "origin", "user")
	s.refuse(403, "no_permission", "GET", "/v1/locks/b:1/inspect", "", ours...)
}
