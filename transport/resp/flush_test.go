package resp

import (
	"fmt"
	"testing"

	"github.com/coordd/coordd/internal/access"
)

func TestFlushDeletesKeysButNotNativeLocks(t *testing.T) {
	t.Parallel()
	g := openDoor(t, func(c *setup) { c.AllowFlush = true }).dial()
	keys := []string{"MSET"}
	for i := range maxBatchOps + 10 {
		keys = append(keys, fmt.Sprint("key", i), "v")
	}
	g.doArguments(keys...)
	before := g.do("FENCE key0").Integer
	g.do("LOCK.ACQUIRE native PX 9000")
	g.want("SELECT 3", "+OK")
	g.want("SET other v", "+OK")
	g.want("SELECT 0", "+OK")
	g.want("FLUSHDB NOW", "-ERR syntax error")
	g.want("FLUSHDB ASYNC", "+OK")
	g.want("KEYS *", `["native"]`)
	g.want("SET key0 v", "+OK")
	if after := g.do("FENCE key0").Integer; after <= before {
		t.Errorf("the token fell from %d to %d", before, after)
	}
	g.want("SELECT 3", "+OK")
	g.want("EXISTS other", ":1")
	g.want("FLUSHALL", "+OK")
	g.want("EXISTS other", ":0")
}

func TestFlushIsForOperators(t *testing.T) {
	t.Parallel()
	g := openDoor(t, func(c *setup) {
		c.AllowFlush, c.Users = true, []access.User{{Name: "app", Passwords: []string{"secret"}}}
	}).dial()
	g.want("AUTH app secret", "+OK")
	g.want("SET job me", "+OK")
	g.wantPrefix("FLUSHALL", "-NOPERM")
	g.want("EXISTS job", ":1")
}
