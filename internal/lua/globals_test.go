package lua_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/coordd/coordd/fsm/script"
	"github.com/coordd/coordd/internal/lua"
)

func runSource(t *testing.T, source string) string {
	t.Helper()
	program, err := lua.Compile([]byte(source))
	if err != nil {
		t.Fatalf("%s: %v", source, err)
	}
	budget := script.Budget{
		Steps: 1e6, Calls: 1000, Bytes: 1 << 20, Depth: 1000,
		Whole: true, Weighted: true, Extended: true,
	}
	return printed(script.Run(program, toBytes([]string{"k"}), nil, newMemory(), budget))
}

// Equal programs also share the fast paths, the analysis and the oldest machine version.
func TestServerCompilesLikeRedis(t *testing.T) {
	for _, source := range []string{
		"if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0",
		"return redis.pcall('nosuch')",
		"redis.log(redis.LOG_WARNING, redis.sha1hex('a')) return redis.status_reply('OK')",
		"redis.replicate_commands() return redis['error_reply']('no')",
		"local call = redis.call return call('set', KEYS[1], 1)",
		"return pcall(function() return redis.call('get', KEYS[1]) end)",
	} {
		want, err := lua.Compile([]byte(source))
		if err != nil {
			t.Fatal(err)
		}
		source = strings.ReplaceAll(source, "redis", "server")
		got, err := lua.Compile([]byte(source))
		if err != nil {
			t.Fatal(err)
		}
		if got.Trace.SHA1 = want.Trace.SHA1; !bytes.Equal(got.Encode(), want.Encode()) {
			t.Errorf("%s differs from its spelling with redis", source)
		}
		if err := lua.CheckGlobals([]byte(source)); err != nil {
			t.Errorf("CheckGlobals(%s) = %v", source, err)
		}
	}
}

func TestVariableNamedServerKeepsItsMeaning(t *testing.T) {
	for _, source := range []string{
		"local server = 7 return server",
		"local server = {call = 7} return server.call",
		"local server = {} server.call = 7 return server.call",
		"local server = {call = function() return 7 end} return server.call('get', 'a')",
		"local function server() return 7 end return server()",
		"local function f(server) return server.call end return f({call = 7})",
		"for _, server in ipairs({{log = 7}}) do return server.log end",
		"local server = {call = 7} return (function() return server.call end)()",
		"local t = {server = {call = 7}} return t.server.call",
	} {
		if got := runSource(t, source); got != ":7" {
			t.Errorf("%s returns %s, want 7", source, got)
		}
		if err := lua.CheckGlobals([]byte(source)); err != nil {
			t.Errorf("CheckGlobals(%s) = %v", source, err)
		}
	}
	const both = "do local server = 1 end local server = server.call('incrby', 'n', 7) return server"
	if got := runSource(t, both); got != ":7" {
		t.Errorf("%s returns %s, want 7", both, got)
	}
}

// Release 0.8 loads each of these, and runs it unless it reaches the name.
func TestUnsupportedUseOfServerStillLoads(t *testing.T) {
	for use, problem := range map[string]string{
		"server.setresp(3)":           "'server.setresp'",
		"return server.SERVER_NAME":   "'server.SERVER_NAME'",
		"server.call('xadd', 'a')":    "'xadd'",
		"local r = server":            "'server' as a value",
		"server:call('get', 'a')":     "'server' as a value",
		"server[KEYS[1]]('get', 'a')": "computed name",
	} {
		const form = "if %t then server.call('get', 'a')\n%s end return 7"
		skipped, reached := fmt.Sprintf(form, false, use), fmt.Sprintf(form, true, use)
		if _, _, err := lua.CompileBasic([]byte(skipped)); err != nil {
			t.Errorf("%s does not load at machine version 7: %v", use, err)
		}
		if got := runSource(t, skipped); got != ":7" {
			t.Errorf("%s returns %s, want 7", skipped, got)
		}
		if got := runSource(t, reached); !strings.Contains(got, "global variable 'server'") {
			t.Errorf("%s returns %s, want an error", reached, got)
		}
		err := lua.CheckGlobals([]byte(skipped))
		if text := fmt.Sprint(err); !strings.HasPrefix(text, "line 2") ||
			!strings.Contains(text, problem) {
			t.Errorf("CheckGlobals(%s) = %v, want %s in line 2", use, err, problem)
		}
	}
}

func TestCheckGlobalsFindsWhatWouldFailAtRunTime(t *testing.T) {
	for use, name := range map[string]string{
		"return os.clock()":                       "'os'",
		"return valkey.call('get', 'a')":          "'valkey'",
		"local t = {{[1] = -typo}}":               "'typo'",
		"local function f() return inner end f()": "'inner'",
		"(function() return captured end)()":      "'captured'",
		"do local scoped = 1 end return scoped":   "'scoped'",
		"counter = 1":                             "'counter'",
		"function helper() end":                   "'helper'",
		"KEYS = {}":                               "'KEYS'",
		"string.trim = 1":                         "'string'",
		"server.extra = 1":                        "'server'",
		"server = 1":                              "'server'",
	} {
		source := "local x = 1;\n" + use
		if got := runSource(t, source); got[0] != '-' {
			t.Errorf("%s returns %s, want an error", use, got)
		}
		err := lua.CheckGlobals([]byte(source))
		if text := fmt.Sprint(err); !strings.HasPrefix(text, "line 2") || !strings.Contains(text, name) {
			t.Errorf("CheckGlobals(%s) = %v, want %s in line 2", use, err, name)
		}
	}
}

// An operator accepts a finding if no run reaches what it names, so it must name everything.
func TestCheckGlobalsNamesEveryFailingUse(t *testing.T) {
	for source, want := range map[string][]string{
		"if ARGV[1] then return os end\nreturn valkey.call('get', 'a')": {"line 1", "'os'", "'valkey'"},
		"if ARGV[1] then return os end\nreturn os":                      {"2 uses", "line 1", "line 2"},
		"local a = os\nb = cjson.encode(1)":                             {"2 uses", "'os'", "'b'"},
		strings.Repeat("a = 1\n", 500):                                  {"500 uses", "line 1"},
		"if ARGV[1] then server.setresp(3) end\nreturn server.call('get', 'a')": {
			"'server.setresp'", "every use of 'server'",
		},
	} {
		err := lua.CheckGlobals([]byte(source))
		for _, part := range want {
			if text := fmt.Sprint(err); !strings.Contains(text, part) || len(text) > 1000 {
				t.Errorf("CheckGlobals(%.80q) = %.1100s, want %s", source, text, part)
			}
		}
	}
}
