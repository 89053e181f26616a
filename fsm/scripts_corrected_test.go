package fsm

import (
	"strings"
	"testing"

	"github.com/coordd/coordd/fsm/internal/versions"
)

// The second result of each script is that of Redis.
func TestVersion9CorrectsLuaResults(t *testing.T) {
	const counter = "local n = 0 local function f() n = n + 1 return n end "
	sparse := "return #{[1] = 1" + counting(31, ", [2 * 2 ^ %d] = 1") + "}"
	for source, want := range map[string][2]int64{
		counter + "return n + f()":                                   {1, 2},
		counter + "return n == f() and 1 or 0":                       {0, 1},
		counter + "local t = {} t[n] = f() return #t":                {0, 1},
		counter + "local function g() return n + f() end return g()": {1, 1},
		sparse: {1 << 31, 2},
	} {
		for i, version := range []uint32{versions.Capacity, versions.Isolation} {
			if reply := atVersion(t, version).must(luaScript(t, source, nil))[0]; reply.Integer != want[i] {
				t.Errorf("version %d: %s: got %s, want %d", version, source, shown(reply), want[i])
			}
		}
	}
}

func TestGotoIsOrdinaryName(t *testing.T) {
	padding := "-- " + strings.Repeat("goto ", 2000) + "\r\n"
	for source, want := range map[string]string{
		"local goto = 'goto' return goto":                                     "goto",
		"return (next({goto = 1}))":                                           "goto",
		"local t = {['goto'] = 'a', goto_ = 'b'} return t.goto .. t.goto_":    "ab",
		`local goto = 'got\111_' return goto`:                                 "goto_",
		"local t = {} function t:goto(goto) return goto end return t:goto'x'": "x",
		padding + "local function goto() return [[ goto ]] end return goto()": " goto ",
	} {
		if reply := raised(t).must(luaScript(t, source, nil))[0]; string(reply.Text) != want {
			t.Errorf("%.80s: got %s, want %q", source, shown(reply), want)
		}
	}
}
