package script_test

import (
	"bytes"
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/script"
	"github.com/coordd/coordd/internal/lua"
)

// extendedBudget is that of machine version 8, with a limit on steps in place of the meter.
var extendedBudget = script.Budget{
	Steps: 300_000, Calls: 100, Bytes: 4 << 20, Depth: 1000,
	Whole: true, Weighted: true, Extended: true,
}

var extendedSamples = []string{
	"local n = 0 local function add(x) n = n + x return add end add(1)(2) return n",
	"local function f(a, ...) return select('#', ...), (...), ... end return {f(1, 2, nil, 4)}",
	"local function f(...) return arg.n end return f(1, 2) ^ 0.5",
	"return {pcall(redis.call, 'get', KEYS[1]), xpcall(function() error({1}, 2) end, type)}",
	"local t = {} for k, v in ('a=1,b=2'):gmatch('(%w+)=([^,]*)') do t[k] = v end return next(t, 'a')",
	"return {string.gsub('f(x) y', '%f[%w](.-)%b()', function(x) return x:byte() end, 2)}",
	"return {struct.unpack('>!4Bc0i3ds', struct.pack('>!4Bc0i3ds', 1, 'x', -2, 0.5, 'y'))}",
	"local t = {3, 1, 2, 5, 4} table.sort(t, function(a, b) return a > b end) return t",
	"local o = {} function o:f(n) if n > 0 then return self:f(n - 1) end end return o:f(9)",
	"return ('%q %5.2e %g %c'):format(bit.tohex(bit.rol(-7, 3)), math.fmod(7, 2), 1 / 3, 65)",
}

func compile(t testing.TB, source string) *script.Program {
	t.Helper()
	program, err := lua.Compile([]byte(source))
	if err != nil {
		t.Fatalf("%s: %v", source, err)
	}
	return program
}

func TestExtendedEncodingIsPinned(t *testing.T) {
	const source = "local n = 2 for k in function(...) return n ^ ... end do pcall(k) end"
	const want = "\x03\x02\x01\x02\x00\x00\x01\x01\x01\t\x00\x00\x01$\x02\b\x01&\x00\x02\x01\x01" +
		"\x00\x00\x01\x04@\x00\f\x01\x01\x00\x01%\x00\x01\b\x00\x01\x01\v\x00\x00\x01\x1f\x80\x01" +
		"\x01\b\x01\x00\x02\xc5\xfc\xeb\x87\xb0\xb3i\xcd\x10d\xa5\xe6\xaa\x93\x8cR \x98y" +
		"\x02\x01n\x01k\x02\x00\x00\x02\x03arg\x01n"
	program := compile(t, source)
	if got := program.Encode(); string(got) != want {
		t.Errorf("got\n%q, want\n%q", got, want)
	}
	decoded, err := script.Decode([]byte(want))
	if err != nil || !reflect.DeepEqual(decoded, program) {
		t.Errorf("the pinned bytes decode to %+v, %v", decoded, err)
	}
}

func TestOlderFormatsCannotHoldExtendedParts(t *testing.T) {
	for _, source := range append(slices.Clone(extendedSamples),
		"return 2 ^ 2", "return ...", "return pcall", "for k in next, {} do end") {
		program := compile(t, source)
		if _, refused := script.RunWhole(program, nil, nil, nil, script.WholeBudget); !refused {
			t.Errorf("%s ran with the budget of machine version 7", source)
		}
		program.Extended = false
		if program.Validate() == nil {
			t.Errorf("%s is valid in an older format", source)
		}
	}
}

