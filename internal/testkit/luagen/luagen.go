package luagen

import (
	"math/rand/v2"
	"regexp"
	"strings"
)

// Prelude declares what Grammar uses. emit records values in a form that does not depend on
// addresses or on the sign of NaN.
const Prelude = `local out = {}
local function emit(...)
  local row = {}
  for i = 1, select('#', ...) do
    local v = select(i, ...)
    if type(v) == 'table' then v = 'table of ' .. #v .. ' ' .. tostring(v.err)
    elseif type(v) == 'function' then v = 'function'
    elseif v ~= v then v = 'nan'
    elseif type(v) ~= 'string' then v = type(v) .. ' ' .. tostring(v) end
    row[i] = v
  end
  out[#out + 1] = row
end
local a, b, s, t = 3, 7, 'job:12:held', {5, 1, 4}
local function f(x, ...) return x, select('#', ...), ... end
`

// luaDepth is the number of expansions after which a rule takes its first alternative.
const luaDepth = 4

var luaRule = regexp.MustCompile(`<[a-z]+>`)

// Program returns a program that takes two keys and one argument. It counts the alternatives that
// it took in used, unless that is nil.
func Program(random *rand.Rand, used map[string]int) string {
	var expand func(text string, depth int) string
	expand = func(text string, depth int) string {
		return luaRule.ReplaceAllStringFunc(text, func(name string) string {
			alternatives := Grammar[strings.Trim(name, "<>")]
			chosen := alternatives[0]
			if depth < luaDepth || !luaRecursive[name] {
				chosen = alternatives[random.IntN(len(alternatives))]
			}
			if used != nil {
				used[name+chosen]++
			}
			return expand(chosen, depth+1)
		})
	}
	body := strings.Repeat("<guarded>\n", 2+random.IntN(6))
	if random.IntN(100) < 10 {
		body += "<statement>\n" // an error here ends the script
	}
	return Prelude + expand(body, 0) + "return out"
}

// luaRecursive are the rules that can contain themselves.
var luaRecursive = map[string]bool{
	"<statement>": true, "<block>": true, "<number>": true, "<string>": true, "<boolean>": true,
	"<value>": true, "<values>": true, "<function>": true, "<items>": true,
}

// alternatives splits a text into lines. An indented line continues the one before it.
func alternatives(text string) []string {
	return strings.Split(strings.ReplaceAll(strings.TrimSpace(text), "\n\t", " "), "\n")
}

