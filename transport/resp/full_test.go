package resp

import (
	"strconv"
	"strings"
	"testing"
)

const oom = "-OOM command not allowed when used memory > 'maxmemory'."

// In a full state, locks can be released, renewed and deleted, but not acquired by any command.
func TestFullStateOnlyShrinks(t *testing.T) {
	t.Parallel()
	d := openDoor(t, func(config *setup) { config.MaxStateBytes = 20_000 })
	client := d.dial()
	client.want("SET held me PX 60000", "+OK")
	client.want("SET other me PX 60000", "+OK")
	grant := client.do("LOCK.ACQUIRE native PX 60000")
	token, _ := grant.Lookup("token")
	client.want("MULTI", "+OK")
	client.want("INCR n", "+QUEUED")
	filler := d.dial()
	filler.want("SET filler "+strings.Repeat("x", 20_000), "+OK")

	client.want("EXEC", "-EXECABORT Transaction discarded because of: "+oom[1:])
	take := "if redis.call('set',KEYS[1],ARGV[1],'NX','PX',ARGV[2]) then " +
		"return redis.status_reply('OK') end"
	got := show(client.doArguments("EVAL", take, "1", "free", "me", "60000"))
	if !strings.HasPrefix(got, oom) {
		t.Errorf("a script acquired a lock: %s", got)
	}
	for line, want := range map[string]string{
		"SET free me NX PX 9": oom, "HSET h f v": oom, "LOCK.ACQUIRE free PX 900": oom,
		"SESSION.OPEN": oom, "POOL.CREATE p": oom, "GET held": `"me"`, "PEXPIRE held 70000": ":1",
		"CONFIG GET maxmemory": `["maxmemory" "20000"]`,
	} {
		client.want(line, want)
	}
	release := "if redis.call('get',KEYS[1]) == ARGV[1] then return redis.call('del',KEYS[1]) " +
		"else return 0 end"
	if got := show(client.doArguments("EVAL", release, "1", "held", "me")); got != ":1" {
		t.Errorf("release script = %s, want :1", got)
	}
	client.wantPrefix("LOCK.RENEW native "+strconv.FormatInt(token.Integer, 10)+" PX 70000", "[")
	client.want("LOCK.RELEASE native "+strconv.FormatInt(token.Integer, 10), "+OK")
	client.want("DEL other", ":1")
	client.want("SET free me NX PX 9", oom) // the state is still above its limit
	client.want("DEL filler", ":1")
	client.want("SET free me NX PX 9", "+OK")
	if stats := d.server.Stats(); stats.RefusedFull < 6 {
		t.Errorf("got %d refusals", stats.RefusedFull)
	}
}
