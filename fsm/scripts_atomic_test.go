package fsm

import (
	"fmt"
	"strings"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/lua"
)

// luaScript compiles a script as the Redis server does.
func luaScript(t testing.TB, source string, keys []string, arguments ...string) command.Script {
	t.Helper()
	program, err := lua.Compile([]byte(source))
	if err != nil {
		t.Fatal(err)
	}
	op := command.Script{Program: program.Encode()}
	for _, key := range keys {
		op.Keys = append(op.Keys, []byte(key))
	}
	for _, argument := range arguments {
		op.Arguments = append(op.Arguments, []byte(argument))
	}
	return op
}

// An error that is specific to coordd undoes the whole script. An error that Redis also raises
// keeps the earlier writes, as in Redis.
func TestOnlyRedisErrorsKeepPartialWrites(t *testing.T) {
	const adds = "redis.call('incrby', KEYS[1], 1); "
	for what, c := range map[string]struct {
		source   string
		argument string
		left     int64 // the key's final value; 0 if it must not exist
	}{
		"a command that coordd lacks": {adds + "return redis.call(ARGV[1], 'c', 'x')", "XADD", 0},
		"too many steps":              {adds + "while true do end", "", 0},
		"too many calls":              {adds + "for i=1,5000 do redis.call('get', KEYS[1]) end", "", 0},
		"too many keys": {
			adds + "for i=1,2000 do redis.pcall('scan', '0', 'match', 'x', 'count', '1000') end", "", 0,
		},
		"long texts as numbers": {
			adds + "for i=1,9000 do local y = ARGV[1] + 0 end", strings.Repeat("1", 60_000), 0,
		},
		"a table that is rearranged for ever": {adds + "local t={[0.5]=1} for i=1,4096 do t[i]=i end " +
			"for i=1,1000 do t[1.5]=1 t[1.5]=nil t[2.5]=1 t[2.5]=nil end", "", 0},
		"a command that fails":        {adds + "return redis.call('incrby', KEYS[1], 'x')", "", 1},
		"a command that is forbidden": {adds + "return redis.call(ARGV[1], 'x')", "SUBSCRIBE", 1},
		"an error of the script":      {adds + "return {} + 1", "", 1},
		"an error that is caught":     {adds + "redis.pcall(ARGV[1], 'c', 'x'); return 1", "XADD", 1},
	} {
		t.Run(what, func(t *testing.T) {
			l := atVersion(t, 7) // TestRunawayScriptLeavesNoTrace has the later budget
			script := luaScript(t, c.source, []string{"k"}, c.argument)
			set := func(key string) command.Op { return command.Set{Name: name(key), Value: []byte("v")} }
			for i := range 100 {
				l.must(set(fmt.Sprint("beside", i))) // for the scans
			}
			replies := l.do(command.Transaction{Ops: []command.Op{set("before"), script, set("after")}})
			value := command.Nil()
			if c.left > 0 {
				value = command.Bulk(fmt.Append(nil, c.left))
			}
			if got := l.m.readOne(command.Get{Name: name("k")}); shown(got) != shown(value) {
				t.Errorf("%s leaves %s: %.200s", c.source, shown(got), shown(replies[0]))
			}
			if c.left == 0 && !strings.Contains(shown(replies[0]), "nothing of") &&
				!strings.Contains(shown(replies[0]), "may look at") {
				t.Errorf("the error does not say what was done: %.300s", shown(replies[0]))
			}
			if what == "too many keys" && !strings.Contains(shown(replies[0]), "may look at") {
				t.Errorf("another limit came first: %.300s", shown(replies[0]))
			}
			for _, key := range []string{"before", "after"} {
				if got := l.m.readOne(command.Get{Name: name(key)}); shown(got) != shown(text("v")) {
					t.Errorf("the neighbour %s is %s", key, shown(got))
				}
			}
			if err := checkInvariants(l.m); err != nil {
				t.Error(err)
			}
		})
	}
}

// Entries of the first version keep their meaning.
func TestVersion1KeepsPartialWrites(t *testing.T) {
	l := newTestLog(t)
	l.do(
		luaScript(
			t,
			"redis.call('incr', KEYS[1]); return redis.call(ARGV[1], 'c', 'x')",
			[]string{"k"},
			"publish",
		),
	)
	if got := l.m.readOne(command.Get{Name: name("k")}); shown(got) != shown(text("1")) {
		t.Errorf("the key is %s", shown(got))
	}
}

func TestScriptLocks1000Names(t *testing.T) {
	l := raised(t)
	var names []string
	for i := range 1000 {
		names = append(names, fmt.Sprint("name", i))
	}
	take := luaScript(t, `
		for i = 1, #KEYS do
			if redis.call('exists', KEYS[i]) == 1 then return 0 end
		end
		for i = 1, #KEYS do redis.call('set', KEYS[i], ARGV[1], 'PX', ARGV[2]) end
		return 1`, names, "me", "30000")
	for _, want := range []int64{1, 0} {
		if got := l.do(take)[0]; got.Integer != want || got.IsError() {
			t.Fatalf("%s, want %d", shown(got), want)
		}
	}
}

// Scripts in old logs keep their results. test/compat/differential compares the new results with
// Redis.
func TestScriptResultsMatchRedisFromVersion2(t *testing.T) {
	inBothVersions(t, func(t *testing.T, l *testLog, corrected bool) {
		for source, want := range map[string][2]string{
			"return string.format('%.2s|%05s', 'aé', 'b')": {`"aé|0000b"`, `"a\xc3|    b"`},
			"local t={} t[1]=1 t[2]=2 t[4]=4 return #t":    {"2", "4"},
			"return tostring(tonumber('-ff', 16))":         {`"nil"`, `"1.844674407371e+19"`},
			"local t={1,2,3} t[5]=5 t[4]=4 return #t":      {"5", "5"},
		} {
			expected := want[0]
			if corrected {
				expected = want[1]
			}
			if got := shown(l.do(luaScript(t, source, nil))[0]); got != expected {
				t.Errorf("%s: %s instead of %s", source, got, expected)
			}
		}
	})
}
