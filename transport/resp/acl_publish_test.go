package resp

import (
	"strings"
	"testing"

	"github.com/coordd/coordd/internal/access"
)

// Direct commands are judged as in Redis 7. Scripts and transactions may also publish wherever
// release 50b6563 let them.
func TestWriteAllowsPublishOnlyInScriptsAndTransactions(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		rules          string
		direct, nested bool
	}{
		{"-@all +@read +@write", false, true},
		{"+@all -@pubsub +@write", false, true},
		{"+@all -@write", true, true},
		{"-@all +@pubsub", true, true},
		{"-@all +@read", false, false},
		{"-@all +@write -@pubsub", false, false},
		{"-@all +@write -publish -spublish", false, false},
		{"-@all +@write -@write", false, false},
	} {
		rules := strings.Fields(c.rules + " +@scripting +@transaction")
		d := openDoor(t, func(config *setup) {
			config.Users = []access.User{{Name: "u", Passwords: []string{"x"}, Commands: rules}}
		})
		client := d.dial()
		client.want("AUTH u x", "+OK")
		check := func(line string, allowed bool) {
			t.Helper()
			if got := show(client.do(line)); strings.HasPrefix(got, "-NOPERM") == allowed {
				t.Errorf("%s: %s returned %s", c.rules, line, got)
			}
		}
		for _, name := range []string{"publish", "spublish"} {
			check(name+" channel text", c.direct)
			check("EVAL return(redis.call('"+name+"','channel','text')) 0", c.nested)
			client.want("MULTI", "+OK")
			check(name+" channel text", c.nested)
			if c.nested {
				client.want("EXEC", "[:0]")
			} else {
				client.wantPrefix("EXEC", "-EXECABORT")
			}
		}
		stored := catalog.Allowed(rules)
		direct, nested := stored.Has("publish"), stored.HasNested("publish")
		if direct != c.direct || nested != c.nested {
			t.Errorf("%s in the log: direct is %v, and nested is %v", c.rules, direct, nested)
		}
	}
}