func TestDecodeRefusesBadClosures(t *testing.T) {
	for name, change := range map[string]func(f *script.Closure, made *script.Expression){
		"unknown closure":    func(_ *script.Closure, e *script.Expression) { e.Place = 1 },
		"missing capture":    func(_ *script.Closure, e *script.Expression) { e.Operands = nil },
		"bad outer slot":     func(_ *script.Closure, e *script.Expression) { e.Operands[0].Place = 1 },
		"bad inner slot":     func(f *script.Closure, _ *script.Expression) { f.Captures[0] = 2 },
		"too many arguments": func(f *script.Closure, _ *script.Expression) { f.Parameters = 3 },
		"missing name":       func(f *script.Closure, _ *script.Expression) { f.Names = f.Names[:1] },
		"captured constant": func(_ *script.Closure, e *script.Expression) {
			e.Operands[0].Op = script.Keys
		},
		"no slot for arg": func(f *script.Closure, _ *script.Expression) {
			f.Parameters, f.ArgTable = 2, true
		},
	} {
		program := compile(t, "local n return function(x) return n end")
		change(&program.Closures[0], &program.Main[1].Expressions[0])
		if _, err := script.Decode(program.Encode()); !errors.Is(err, script.ErrMalformed) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// A program of an older format can reach these at run time, so they depend on the machine version.
func TestOlderVersionsKeepTheirLibrary(t *testing.T) {
	for source, want := range map[string][2]string{
		"return type(('')['find'])":                  {"nil", "function"},
		"return (next({a=1, b=2}, 'a'))":             {"next with a key is not supported", "b"},
		"return ('%' .. 'q'):format('x')":            {"invalid option", `"x"`},
		"local function f()\nerror('x', 2) end\nf()": {"user_script:2: x", "user_script:3: x"},
	} {
		for i, budget := range []script.Budget{script.WholeBudget, extendedBudget} {
			reply := script.Run(compile(t, source), nil, nil, nil, budget)
			got := string(reply.Text)
			if got != want[i] && (!reply.IsError() || !strings.Contains(got, want[i])) {
				t.Errorf("%s, extended %v: got %q, want %q", source, budget.Extended, got, want[i])
			}
		}
	}
}

func TestNaNHasOneEncoding(t *testing.T) {
	const source = `local function bytes(n)
			return struct.pack('>df', n, n) .. cmsgpack.pack(n) .. bit.tohex(n)
		end
		return {bytes(0/0), bytes(-(0/0)), bytes((struct.unpack('d', '\1\2\3\4\5\6\247\127')))}`
	const want = "\xff\xf8\x00\x00\x00\x00\x00\x00\xff\xc0\x00\x00" +
		"\xcb\xff\xf8\x00\x00\x00\x00\x00\x0000000000"
	reply := script.Run(compile(t, source), nil, nil, nil, extendedBudget)
	if each := command.Bulk([]byte(want)); !reflect.DeepEqual(reply, command.Array(each, each, each)) {
		t.Errorf("got %+v", reply)
	}
}

func TestPcallCannotCatchAgain(t *testing.T) {
	log := &callLog{replies: []command.Reply{command.Again()}}
	program := compile(t, "pcall(redis.call, 'set', 'a', 1) redis.call('set', 'b', 1)")
	if reply := script.Run(program, nil, nil, log, extendedBudget); reply.Type != command.ReplyAgain ||
		len(log.calls) != 1 {
		t.Errorf("got %+v after %q", reply, log.calls)
	}
}

// Frames are the only memory that is returned, also when an error ends the calls.
func TestCallsReturnTheirMemory(t *testing.T) {
	budget := extendedBudget
	budget.Bytes, budget.Steps = 200_000, 10_000_000
	for _, source := range []string{
		"local function f(a, b) return a end for i = 1, 20000 do local g = f g(i) end return 1",
		"local function f(n) if n == 0 then return 1 end return f(n - 1) end return f(20000)",
		"local function f(n) return n > 0 and (f(n - 1)) or error() end " +
			"for i = 1, 500 do pcall(f, 20) end return 1",
	} {
		if reply := script.Run(compile(t, source), nil, nil, nil, budget); reply.Integer != 1 {
			t.Errorf("%s: %s", source, reply.Text)
		}
	}
	wide := "local function f() return type(f()" + strings.Repeat(", 1", 2000) + ") end f()"
	reply := script.Run(compile(t, wide), nil, nil, nil, extendedBudget)
	if !bytes.Contains(reply.Text, []byte("bytes of memory")) {
		t.Errorf("recursion with many pending values: %s", reply.Text)
	}
}

// pcall lets a script repeat a failing call, so the work before an error must be charged too.
func TestFailingCallsAreCharged(t *testing.T) {
	const size = 1 << 20
	for _, call := range []string{
		"redis.call, long, {}", "string.format, format, 1", "error, long", "assert, false, long",
		"cjson.decode, long .. '}'", "struct.unpack, 's', long", "string.find, long, '1*['",
	} {
		source := "local long, format = ARGV[1], ARGV[2] return (pcall(" + call + "))"
		long := bytes.Repeat([]byte("1"), size)
		arguments := [][]byte{long, slices.Concat([]byte("%"), long, []byte("d"))}
		budget, caller := extendedBudget, &stepCounter{}
		budget.Steps = 10 * size
		reply := script.Run(compile(t, source), nil, arguments, caller, budget)
		if reply.Type != command.ReplyNil || caller.steps < size/64 {
			t.Errorf("pcall(%s): %+v after %d steps", call, reply, caller.steps)
		}
	}
}

func TestRepeatedArgumentIsRefusedBeforeItIsCopied(t *testing.T) {
	program := compile(t, `local t, long = {}, ('x'):rep(1e6)
		for i = 1, 20 do t[i] = long end
		return redis.call('del', unpack(t))`)
	log := &callLog{}
	if _, refused := script.RunWhole(program, nil, nil, log, extendedBudget); !refused ||
		len(log.calls) > 0 {
		t.Errorf("refused: %v, after %d calls", refused, len(log.calls))
	}
}

// stepCounter is a callLog that adds up the steps.
type stepCounter struct {
	callLog
	steps int
}

func (c *stepCounter) Spent(steps int) { c.steps += steps }

// FuzzEvaluate checks that every script that compiles ends without a panic, and that a second run
// has the same reply, calls and steps.
func FuzzEvaluate(f *testing.F) {
	for _, source := range extendedSamples {
		f.Add(source, []byte("12"))
	}
	f.Fuzz(func(t *testing.T, source string, argument []byte) {
		program, err := lua.Compile([]byte(source))
		if err != nil {
			return
		}
		var callers [2]stepCounter
		var replies [2]command.Reply
		for i := range callers {
			keys := [][]byte{[]byte("k")}
			replies[i] = script.Run(program, keys, [][]byte{argument}, &callers[i], extendedBudget)
		}
		if !reflect.DeepEqual(replies[0], replies[1]) || !reflect.DeepEqual(callers[0], callers[1]) {
			t.Fatalf("the replies are %+v after %+v", replies, callers)
		}
	})
}

// FuzzPattern checks that matching ends without a panic, and that the four functions agree.
func FuzzPattern(f *testing.F) {
	program := compile(f, `
		local subject, pattern = ARGV[1], ARGV[2]
		pcall(string.gsub, subject, pattern, ARGV[3])
		local ok, from, to, capture = pcall(string.find, subject, pattern)
		if not ok or not pattern:find('^[^%z]*[%^$*+?.([%%-]') then return 'ok' end
		if from and (from < 1 or to < from - 1 or to > #subject) then return 'bad range' end
		if subject:match(pattern) ~= (from and (capture or subject:sub(from, to))) then
			return 'match differs from find'
		end
		local ok, same, count = pcall(string.gsub, subject, pattern, function() end)
		if not ok then return 'ok' end
		if same ~= subject or (count > 0) ~= (from ~= nil) then return 'gsub differs from find' end
		if pattern:sub(1, 1) == '^' then return count <= 1 and 'ok' or 'two anchored matches' end
		for _ in subject:gmatch(pattern) do count = count - 1 end
		return count == 0 and 'ok' or 'gmatch differs from gsub'`)
	for _, pattern := range []string{
		"^(%d+)%.(.-)$", "%b()", "%f[%w]%a+", "(a*)*%1", "[^%s,]-()", "[a-", ".*.*.*.*.*.*.*.*x",
	} {
		f.Add([]byte("7.0 (a(b)) aaaa, \x00"), []byte(pattern), []byte("%1%%"))
	}
	f.Fuzz(func(t *testing.T, subject, pattern, replacement []byte) {
		arguments := [][]byte{subject, pattern, replacement}
		reply, refused := script.RunWhole(program, nil, arguments, nil, extendedBudget)
		if !refused && string(reply.Text) != "ok" {
			t.Fatalf("%q in %q: %s", pattern, subject, reply.Text)
		}
	})
}
