//go:build integration

package move

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/coordd/coordd/internal/testkit/localcluster"
)

func TestMovedLocksSurviveSilentRedis(t *testing.T) {
	f := newMove(t)
	f.switchTo("take")
	c := f.client()
	c.expect("HELLO 3", "[server redis…", "SET lock:a me", "OK", "SET cache:a 1", "OK")
	if err := f.redis.Process.Suspend(); err != nil {
		t.Fatal(err)
	}
	c.expect("GET cache:a", "-ERR coordd proxy lost…", "PEXPIRE lock:a 600000", "1",
		"WATCH lock:a", "OK", "MULTI", "OK", "GET lock:a", "QUEUED", "EXEC", "[me]",
		"GET cache:a", "-LOADING…")
	waiter := f.client()
	waiter.expect("SUBSCRIBE lock:c", "[subscribe lock:c 1]")
	c.do("PUBLISH lock:c free")
	waiter.receives("[message lock:c free]")
	if err := f.redis.Process.Resume(); err != nil {
		t.Fatal(err)
	}
	eventually(t, "=1", func() string { return "=" + c.do("GET cache:a") })
	eventually(t, "resp=3", func() string { return c.do("CLIENT INFO") })
}

func TestStoppingProxyServesWhileNotReady(t *testing.T) {
	f := newMove(t, "--shutdown-delay", "1h")
	go f.proxy.Process.Stop(time.Hour)
	eventually(t, "503", func() string { return f.get("/readyz") })
	f.client().expect("SET lock:a me", "OK", "SET cache:a 1", "OK")
}

func TestProxyFollowsRotatedPasswords(t *testing.T) {
	f := newFixture(t, localcluster.Plan{}, "--user", "proxy", "on", ">first-secret", "~*", "+@all")
	f.requireUsers("user proxy:first-secret\n")
	f.run("create", "--redis", f.redis.URL(), "--prefix", "lock:")
	file := filepath.Join(t.TempDir(), "password")
	writeFile(t, file, "first-secret\n")
	f.startProxy("--redis-user", "proxy", "--redis-password-file", file, "--user", "proxy",
		"--password-file", file, "--coordd-user", "proxy", "--coordd-password-file", file,
		"--permit-ttl", "5s")

	const rotate = "ACL SETUSER proxy resetpass >second-secret"
	dial(t, f.cluster.Nodes[0].RedisAddr).expect("AUTH ops ops-password", "OK", rotate, "OK")
	direct(t, f.redis.Address, rotate)
	direct(t, f.redis.Address, "CLIENT KILL USER proxy")
	eventually(t, "WRONGPASS", func() string { return f.proxy.Process.LogTail(20) })
	eventually(t, "200 OK", func() string { return f.get("/readyz") })
	writeFile(t, file, "second-secret\n")
	eventually(t, "user=proxy", func() string { return direct(t, f.redis.Address, "CLIENT LIST") })
	f.awaitStatus("all run on coordd")
	f.switchTo("take")
	f.client().expect("SET lock:a me", "OK")
}
