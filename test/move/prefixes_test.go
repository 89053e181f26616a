//go:build integration

package move

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
)

func TestPrefixesAreAddedUnderRunningProxies(t *testing.T) {
	f := newMove(t)
	second := *f
	second.Name = "jobs"
	second.fails(1, "coordd move add", "create", "--redis", f.redis.URL(), "--prefix", "cron:")
	f.switchTo("take")
	c, subscriber, worker := f.client(), f.client(), f.client()
	c.expect("SET lock:a me", "OK", "SET cron:a me PX 600000", "OK", "MSET cart:1 x crate y", "OK")
	subscriber.expect("SUBSCRIBE cron:done", "[subscribe cron:done 1]")
	worker.send("BLPOP jobs 0")

	f.run("add", "--prefix", "cron:", "--prefix", "cart:")
	f.run("remove", "--prefix", "cart:")
	f.fails(1, "since the last take", "remove", "--prefix", "lock:")
	unchanged := func() {
		t.Helper()
		c.expect("GET lock:a", "me", "SET cron:a you NX", "nil", "GET cart:1", "x", "GET crate", "y")
		c.do("PUBLISH cron:done 1")
		subscriber.receives("[message cron:done 1]")
	}
	unchanged()
	f.switchTo("take")
	unchanged()
	dial(t, f.cluster.Nodes[0].RedisAddr).expect("MGET lock:a cron:a cart:1", "[me me nil]")

	f.run("add", "--prefix", "cr") // it widens cron:, and back must leave its other keys in Redis
	status := must(exec.Command(*binary, "status", "--endpoints", f.Endpoints).Output())(t)
	if !bytes.Contains(status, []byte("move shop: served by coordd, its added prefixes by Redis")) {
		t.Errorf("coordd status does not show the move:\n%s", status)
	}
	f.switchTo("back")
	unchanged()
	f.switchTo("take")
	unchanged()
	c.expect("RPUSH jobs 1", "1")
	worker.receives("[jobs 1]")
}

func TestOutdatedProxyCannotGrantAddedNames(t *testing.T) {
	f := newMove(t, "--permit-ttl", "5s")
	f.switchTo("take")
	record := filepath.Join(t.TempDir(), "record")
	writeFile(t, record, f.run("status", "--json"))
	if err := os.Mkdir(record+".new", 0o700); err != nil { // even root cannot replace the record
		t.Fatal(err)
	}
	silent := f.proxy.Process
	f.startProxy()
	if err := silent.Suspend(); err != nil {
		t.Fatal(err)
	}
	f.run("add", "--prefix", "cron:")
	f.awaitStatus("1 proxy")
	f.fails(75, "has not confirmed the added prefixes", "take", "--locked-out")
	silent.Kill()
	f.awaitStatus("--allow proxy=")
	f.switchTo("take", "--allow", regexp.MustCompile(`proxy=\S+`).FindString(f.run("status")))

	f.startProxy("--record-file", record, "--permit-wait", "100ms")
	f.proxy.Process.Kill()
	err := errors.Join(f.cluster.Nodes[0].Process.Suspend(), f.proxy.Start(t.Context()))
	if err != nil {
		t.Fatal(err)
	}
	f.client().expect("SET cron:a you NX", "-LOADING…", "SET cache:a 1", "OK")
	emergency := must(f.StartProxy(t.Context(), "emergency", "--record-file", record, "--redis-only"))
	dial(t, emergency(t).Address).expect("SET lock:a you NX", "OK", "GET cache:a", "1")
}

func writeFile(t *testing.T, path, content string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}
