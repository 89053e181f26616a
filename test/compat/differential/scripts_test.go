package differential

import (
	_ "embed"
	"net"
	"os/exec"
	"strings"
	"testing"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/native"
	"github.com/coordd/coordd/internal/testkit/process"
	"github.com/coordd/coordd/test/compat/cluster"
	"github.com/coordd/coordd/test/compat/resp"
	respserver "github.com/coordd/coordd/transport/resp"
	"github.com/coordd/coordd/transport/transporttest"
)

// oneLineScripts must get byte-identical replies from Redis and coordd.
//
//go:embed testdata/scripts.lua
var oneLineScripts string

// Formats, lengths and numbers depend on libc and on Lua's table layout, so the expected values
// come from a real Redis.
func TestOneLineScriptsMatchRedis(t *testing.T) {
	if _, err := exec.LookPath("redis-server"); err != nil {
		t.Skip("redis-server is not installed")
	}
	group := process.NewGroup(t.TempDir())
	t.Cleanup(func() { group.Close(0) })
	redis, err := cluster.StartRedis(t.Context(), group, t.TempDir(), "redis")
	if err != nil {
		t.Fatal(err)
	}
	oracle, err := resp.Dial(t.Context(), redis.Address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = oracle.Close() })
	subject := inProcessCoordd(t)
	scripts := strings.Split(strings.TrimSpace(oneLineScripts), "\n")
	if len(scripts) < 300 {
		t.Errorf("only %d scripts, want at least 300", len(scripts))
	}
	for _, script := range scripts {
		want, got := evalRaw(t, oracle, script), evalRaw(t, subject, script)
		if got != want {
			t.Errorf("%s\n  Redis:  %q\n  coordd: %q", script, want, got)
		}
	}
}

// inProcessCoordd returns a connection to an in-process server at the newest machine version.
func inProcessCoordd(t *testing.T) *resp.Conn {
	node := transporttest.NewNode()
	raise := []command.Op{command.RaiseVersion{Version: fsm.NewestVersion}}
	if _, err := node.Execute(t.Context(), 0, raise); err != nil {
		t.Fatal(err)
	}
	service, err := native.New(native.Config{Node: node, Admin: node, Catalog: respserver.Catalog()})
	if err != nil {
		t.Fatal(err)
	}
	server, err := respserver.NewServer(respserver.Config{Native: service})
	if err != nil {
		t.Fatal(err)
	}
	conn, err := server.Dial(t.Context(), &net.TCPAddr{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return resp.NewConn(conn)
}

// evalRaw returns the raw bytes of a script's reply.
func evalRaw(t *testing.T, conn *resp.Conn, script string) string {
	if err := conn.Write(resp.Command("EVAL", script, "0")); err != nil {
		t.Fatal(err)
	}
	_, wire, err := conn.Read()
	if err != nil {
		t.Fatalf("%s: %v", script, err)
	}
	return string(wire)
}
