package lua_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/coordd/coordd/fsm/script"
	"github.com/coordd/coordd/internal/lua"
)

// Each recorded script that older versions refuse either runs as in Redis or is still refused.
func TestExtendedLanguage(t *testing.T) {
	budget := script.Budget{
		Steps: 1e6, Calls: 1000, Bytes: 1 << 20, Depth: 1000,
		Whole: true, Weighted: true, Extended: true,
	}
	ran := 0
	for _, c := range languageCases(t) {
		program, err := lua.Compile([]byte(c.Script))
		if basic, _, basicErr := lua.CompileBasic([]byte(c.Script)); basicErr == nil {
			if err != nil || !bytes.Equal(program.Encode(), basic.Encode()) {
				t.Errorf("%s does not keep its older encoding (%v)", c.Script, err)
			}
		} else if err == nil {
			ran++
			m := newMemory()
			m.entries["h"] = entry{value: "v"}
			keys, arguments := toBytes([]string{"key1"}), toBytes([]string{"arg1"})
			if got := printed(script.Run(program, keys, arguments, m, budget)); got != c.Redis {
				t.Errorf("%s\n got %s\nwant %s", c.Script, got, c.Redis)
			}
		}
	}
	if ran < 8 {
		t.Errorf("only %d recorded scripts need an extended program", ran)
	}
}

func TestExtendedRefusals(t *testing.T) {
	variables := strings.Repeat("local x ", script.MaxFrameSlots+1)
	functions := strings.Repeat("f(function() end) ", script.MaxClosures+1)
	nested := strings.Repeat("return function() ", 99) + strings.Repeat("end ", 99)
	for source, want := range map[string]string{
		"local function f()\nreturn ... end":         "2: cannot use '...' outside a vararg function",
		"while 1 do pcall(function() break end) end": "no loop to break",
		"pcall(setmetatable, {}, {})":                "does not run 'setmetatable'",
		"return 2 ^ math.random()":                   "does not run 'math.random'",
		"pcall(function() redis.call('xadd') end)":   "does not have the Redis command 'xadd'",
		variables: "more than 1000 variables",
		functions: "more than 1000 functions",
		nested:    "nested too deep",
	} {
		if _, err := lua.Compile([]byte(source)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.60q: got %v, want %s", source, err, want)
		}
	}
}

func TestExtendedProgramIsReadOnlyIfNoCallCanWrite(t *testing.T) {
	for source, want := range map[string]bool{
		"return pcall(function() return redis.call('get', KEYS[1]) end)": true,
		"return ('a'):find('a')": true,
		"return pcall(function() return redis.call('del', KEYS[1]) end)": false,
		"return pcall(redis.call, 'del', KEYS[1])":                       false,
		"return ('del k'):gsub('(.*) (.*)', redis.pcall)":                false,
		"return redis.call(...)":                                         false,
		"return redis.call('rename', 'a', 'b')":                          false,
	} {
		program, err := lua.Compile([]byte(source))
		if err != nil {
			t.Fatal(err)
		}
		hints := lua.Analyse(program)
		if !program.Extended || hints.ReadOnly != want || hints.KeysKnown {
			t.Errorf("%s: %+v", source, hints)
		}
	}
}