// Grammar has the alternatives for each <rule>. Programs end, do not depend on the order of a
// table's fields, and let no table without the field err end the script, which crashes
// redis-server 7.0.15.
var Grammar = map[string][]string{
	"guarded": {
		"emit(pcall(function(...) <statement> end, <small>, nil))",
		"emit(pcall(function() return <library> end))",
		"emit(pcall(function() return <matching> end))",
		"emit(xpcall(function() <statement> end, function(e) emit(e) return <small>, 0 end))",
	},
	"block":     {"emit(a, b)", "<statement>", "<statement>;\n<statement>"},
	"statement": alternatives(luaStatements),
	"library":   alternatives(luaLibraryCalls),
	"matching":  alternatives(luaMatching),
	"function": {
		"f", "function(...) return ... end", "function(x) <block> return x end",
		"function(x, y) return y, x end", "function() return <values> end", "type", "string.upper",
		"function(x) a = a % 50 + 1 return a end", "function(...) return arg.n, unpack(arg) end",
	},
	"values": {
		"<small>", "<value>", "<value>, <values>", "f(<values>)", "(f(<values>))", "unpack(t)",
		"select(<index>, <values>)", "(<function>)(<values>)", "pcall(<function>, <values>)",
	},
	"value": {"<small>", "<number>", "<string>", "<boolean>", "nil", "{<values>}", "<function>"},
	"number": {
		"<small>", "a", "b", "#s", "#t", "(<number> + <number>)", "(<number> - <number>)",
		"(a * <number>)", "(<number> / 4)", "(<number> % 7)", "(<small> ^ 2)", "(-b ^ 2)",
		"2 ^ -<small>", "math.floor(<number>)", "select('#', <values>)", "bit.band(<number>, <number>)",
		"(a + (function() a = a % 50 + 1 return 1 end)())",
	},
	"string": {
		"s", "<subject>", "ARGV[1]", "(<string> .. <string>)", "(<number> .. <string>)",
		"(<string>):sub(<index>, <index>)", "type(<value>)", "((<string>):gsub('%d', '<%0>'))",
	},
	"boolean": {
		"true", "false", "(<number> < <number>)", "(<string> >= <string>)", "(<number> == <number>)",
		"(f ~= <function>)", "(not <value>)", "(<boolean> and <boolean> or <boolean>)",
	},
	"small": strings.Fields("1 2 3 4 5 9"),
	"index": strings.Fields("1 1 2 3 -1 -2 0 7 -20 40 1.9"),
	"real": strings.Fields(`0 1 2 3 10 -1 -2 -8 0.5 1.5 -2.5 0.1 31 32 33 53 255 256 1000 65536 1e-5
		123456.789 2147483647 2147483648 4294967297 -2147483649 2^53 2^63 1e19 1e39 1e308 1e-310 '12'
		math.pi math.huge -math.huge`),
	"argument": {"<real>", "<real>", "<subject>", "nil", "true", "t"},
	"subject": {
		`''`, `'a'`, `'aaab'`, `'job:12:held'`, `'7.0.15'`, `'f(a(b)c)d'`, `'k1=v1, K2=V2'`, `'  x y  '`,
		`'a.b-c]^$%'`, `'a\0b\255\n\t"'`, `'abab'`, `12.5`,
	},
	"pattern": {"'<items>'", "'<items>'", "'^<items>'", "'<items>$'", "'<items><malformed>'", "''"},
	"items": {
		"<class><quantifier>", "<class><quantifier><items>", "(<items>)", "(<items>)<items>",
		"()<items>", "(<items>)%1", "%b()", "%baa", "%f[%w]<items>", "%f[%z]",
	},
	"class": strings.Fields(`a a b . . : %a %c %d %l %p %s %u %w %x %z %A %D %S %W %. %% %- [ab]
		[^a] [a-f] [%d.] [^%s,] []] [^]] [a-] [%a-z] [%]^] \\0 \255`),
	"quantifier": {"", "", "*", "+", "-", "?"},
	"malformed":  strings.Fields(`% [ [a [^ [a% ( ) %b %ba %f %fa %0 %2 ^ $a * \0a`),
	"replacement": {
		"''", "'x'", "'%0%0'", "'[%1]'", "'%2%1'", "'%%'", "'%x'", "'%'", "7", "<function>",
		"{a = 1, b = false, job = 'J', [1] = 'first', [''] = {}}", "true",
	},
	"format": {"'<option>'", "'<option><option>'", "'<option><option><option><option>'"},
	"option": append(strings.Fields(`b B h H l L T i I i1 i3 I2 I8 i16 f d x c c2 c0 Bc0 s > > < !
		!2 !3 i33 y`), " "),
	"packed": {`'\1\2\3\4\5\6\7\8\0\10\11\12'`, `('\255\254\0'):rep(12)`, `'\3abc\0'`, `''`},
	"verb":   strings.Fields("%e %.0e %#10.2E %g %.3g %#g %-12G %+.0g %c %3c %u %.5u %o %#o %q %5s"),
	"key":    {"KEYS[1]", "KEYS[2]"},
}

