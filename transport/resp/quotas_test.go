package resp

import (
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/internal/access"
	"github.com/coordd/coordd/transport/resp/wire"
	"github.com/coordd/coordd/transport/transporttest"
)

// withQuota adds the user "few" with a quota, and the user "all" without one.
func withQuota(quota access.Quota) func(*setup) {
	return func(config *setup) {
		config.Users = []access.User{
			{Name: "few", Passwords: []string{"x"}, Quota: quota},
			{Name: "all", Passwords: []string{"x"}, Operator: true},
		}
	}
}

// openQuota starts a server for a synctest bubble and returns a client of each of those users.
func openQuota(t *testing.T, quota access.Quota) (d *door, few, all *guest) {
	t.Helper()
	d = openInProcess(t, transporttest.NewFrozenNode(), withQuota(quota))
	few, all = d.dial(), d.dial()
	few.want("AUTH few x", "+OK")
	all.want("AUTH all x", "+OK")
	return d, few, all
}

const (
	quotaOfLocks      = "-QUOTA the user few has 2 locks at this node, which is its quota"
	hashAcquireScript = "if redis.call('hexists',KEYS[1],'me') == 0 then " +
		"redis.call('hset',KEYS[1],'me',1) return 1 end return 0"
	hashReleaseScript = "redis.call('hdel',KEYS[1],'me') return redis.call('exists',KEYS[1])"
)

// Every way to acquire a lock counts against the quota, and every way to release one frees it.
func TestLockQuota(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, few, all := openQuota(t, access.Quota{Locks: 2})
		token := func(grant wire.Value) string {
			t.Helper()
			token, found := grant.Lookup("token")
			if !found {
				t.Fatalf("no lock: %s", show(grant))
			}
			return strconv.FormatInt(token.Integer, 10)
		}
		few.want("SET a me NX PX 60000", "+OK")
		held := token(few.do("LOCK.ACQUIRE b PX 60000"))
		for _, line := range []string{
			"SET c me NX PX 9", "LOCK.ACQUIRE c PX 60000", "HSET c f v", "MSET a 1 c 2", "SETNX c me",
		} {
			few.wantPrefix(line, quotaOfLocks)
		}
		got := show(few.doArguments("EVAL", hashAcquireScript, "1", "c"))
		if !strings.HasPrefix(got, quotaOfLocks) {
			t.Errorf("a script acquired a lock: %s", got)
		}
		few.want("MULTI", "+OK")
		few.want("SET c me NX", "+QUEUED")
		few.wantPrefix("EXEC", "-EXECABORT Transaction discarded because of: QUOTA the user few")
		all.want("SET other me NX PX 60000", "+OK")

		few.want("SET a me XX PX 70000", "+OK")
		few.want("PEXPIRE a 80000", ":1")
		few.wantPrefix("LOCK.RENEW b "+held+" PX 70000", "[")
		few.want("LOCK.RELEASE b "+held, "+OK")
		if got := show(few.doArguments("EVAL", hashAcquireScript, "1", "c")); got != ":1" {
			t.Errorf("acquire script = %s, want :1", got)
		}
		few.wantPrefix("SET d me", quotaOfLocks)
		if got := show(few.doArguments("EVAL", hashReleaseScript, "1", "c")); got != ":0" {
			t.Errorf("release script = %s, want :0", got)
		}
		few.want("SET d me PX 1000", "+OK")
		d.node.Advance(2 * time.Second) // d has expired
		few.want("SET e me", "+OK")
		few.want("DEL a e", ":2")
		few.want("SET f me", "+OK")
		all.want("DEL f", ":1")
		if got := show(few.do("ACL GETUSER few")); !strings.Contains(got, `"quotas" ["0 of 2 locks"]`) {
			t.Errorf("ACL GETUSER = %s", got)
		}
		if refused := d.server.Stats().OverQuota; refused != 8 {
			t.Errorf("got %d refusals", refused)
		}
	})
}

// Pipelined requests cannot exceed the quota together.
func TestLockQuotaInPipeline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, few, _ := openQuota(t, access.Quota{Locks: 2})
		few.want("SET a me", "+OK")
		few.send(request("SET a you NX") + request("SET b me") + request("SET c me") + request("DEL a") +
			request("LOCK.ACQUIRE d PX 60000") + request("LOCK.ACQUIRE e PX 60000"))
		for i, want := range []string{"nil", "+OK", "-QUOTA", ":1", "[", "-QUOTA"} {
			if got := show(few.next()); !strings.HasPrefix(got, want) {
				t.Errorf("reply %d is %s, want %s", i, got, want)
			}
		}
	})
}

