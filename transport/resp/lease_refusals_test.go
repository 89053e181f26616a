package resp

import (
	"fmt"
	"log/slog"
	"maps"
	"strings"
	"testing"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/access"
	"github.com/coordd/coordd/internal/native"
	"github.com/coordd/coordd/transport/resp/wire"
)

// refusalTest is a server with the key "leased", which has a time to live, the key "plain", which
// has none, and the lock "native", which a session holds.
type refusalTest struct {
	*door
	client *guest
	log    *logBuffer
}

func newRefusalTest(t *testing.T, change func(*setup)) refusalTest {
	t.Helper()
	log := &logBuffer{}
	d := openDoor(t, func(config *setup) {
		config.Logger = slog.New(slog.NewTextHandler(log, nil))
		config.Requests = wire.RequestLimits{Arguments: 200_000, RequestBytes: 2 << 20}
		if change != nil {
			change(config)
		}
	})
	name := func(key string) command.Name { return command.Name{Key: key} }
	_, err := d.node.Execute(t.Context(), d.node.OpenLane(), []command.Op{
		command.RaiseVersion{Version: fsm.NewestVersion},
		command.Set{Name: name("plain"), Value: []byte("me")},
	})
	if err != nil {
		t.Fatal(err)
	}
	client := d.dial()
	client.do("AUTH all x") // ignored if the server has no users
	client.want("SET leased me PX 60000", "+OK")
	session := client.do("SESSION.OPEN")
	client.wantPrefix(fmt.Sprintf("LOCK.ACQUIRE native SESSION %s %s",
		textField(t, session, "session"), textField(t, session, "secret")), "[")
	return refusalTest{d, client, log}
}

// wantCounts waits for all lookups and checks the refusal count of each kind of limit.
func (r refusalTest) wantCounts(want map[string]int64) {
	r.t.Helper()
	service := r.server.native
	// Lookups run in order, so all are done once this sentinel has been counted.
	last := command.Errorf(command.CodeLimit, "last")
	service.ReportRefusal(native.Caller{Account: &native.Account{}}, "last", last,
		r.keys("leased"))
	want = maps.Clone(want)
	want["size"]++
	eventually(r.t, fmt.Sprint("refusals are counted as ", want), func() bool {
		got := service.LeaseRefusals()
		maps.DeleteFunc(got, func(_ string, count int64) bool { return count == 0 })
		return maps.Equal(got, want)
	})
	service.Stop()
	service.Wait()
	if got := service.LeaseRefusals()["size"]; got != want["size"] {
		r.t.Errorf("got %d refusals by size in the end, want %d", got, want["size"])
	}
}

func (refusalTest) keys(key string) func(func(command.Name) bool) {
	return func(yield func(command.Name) bool) { yield(command.Name{Key: key}) }
}

var tooLongValue = strings.Repeat("x", command.MaxValueBytes+1)

func TestRefusalsAreCountedOnlyForLeasedKeys(t *testing.T) {
	t.Parallel()
	r := newRefusalTest(t, nil)
	for _, key := range []string{"leased", "native", "plain", "absent"} {
		r.client.wantPrefix("SET "+key+" "+tooLongValue, "-LIMIT")
	}
	r.client.wantPrefix("HSET leased field 1", "-WRONGTYPE")
	r.client.want("SELECT 1", "+OK")
	r.client.wantPrefix("SET leased "+tooLongValue, "-LIMIT")
	r.wantCounts(map[string]int64{"size": 2})
	lines := r.log.linesWith("a limit refused")
	if len(lines) != 1 || !strings.Contains(lines[0], `limit=size refusal="LIMIT a value of`) ||
		!strings.Contains(lines[0], "command=set key=leased") {
		t.Errorf("got the log lines %q, want one with the limit and the key", lines)
	}
}