const luaStatements = `
emit(<values>)
emit(<library>)
a, b = <number> % 100, <number> % 100
s = (<string> .. ''):sub(1, 30)
t[<small>] = <small>
local a, s = <number>, <string> .. '' <block>
do local b = <number> <block> end emit(b)
if <boolean> then <block> elseif <boolean> then <block> else <block> end
for i = 1, <small>, 3 do <block> end
local n = 0 while true do n = n + 1 if n > 2 then break end <block> end
local n = 0 repeat local m = n n = n + 1 <block> until (function() return m > 0 end)()
for i, v in ipairs({<values>}) do emit(i, v) end
local sum = 0 for k, v in pairs({1, 2, x = 3, y = <small>}) do sum = sum + v end emit(sum)
local u, n = {1, 2, x = 3, y = 4}, 0 for k in next, u do u[k], n = nil, n + 1 end emit(n, next(u))
local each = ipairs for i, v, none in each({<values>}) do emit(i, v, none) end
local step, u, k = pairs({<small>, <small>}) emit(step(u, k)) emit(step(u, 1)) emit(step(u, 2))
for i, v in function(n, i) if i < n then return i + 1, <value> end end, 2, 0 do emit(i, v) end
for x in <argument> do end
for x, y in string.gmatch(<subject>, <pattern>) do emit(x, y) end
local it = string.gmatch(<subject>, <pattern>) emit(it()) emit(it()) emit(it())
local u = {} for i = 1, 3 do u[i] = function() i = i + a return i end end
	emit(u[1](), u[1](), u[3]())
local function new() local n = 0 return function() n = n + 1 return n end end emit(new()(), new()())
local n = 0 local function add() return function() n = n + 1 end end add()() add()() emit(n)
local function sum(n) if n == 0 then return 0 end return n + sum(n - 1) end emit(sum(<small> * 20))
local function down(n, ...) if n == 0 then return ... end return down(n - 1, ...) end
	emit(down(3000, <values>))
local f = function() return f(<values>) end emit(f())
local o = {n = <number>} function o:add(x) self.n = self.n + x return self end
	emit(o:add(2):add(a).n)
local o = {p = {}} function o.p.get(...) return ... end emit(o.p.get(<values>))
local g function g(x, ...) local y, z = ... return x, z, (...), {...}, ... end emit(g(<values>))
local u = {[1] = <function>, x = <function>} emit(u[1](<values>)) emit(u.x(<values>))
local u = {<small>, <small>, 7, <small>, 6, <small>} table.sort(u) emit(unpack(u))
local u = {'bb', 'a', 'cc', 'd', 'ee', 'f', 'aa'}
	table.sort(u, function(x, y) emit(x, y) return #x < #y end)
table.sort({<values>}) table.sort({3, 1, 2, 5, 4}, function() return <boolean> end)
emit(pcall(function() <block> end))
error(<string>)
local function inner() error(<string>, <index>) end local function outer() inner() end outer()
local function inner() error('deep', <small>) end local function outer() return inner() end outer()
emit(pcall(error, <value>))
emit(xpcall(error, function() error(<small>) end))
emit(pcall(function() error({err = <string>}) end))
emit(select(2, xpcall(function() error({code = <small>}) end, function(e) return e.code end)))
assert(<boolean>, <string>)
local x = <value> emit((function() return x.y end)())
local x = <value> emit((function() return x ^ 2 end)())
local x, y = <value>, <value> emit(x .. y)
local x = <argument> x()
function undefined() end
local rep = string.rep emit(rep(<argument>))
emit(('x'):rep(<value> and nil))
emit(redis.call('SET', <key>, <string>))
emit(pcall(redis.call, 'INCR', <key>))
emit(redis.call('RENAME', <key>, <key>))
emit(redis.pcall('RENAMENX', <key>, <key>))
local function call(...) return redis.call(...) end emit(call('EXISTS', unpack(KEYS)))
`

const luaMatching = `
string.find(<subject>, <pattern>)
string.find(<subject>, <pattern>, <index>)
string.find(<subject>, <subject>, <index>, true)
(<string>):match(<pattern>)
string.match(<subject>, <pattern>, <index>)
string.gsub(<subject>, <pattern>, <replacement>)
(<string>):gsub(<pattern>, <replacement>, <index>)
string.gsub(<argument>, <argument>, <argument>)
`

const luaLibraryCalls = `
<real> ^ <real>
math.pow(<argument>, <argument>)
math.sqrt(<real>), math.fmod(<real>, <real>), math.modf(<real>)
bit.tobit(<argument>), bit.bnot(<real>), bit.bswap(<real>)
bit.band(<real>, <real>), bit.bor(<real>, <real>, <real>),
	bit.bxor(<argument>, <argument>, <argument>)
bit.lshift(<real>, <real>), bit.rshift(<real>, <real>), bit.arshift(<real>, <real>)
bit.rol(<real>, <real>), bit.ror(<real>, <argument>)
bit.tohex(<real>), bit.tohex(<real>, <index>)
struct.pack(<format>, <real>, <real>, <argument>, <argument>)
struct.pack(<format>, <subject>)
struct.unpack(<format>, <packed>)
struct.unpack(<format>, <packed>, <index>)
struct.size(<format>)
struct.unpack('Bc0I', struct.pack('Bc0I', #s, s, <real>))
string.byte(<subject>), string.byte(<subject>, <index>, <index>)
string.char(<small>, 65, <argument>)
string.format('<verb>', <real>)
string.format('%q', <subject>)
select(<argument>, <values>)
rawget(t, <argument>), rawequal(<argument>, <argument>), rawset({}, <argument>, 1)
table.maxn({<values>}), (table.unpack or unpack)(t)
next(t, <argument>)
cjson.encode({f(<number>, <string>)})
`
