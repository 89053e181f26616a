package resp

import (
	"slices"
	"strings"
	"testing"

	"github.com/coordd/coordd/internal/access"
	"github.com/coordd/coordd/internal/native"
)

func withReader(config *setup) {
	config.Users = []access.User{
		{Name: "metrics", Passwords: []string{"m"}, Reader: true},
		{Name: "app", Passwords: []string{"a"}},
	}
}

func TestReaderCannotWrite(t *testing.T) {
	t.Parallel()
	d := openDoor(t, withReader)
	app, reader := d.dial(), d.dial()
	app.want("AUTH app a", "+OK")
	app.want("SET order:1 me NX PX 60000", "+OK")
	reader.want("AUTH metrics m", "+OK")
	reader.want("GET order:1", `"me"`)
	reader.want("EXISTS order:1", ":1")
	reader.wantPrefix("LOCK.INFO order:1", "")
	reader.wantPrefix("INFO server", `"`)
	for _, line := range []string{
		"SET order:2 me NX PX 1000", "DEL order:1", "PEXPIRE order:1 1", "PUBLISH news x",
		"EVAL return(1) 0", "EVALSHA 0123456789012345678901234567890123456789 0", "BLPOP list 1",
		"LOCK.ACQUIRE order:2", "SEMAPHORE.ACQUIRE s 2", "SESSION.OPEN", "POOL.CREATE p",
		"ELECTION.CAMPAIGN e VALUE v",
	} {
		reader.wantPrefix(line, "-NOPERM this user has no permissions")
	}
	reader.want("MULTI", "+OK")
	reader.wantPrefix("SET order:2 me", "-NOPERM")
	reader.wantPrefix("EXEC", "-EXECABORT")
	reader.want("GET order:1", `"me"`)
}

// The permissions of readers agree with the readonly flag of COMMAND.
func TestReaderMayRunReadOnlyCommands(t *testing.T) {
	for _, r := range allRows {
		reads := slices.Contains(strings.Fields(r.flags), "readonly")
		native := native.Known(strings.ToUpper(r.name))
		if reads && r.changes || native && !reads && !r.changes && !strings.HasPrefix(r.name, "coordd.") {
			t.Errorf("%s has flags %q, but refused to readers = %t", r.fullName(), r.flags, r.changes)
		}
	}
}