// A waiter counts until it times out or is granted the lock.
func TestWaiterQuota(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, few, all := openQuota(t, access.Quota{Waiters: 1})
		other := d.dial()
		other.want("AUTH few x", "+OK")
		all.wantPrefix("LOCK.ACQUIRE a PX 60000", "[")
		few.send(request("LOCK.ACQUIRE a PX 60000 WAIT 10000"))
		waits := func(count int) {
			t.Helper()
			eventually(t, "the count of waiters", func() bool {
				used := d.server.native.Account("few").Usage()
				return len(used) == 1 && used[0].Have == count
			})
		}
		waits(1)
		other.wantPrefix("LOCK.ACQUIRE a PX 60000 WAIT 10000", "-QUOTA the user few has 1 waiters")
		other.wantPrefix("BLPOP list 1", "-QUOTA the user few has 1 waiters")
		other.wantPrefix("LOCK.ACQUIRE a PX 60000", "-HELD")
		d.node.Advance(20 * time.Second)
		if got := show(few.next()); !strings.HasPrefix(got, "-TIMEOUT") {
			t.Errorf("the waiter got %s", got)
		}
		waits(0)
		few.send(request("LOCK.ACQUIRE a PX 60000 WAIT 10000"))
		waits(1)
		all.wantPrefix("LOCK.FORCE a REASON test NOW", "")
		if got := show(few.next()); !strings.Contains(got, "token") {
			t.Errorf("the waiter got %s", got)
		}
		waits(0)
	})
}

func TestSessionQuota(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, few, _ := openQuota(t, access.Quota{Sessions: 1})
		opened := few.do("SESSION.OPEN PX 5000")
		id, _ := opened.Lookup("session")
		secret, _ := opened.Lookup("secret")
		few.wantPrefix("SESSION.OPEN", "-QUOTA the user few has 1 sessions")
		few.wantPrefix("SESSION.RENEW "+string(id.Text)+" "+string(secret.Text), "[")
		few.want("SESSION.CLOSE "+string(id.Text)+" "+string(secret.Text), "+OK")
		few.wantPrefix("SESSION.OPEN PX 5000", "[")
		d.node.Advance(10 * time.Second)
		few.wantPrefix("SESSION.OPEN", "[")
	})
}

// A connection beyond the quota gets an error. Closing one frees its share.
func TestConnectionQuota(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, few, all := openQuota(t, access.Quota{Connections: 2})
		second, third := d.dial(), d.dial()
		second.want("AUTH few x", "+OK")
		second.want("AUTH few x", "+OK")
		third.wantPrefix("AUTH few x", "-QUOTA the user few has 2 connections")
		third.wantClosed()
		all.want("PING", "+PONG")
		second.want("RESET", "+RESET")
		d.dial().want("AUTH few x", "+OK")
		few.conn.Close()
		synctest.Wait() // until the server has seen the close
		d.dial().want("AUTH few x", "+OK")
	})
}

// Requests beyond the rate are delayed or refused, except renewals and releases.
func TestRequestQuota(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, few, all := openQuota(t, access.Quota{Requests: 50})
		few.want("SET a me", "+OK")
		const sent = 200
		pipeline := strings.Repeat(request("GET a"), sent) + request("PEXPIRE a 60000") + request("DEL a")
		go func() { _, _ = few.conn.Write([]byte(pipeline)) }() // the pipe has no buffer
		refused := 0
		for range sent {
			if got := show(few.next()); strings.HasPrefix(got, "-QUOTA the user few may send 50 requests") {
				refused++
			} else if got != `"me"` {
				t.Fatalf("a request got the reply %s", got)
			}
		}
		if refused < sent/2 {
			t.Errorf("%d of %d requests are refused", refused, sent)
		}
		if got := show(few.next()) + show(few.next()); got != ":1:1" {
			t.Errorf("renewal and release got %s", got)
		}
		few.want("PING", "+PONG") // after a delay
		all.want("PING", "+PONG")
	})
}

// A reload applies new quotas to open connections and keeps the current usage.
func TestQuotaReload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, few, _ := openQuota(t, access.Quota{Locks: 1})
		few.want("SET a me", "+OK")
		set := func(quota access.Quota) {
			t.Helper()
			config := setup{}
			withQuota(quota)(&config)
			if err := d.server.native.SetUsers(config.Users); err != nil {
				t.Fatal(err)
			}
		}
		few.wantPrefix("SET b me", "-QUOTA")
		set(access.Quota{Locks: 2})
		few.want("SET b me", "+OK")
		few.wantPrefix("SET c me", quotaOfLocks)
		set(access.Quota{})
		few.want("SET c me", "+OK")
		wrong := access.User{Name: "few", Passwords: []string{"x"}, Quota: access.Quota{Locks: -1}}
		if err := d.server.native.SetUsers([]access.User{wrong}); err == nil {
			t.Error("a negative quota was accepted")
		}
	})
}
