package fsm

import (
	"strings"
	"testing"

	"github.com/coordd/coordd/fsm/command"
)

// restrictions are the limits under which a request may run.
var restrictions = map[rune]command.Restricted{
	'q': {}, 'r': {ReleasesOnly: true}, 'f': {Full: true}, 'o': {Full: true, Overfull: true},
}

func TestRestrictedJudgesNetEffect(t *testing.T) {
	const setup = `r('set', 'lock', 'me', 'px', 9000) r('hset', 'hash', 'me', 2) r('set', 'n', 9)
		r('zadd', 'sorted', 1, 'me') r('rpush', 'list', 'a', 'b')
		for i = 1, 40 do r('sadd', 'large', i) end`
	for _, c := range []struct{ what, source, runsUnder string }{
		{"release", "r('del', 'lock')", "qrfo"},
		{"release of a lost lock", "r('del', 'absent')", "qrfo"},
		{"release after a wake-up", "r('lpush', 's', 1) r('pexpire', 's', 9) r('del', 'lock')", "qrfo"},
		{"release with a record", "r('del', 'hash') r('set', 'unlock_latch', 1, 'px', 9)", "qrfo"},
		{"reentrant release with a record", "r('hincrby', 'hash', 'me', -1) r('set', 'l', 0)", "qrf"},
		{"release of a large set", "r('del', 'large') r('set', 'l', 0)", "qrfo"},
		{"renewal by PEXPIRE", "r('pexpire', 'hash', 9000)", "qrfo"},
		{"renewal by SET", "r('set', 'lock', 'me', 'px', 20000)", "qrfo"},
		{"renewal by ZADD", "r('zadd', 'sorted', 2, 'me')", "qrfo"},
		{"counter that gains a digit", "r('incr', 'n')", "qfo"},
		{"other value", "r('set', 'lock', 'you', 'px', 20000)", "qfo"},
		{"longer value", "r('set', 'lock', string.rep('x', 1000))", "q"},
		{"longer item", "r('lset', 'list', 0, string.rep('x', 1000))", "q"},
		{"longer field", "r('hset', 'hash', 'me', string.rep('x', 1000))", "q"},
		{"new lock", "r('set', 'new', 'me', 'px', 9000)", ""},
		{"new lock after a harmless write", "r('incr', 'n') r('set', 'new', 'me')", ""},
		{"new item with a renewal", "r('rpush', 'list', 'c') r('pexpire', 'list', 9000)", ""},
		{"new member", "r('zadd', 'sorted', 2, 'you')", ""},
		{"many additions after a release", "r('del', 'lock') r('sadd', 's', 1, 2, 3, 4, 5, 6)", ""},
		{"large addition after a release", "r('del', 'n') r('set', 's', string.rep('x', 30000))", "qr"},
	} {
		for letter, rule := range restrictions {
			l := raised(t)
			script := func(source string) command.Op {
				return luaScript(t, strings.ReplaceAll(" "+source, " r(", " redis.call("), nil)
			}
			l.must(script(strings.Join(strings.Fields(setup), " ")))
			before := l.m.state.journal.Sum()
			rule.Op = script(c.source)
			applied := l.seal(command.Command{Op: rule})
			reply := applied.Replies[0]
			switch runs := strings.ContainsRune(c.runsUnder, letter); {
			case runs && reply.IsError(), !runs && reply.Code != command.CodeOutOfMemory:
				t.Errorf("%s under %c: %s", c.what, letter, shown(reply))
			case !runs && (l.m.state.journal.Sum() != before || len(applied.Events) > 0):
				t.Errorf("%s under %c is refused, but leaves a trace", c.what, letter)
			}
			if err := checkInvariants(l.m); err != nil {
				t.Errorf("%s under %c: %v", c.what, letter, err)
			}
		}
	}
}
