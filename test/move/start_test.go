//go:build integration

package move

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/coordd/coordd/internal/testkit/localcluster"
)

const getCopy = "GET coordd-move:shop:record"

// proxyFails runs a proxy that must exit with a code and print a text.
func (f *fixture) proxyFails(code int, text string, flags ...string) {
	f.t.Helper()
	ctx, cancel := context.WithTimeout(f.t.Context(), timeout)
	defer cancel()
	command := exec.CommandContext(ctx, *binary, slices.Concat(
		[]string{"proxy", f.Name, "--endpoints", f.Endpoints, "--listen", "127.0.0.1:0"}, flags)...)
	command.Env = append(os.Environ(), f.Env...)
	output, err := command.CombinedOutput()
	if command.ProcessState.ExitCode() != code || !strings.Contains(string(output), text) {
		f.t.Fatalf("%v: %v\n%s\nwant exit code %d and %q", flags, err, output, code, text)
	}
}

func TestProxyBeyondLoopbackAcceptsMonitoringWithoutPassword(t *testing.T) {
	f := newFixture(t, localcluster.Plan{})
	f.run("create", "--redis", f.redis.URL(), "--prefix", "lock:")
	dir := t.TempDir()
	must(exec.Command(*binary, "cert", "--dir", dir, "127.0.0.1").Output())(t)
	flags := []string{
		"--listen=192.0.2.1:6379", // no interface has it, so the proxy exits after its checks
		"--listen-tls-cert=" + filepath.Join(dir, "127.0.0.1/server.pem"),
		"--listen-tls-key=" + filepath.Join(dir, "127.0.0.1/server.key"),
	}
	const refused = "would admit every client"
	f.Env = append(f.Env, "COORDD_REDIS_USER=app", "COORDD_REDIS_PASSWORD=secret")
	admin := dial(t, f.redis.Address)
	admin.expect("ACL SETUSER app on >secret ~* &* +@all", "OK", "AUTH app secret", "OK",
		"ACL SETUSER default resetkeys", "OK")
	f.proxyFails(78, refused, flags...)
	admin.expect("ACL SETUSER default -@all +ping +info +hello +auth", "OK")
	f.proxyFails(73, "--listen: listen tcp", flags...)
	f.proxyFails(78, refused, append(flags, "--ignore-redis-acl")...)
	admin.expect("ACL SETUSER app -acl", "OK")
	f.proxyFails(78, refused, flags...)
}

func TestProxyKeepsRecordInRedisUntilTheMoveIsFinished(t *testing.T) {
	f := newMove(t)
	stored := func() string { return direct(t, f.redis.Address, getCopy) }
	eventually(t, `"lock:"`, stored)
	for _, damage := range []string{
		"FLUSHALL", "SET coordd-move:shop:record text",
		`SET coordd-move:shop:record '{"move":"shop","prefixes":["earlier:"],"created":"999999"}'`,
	} {
		dial(t, f.redis.Address).expect(damage, "OK")
		eventually(t, `"lock:"`, stored)
	}
	f.proxy.Process.Stop(timeout)
	f.run("finish")
	if got := stored(); got != "nil" {
		t.Errorf("Redis still has %s", got)
	}
}

func TestProxyDoesNotStartFromItsFileAlone(t *testing.T) {
	f := newMove(t)
	file := filepath.Join(t.TempDir(), "record")
	writeFile(t, file, f.run("status", "--json"))
	f.run("add", "--prefix", "cron:")
	f.switchTo("take")
	f.client().expect("SET cron:a me NX", "OK")
	f.proxy.Process.Kill()
	f.cluster.Nodes[0].Kill()
	for _, damage := range []string{
		`SET coordd-move:shop:record '{"move":"shop","prefixes":["later:"],"created":"999999"}'`,
		"FLUSHALL",
	} {
		dial(t, f.redis.Address).expect(damage, "OK")
		f.proxyFails(69, "--record-file may be outdated", "--record-file", file)
	}
	emergency := must(f.StartProxy(t.Context(), "emergency", "--record-file", file, "--redis-only"))(t)
	dial(t, emergency.Address).expect("SET cache:a 1", "OK", getCopy, "nil")
	emergency.Process.Kill()

	if err := f.cluster.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	f.startProxy("--record-file", file)
	f.client().expect("SET cron:a you NX", "nil")
	eventually(t, `"cron:"`, func() string { return direct(t, f.redis.Address, getCopy) })
}

// No interface has the address, so a proxy that passes its checks fails to listen.
func TestProxyBeyondLoopbackNeedsTLSAndAuthentication(t *testing.T) {
	f := newFixture(t, localcluster.Plan{})
	f.run("create", "--redis", f.redis.URL(), "--prefix", "lock:")
	dir := t.TempDir()
	must(exec.Command(*binary, "cert", "--dir", dir, "127.0.0.1").Output())(t)
	const listen, passed = "--listen=192.0.2.1:6379", "--listen: listen tcp"
	cert := "--listen-tls-cert=" + filepath.Join(dir, "127.0.0.1/server.pem")
	key := "--listen-tls-key=" + filepath.Join(dir, "127.0.0.1/server.key")
	f.proxyFails(78, "unencrypted", listen)
	f.proxyFails(73, passed, listen, "--insecure")
	f.proxyFails(78, "would admit every client", listen, cert, key)
	f.proxyFails(73, passed, listen, cert, key, "--listen-tls-client-ca", filepath.Join(dir, "ca.pem"))
	dial(t, f.redis.Address).expect("ACL SETUSER default >secret", "OK")
	f.Env = append(f.Env, "COORDD_REDIS_PASSWORD=secret")
	f.proxyFails(73, passed, listen, cert, key)
	f.proxyFails(78, "unencrypted", listen)
	f.Env = append(f.Env, "COORDD_INSECURE=true")
	f.proxyFails(73, passed, listen)
}
