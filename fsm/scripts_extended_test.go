package fsm

import (
	"strings"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/lua"
)

// goldenExtendedScript returns the bits of results that could differ between processors.
func goldenExtendedScript() command.Op {
	program, err := lua.Compile([]byte(`
		local all = {}
		local function add(format, ...) all[#all + 1] = struct.pack(format, ...) end
		for word in ('1.1 2.7 1e-9 10'):gmatch('%S+') do
			add('ddd', word ^ 0.3, word ^ -17, math.fmod(1e300, word))
		end
		add('fdLl', 1e39, 0 / 0, 1e30, -1e30)
		add('is', bit.tobit(2 ^ 60 + 256), select(2, pcall(error, ('a:b'):gsub(':', '%0%0'), 0)))
		return redis.sha1hex(table.concat(all))`))
	if err != nil {
		panic(err)
	}
	return command.Script{Program: program.Encode()}
}

func TestProtectedCallsCannotCatchRefusals(t *testing.T) {
	t.Parallel()
	for body, want := range map[string]string{
		"while true do end":                              "too much work",
		"while true do redis.call('get', 'first') end":   "too much work",
		"('a'):rep(40):match(('a*'):rep(40) .. 'b')":     "too much work",
		"string.rep('x', 1e9)":                           "bytes of memory",
		"local function f() return 1 + f() end f()":      "1000 nested calls",
		"('a'):rep(2000):match(('a?'):rep(2000))":        "1000 nested pattern items",
		"redis.call(('xadd'):upper(), 'stream', 'item')": "nothing of the script was done",
	} {
		// The body runs in the handler of xpcall, inside pcall, inside a callback of gsub.
		source := "redis.call('set', 'first', 1) local function body() do end; " +
			body + " end " +
			"string.gsub('a', 'a', function() pcall(xpcall, error, body) end) return 'caught'"
		l := raised(t)
		sum := l.m.state.journal.Sum()
		reply := l.do(luaScript(t, source, nil))[0]
		if !reply.IsError() || !strings.Contains(string(reply.Text), want) ||
			l.m.state.journal.Sum() != sum {
			t.Errorf("%s: %s; state changed: %v", body, shown(reply), l.m.state.journal.Sum() != sum)
		}
	}
}

func TestCaughtErrorKeepsEarlierWrites(t *testing.T) {
	l := raised(t)
	l.expect(luaScript(t, `pcall(function() redis.call('incr', 'n') error('stop') end)
		return redis.call('incr', 'n')`, nil), "2")
}

// An older member would stop at a program that it cannot decode, however the script is wrapped.
func TestExtendedScriptNeedsVersion8(t *testing.T) {
	op := luaScript(t, "return redis.call('incrby', 'n', 2 ^ 3)", nil)
	confined := command.Confined{Op: op, Names: []string{""}, AnyCommand: true}
	queued := command.Transaction{Ops: []command.Op{confined}}
	for _, wrapped := range []command.Op{op, confined, queued} {
		if since := command.SinceOf(wrapped); since != 8 {
			t.Errorf("%T needs version %d, want 8", wrapped, since)
		}
	}
	if reply := atVersion(t, 7).do(op)[0]; !strings.Contains(shown(reply), "needs machine version 8") {
		t.Errorf("at version 7: %s", shown(reply))
	}
	raised(t).expect(confined, "8")
}