func TestRefusedScriptsAreCounted(t *testing.T) {
	r := newRefusalTest(t, nil)
	r.client.doArguments("EVAL", "redis.call('pexpire', KEYS[2], 9000) while true do end",
		"2", "plain", "leased")
	r.client.wantPrefix("EVAL return(1) 1 leased"+strings.Repeat(" a", 150_000), "-LIMIT")
	r.wantCounts(map[string]int64{"work": 1, "size": 1})
}

func TestRefusedTransactionsAreCounted(t *testing.T) {
	r := newRefusalTest(t, nil)
	r.client.want("SELECT 1", "+OK")
	r.client.want("MULTI", "+OK")
	r.client.want("SELECT 0", "+QUEUED")
	r.client.want("PEXPIRE leased 9000", "+QUEUED")
	r.client.doArguments("EVAL", "redis.call('set', 'k', 1) while true do end", "0")
	r.client.do("EXEC")

	// A command that overflows the transaction also aborts the renewal.
	r.client.want("SELECT 0", "+OK")
	r.client.want("MULTI", "+OK")
	r.client.want("PEXPIRE leased 9000", "+QUEUED")
	for reply := "+QUEUED"; reply == "+QUEUED"; {
		reply = show(r.client.do("SET absent " + tooLongValue[1:]))
	}
	r.client.wantPrefix("EXEC", "-EXECABORT")
	r.wantCounts(map[string]int64{"work": 1, "size": 1})
}

func TestOversizedRequestsAreCounted(t *testing.T) {
	t.Parallel()
	r := newRefusalTest(t, nil)
	for _, raw := range []string{
		"*3\r\n$3\r\nSET\r\n$6\r\nleased\r\n$9000000\r\n",
		"*900000\r\n$4\r\nEVAL\r\n$1\r\n1\r\n$3\r\n200\r\n$6\r\nleased\r\n$5\r\npl",
		"*3\r\n$3\r\nSET\r\n$5\r\nplain\r\n$9000000\r\n",
		"*3\r\n$3\r\nSET\r\n$6\r\nleased\r\n$malformed\r\n",
		"*900000\r\n$13\r\nLOCK.MACQUIRE\r\n",
		"*900000\r\n",
	} {
		client := r.dial()
		client.send(raw)
		if got := show(client.next()); !strings.Contains(got, "Protocol error") {
			t.Errorf("%q got the reply %s", raw, got)
		}
	}
	r.wantCounts(map[string]int64{"size": 2})
}

func TestRefusalsAtAFullStateAreCounted(t *testing.T) {
	t.Parallel()
	r := newRefusalTest(t, func(config *setup) { config.MaxStateBytes = 20_000 })
	r.client.doArguments("SET", "filler", strings.Repeat("x", 19_900))
	r.client.wantPrefix("MSET leased me new 1", "-OOM")
	r.client.want("MULTI", "+OK")
	r.client.do("PEXPIRE leased 9000")
	r.client.do("SET new 1")
	r.client.wantPrefix("EXEC", "-EXECABORT")
	// The HTTP port calls the service directly.
	who := native.Caller{Account: r.server.native.Anonymous(), Address: r.client.conn.LocalAddr()}
	argv := [][]byte{[]byte("LOCK.ACQUIRE"), []byte("native"), []byte("PX"), []byte("9000")}
	if got := r.server.native.Do(t.Context(), who, argv); got.Code != command.CodeOutOfMemory {
		t.Errorf("got %s, want OOM", got.Text)
	}
	r.wantCounts(map[string]int64{"memory": 3})
}

func TestRefusalsAtAQuotaAreCounted(t *testing.T) {
	t.Parallel()
	r := newRefusalTest(t, withQuota(access.Quota{Locks: 1}))
	few := r.dial()
	few.want("AUTH few x", "+OK")
	few.want("SET own me PX 60000", "+OK")
	few.wantPrefix("MSET own me new 1", "-QUOTA")
	few.wantPrefix("SET new 1", "-QUOTA")
	r.wantCounts(map[string]int64{"quota": 1})
}
