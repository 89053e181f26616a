package routing

import (
	"bytes"
	"strings"
	"testing"
)

func TestRequestsThatCoorddCannotParse(t *testing.T) {
	const notAsked, invalid = "not asked", "invalid"
	for _, test := range []struct{ line, keys, want string }{
		{"SET cache:a v IFEXISTS lock:a", "cache:a lock:a", "unsupported even with cache:"},
		{"SET cache:a lock:a NEWOPTION", "cache:a", "other"},
		{"SET cache:a v NEWOPTION", notAsked, "other"},
		{"SET cache:a lock:a PX 5", notAsked, "other"},
		{"SET lock:a v IFEXISTS lock:b", notAsked, "coordd"},
		{"BLMOVE a b LEFT LEFT 0 IFEXISTS lock:a", "a b lock:a", "unsupported even with a b"},
		{"PUBLISH news lock:a", notAsked, "other"},
		{"PUBLISH news v IFEXISTS lock:a", "", "unsupported"},
		{"EXEC IFEQ owner lock:a", "owner", "other"},
		{"EXEC NEWCONDITION lock:a", "", "unsupported"},
		{"MODULE.LOCK lock:a me", "", "unsupported"},
		{"MODULE.LOCK lock:a me", invalid, "other"},
		{"MODULE.LOCK cache:a me", notAsked, "other"},
		{"SORT ids BY lock:*->f", "ids", "unsupported even with ids"},
		{"SORT_RO ids GET # get lock:*", "ids", "unsupported even with ids"},
		{"ECHO lock:a", notAsked, "other"},
		{"AUTH lock:secret", notAsked, "other"},
		{"SUBSCRIBE lock:a", notAsked, "other"},
		{"SCAN 0 MATCH lock:* NEWOPTION", notAsked, "other"},
	} {
		r := Request{Argv: bytes.Fields([]byte(test.line)), Invalid: test.keys == invalid}
		if asked := shop.NeedsKeys(r); asked != (test.keys != notAsked) {
			t.Errorf("%s: NeedsKeys is %t", test.line, asked)
		} else if asked && !r.Invalid {
			r.Keys = bytes.Fields([]byte(test.keys))
		}
		if got := outcome(r, test.line, ""); got != test.want {
			t.Errorf("%s with the keys %q: got %s, want %s", test.line, test.keys, got, test.want)
		}
	}
}

// Redis names no key for these commands, and allows longer messages than coordd.
func TestLongMessageOnOtherChannelIsNoName(t *testing.T) {
	for _, name := range []string{"PUBLISH", "SPUBLISH"} {
		for _, size := range []int{1 << 10, 1 << 20} {
			line := name + " news lock:" + strings.Repeat("a", size)
			asked := shop.NeedsKeys(Request{Argv: bytes.Fields([]byte(line))})
			if got := outcome(Request{}, line, ""); got != "other" || asked {
				t.Errorf("%s of %d bytes: got %s, and NeedsKeys is %t", name, size, got, asked)
			}
		}
	}
}

func TestRequestsFromAnotherDatabase(t *testing.T) {
	const selects = "redis.call('SELECT', ARGV[1]) redis.call('set', KEYS[1], 1)"
	for _, test := range []struct{ line, source, want string }{
		{"MOVE lock:a 0 REPLACE", "", "unsupported"},
		{"MOVE lock:a 2", "", "other"},
		{"COPY lock:a lock:a REPLACE db 0", "", "unsupported"},
		{"COPY lock:a lock:a DB 2", "", "other"},
		{"COPY lock:a lock:a", "", "other"},
		{"EVAL x 1 lock:a 0", selects, "unsupported"},
		{"EVAL x 1 lock:a 2", selects, "other"},
		{"EVAL x 1 cache:a 0", selects, "other"},
		{"EVAL x 1 lock:a", "redis.call('select', #ARGV) redis.call('del', KEYS[1])", "unsupported"},
	} {
		r := Request{OtherDatabase: true, Keys: [][]byte{[]byte("lock:a")}}
		if got := outcome(r, test.line, test.source); !strings.HasPrefix(got, test.want) {
			t.Errorf("%s %s: got %s, want %s", test.line, test.source, got, test.want)
		}
	}
}
