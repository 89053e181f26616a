package fsm

import (
	"fmt"
	"strings"

	"github.com/coordd/coordd/fsm/command"
)

// sizedCase is a request whose work grows with n.
type sizedCase struct {
	name    string
	largest int // n that fits the budget and the size limits
	prepare func(l *testLog, n int) command.Op
}

// owner is as long as the ids that Redisson gives its threads.
func owner(i int) string { return fmt.Sprintf("6f1c2a9e-53d7-4b08-9e41-7a0c5d3b8f62:%d", i) }

// withReaders adds n fields to the hash "lock", and an expiring key for each.
func withReaders(l *testLog, n int) (owners []string) {
	for i := range n {
		owners = append(owners, owner(i))
	}
	l.fill(n, func(i int) command.Op { return l.redisOp("HSET lock " + owners[i] + " 1") })
	l.fill(n, func(i int) command.Op { return setNX("{lock}:"+owners[i]+":lease:1", "1", 30_000) })
	return owners
}

// withWaiters puts n owners into the list "queue" and the sorted set "deadlines".
func withWaiters(l *testLog, n int) {
	l.fill(n, func(i int) command.Op { return l.redisOp("RPUSH queue " + owner(i)) })
	l.fill(n, func(i int) command.Op {
		return l.redisOp(fmt.Sprint("ZADD deadlines ", 1_800_000_000_000+i, " ", owner(i)))
	})
}

func onWaiters(source string) func(*testLog, int) command.Op {
	return func(l *testLog, n int) command.Op {
		withWaiters(l, n)
		return luaScript(l.t, source, nil)
	}
}

// libraryCases make the calls that lock libraries make for each holder or waiter. Each script
// returns the number that it processed.
var libraryCases = []sizedCase{
	{"renew readers", 30_000, func(l *testLog, n int) command.Op {
		return luaScript(l.t, `local renewed = 0
			for i = 1, #ARGV do
				for depth = 1, tonumber(redis.call('HGET', KEYS[1], ARGV[i])) do
					local lease = KEYS[2] .. ':' .. ARGV[i] .. ':lease:' .. depth
					renewed = renewed + redis.call('PEXPIRE', lease, 60000)
				end
			end
			return renewed`, []string{"lock", "{lock}"}, withReaders(l, n)...)
	}},
	{"release one of many readers", 30_000, func(l *testLog, n int) command.Op {
		withReaders(l, n)
		return luaScript(l.t, `local longest, seen = 0, 0
			for _, reader in ipairs(redis.call('HKEYS', KEYS[1])) do
				for depth = 1, tonumber(redis.call('HGET', KEYS[1], reader)) do
					local lease = KEYS[2] .. ':' .. reader .. ':lease:' .. depth
					longest, seen = math.max(longest, redis.call('PTTL', lease)), seen + 1
				end
			end
			redis.call('PEXPIRE', KEYS[1], longest)
			return seen`, []string{"lock", "{lock}"})
	}},
	{"move the deadlines of waiters", 30_000, onWaiters(`
		local all = redis.call('ZRANGE', 'deadlines', 0, -1)
		for i = 1, #all do redis.call('ZINCRBY', 'deadlines', -tonumber('5000'), all[i]) end
		return #all`)},
	{"drop dead waiters", 20_000, onWaiters(`local dropped = 0
		local first = redis.call('LINDEX', 'queue', 0)
		while first and tonumber(redis.call('ZSCORE', 'deadlines', first)) > 0 do
			dropped = dropped + redis.call('ZREM', 'deadlines', first)
			redis.call('LPOP', 'queue')
			first = redis.call('LINDEX', 'queue', 0)
		end
		return dropped`)},
	{"drop waiters with LPOS and LREM", 30_000, onWaiters(`local dropped = 0
		for _, waiter in ipairs(redis.call('LRANGE', 'queue', 0, -1)) do
			if redis.call('LPOS', 'queue', waiter) then
				dropped = dropped + redis.call('LREM', 'queue', 1, waiter)
			end
		end
		return dropped`)},
}

// sizeCases are plain commands and transactions.
var sizeCases = []sizedCase{
	{"MSET", 80_000, func(_ *testLog, n int) command.Op { return command.MultiSet{Pairs: pairs(n)} }},
	{"DEL", 100_000, func(l *testLog, n int) command.Op {
		l.fill(n, func(i int) command.Op { return setNX(fmt.Sprint(i), "v", 30_000) })
		return l.redisOp("DEL" + counting(n, " %d"))
	}},
	{"transaction of SET PX", 50_000, func(_ *testLog, n int) command.Op {
		return transactionOf(n, func(i int) command.Op { return setNX(fmt.Sprint(i), "v", 30_000) })
	}},
	{"ZADD", 100_000, func(l *testLog, n int) command.Op {
		return l.redisOp("ZADD from" + counting(n, " %[1]d %[1]d"))
	}},
	{"RENAME", 200_000, func(l *testLog, n int) command.Op {
		return onCollection("SADD", n, "RENAME from to")(l)
	}},
	{"LINSERT at the head", 200_000, func(l *testLog, n int) command.Op {
		return onCollection("RPUSH", n, "LINSERT from BEFORE 0 new")(l)
	}},
	{"LREM", 1_000_000, func(l *testLog, n int) command.Op {
		return onCollection("RPUSH", n, "LREM from 0 7")(l)
	}},
}

// runawayScripts never end. KEYS[1] has 64 KB, ARGV has 1,000 numbers, and t is a table.
var runawayScripts = map[string]string{
	"empty loop":       "",
	"arithmetic":       "t[1] = (i * 3 + 1) % 7",
	"library calls":    "math.max(i, math.floor(i), tonumber('1.5'))",
	"tostring":         "tostring(i / 7)",
	"tonumber":         "tonumber('1e-320')",
	"concatenation":    "t[1] = i / 7 .. ''",
	"format":           "string.format('%.9f', i / 7)",
	"format of 1e-300": "string.format('%f', 1e-300)",
	"tables":           "t[1] = {i}",
	"growing table":    "t[i] = i",
	"string keys":      "t['k' .. i] = i",
	"sparse keys":      "t[i * 1048575] = i",
	"colliding keys":   "t[KEYS[1]:sub(1, 200) .. i .. '.'] = i",
	"table.insert":     "table.insert(t, 1, i)",
	"pairs":            "t[i % 1000 + 1] = nil for _ in pairs(t) do end t[i % 1000 + 1] = 1",
	"unpack":           "unpack(ARGV)",
	"upper":            "KEYS[1]:upper()",
	"sha1hex":          "redis.sha1hex(KEYS[1])",
	"cjson":            "cjson.decode(cjson.encode(ARGV))",
	"cjson of spaces":  "t[1] = t[1] or string.rep(' ', 1e5) .. 1 cjson.decode(t[1])",
	"cmsgpack":         "cmsgpack.unpack(cmsgpack.pack(ARGV))",
	"calls":            "local function f(a) return a end for j = 1, 100 do f(j) end",
	"tail calls":       "local function f(n) if n > 0 then return f(n - 1) end end f(100)",
	"recursion":        "local function f(n) return n < 2 and n or f(n - 1) + f(n - 2) end f(12)",
	"deep recursion":   "local function f(n) return n > 0 and (f(n - 1)) end f(900)",
	"closures":         "t[1] = function() return i end",
	"varargs":          "t.f = t.f or function(...) return ... end t.f(t.f(t.f(t.f(unpack(ARGV)))))",
	"growing varargs":  "local function f(n, ...) return n > 0 and f(n - 1, n, ...) end f(300)",
	"pcall":            "pcall(type, i)",
	"caught errors":    "pcall(error, t)",
	"deep errors":      "local function f(n) return n > 0 and f(n - 1) or -t end pcall(f, 900)",
	"failing handler":  "xpcall(error, error)",
	"next":             "for _ in next, ARGV do end",
	"find":             "KEYS[1]:find('vvx')",
	"short matches":    "('a1'):match('(%a)(%d)')",
	"backtracking":     "KEYS[1]:sub(1, 30):match('(.*)(.*)(.*)x')",
	"long set":         "KEYS[1]:sub(1, 30):match('[^' .. ('a'):rep(1000) .. ']*x')",
	"gmatch":           "for _ in KEYS[1]:gmatch('.') do end",
	"gsub":             "KEYS[1]:gsub('.', '')",
	"gsub with calls":  "KEYS[1]:gsub('.', string.upper)",
	"integer powers":   "t[1] = 1.1 ^ 2047",
	"small powers":     "t[1] = 1.1 ^ 2",
	"real powers":      "t[1] = i ^ 0.3",
	"fmod":             "math.fmod(1e308, 3e-308)",
	"sort":             "table.sort(ARGV)",
	"struct":           "struct.unpack('>I4d', struct.pack('>I4d', i, i))",
	"bit":              "bit.bxor(i, bit.lshift(i, 3))",
	"RENAME":           "redis.call('SADD', i, i) redis.call('RENAME', i, i + 1)",
	"PING":             "redis.call('PING')",
	"failing calls":    "redis.pcall('INCRBY', 'k', 'x')",
	"GET":              "redis.call('GET', i)",
	"SET PX":           "redis.call('SET', i, 1, 'PX', i)",
	"SET of 64 KB":     "redis.call('SET', i, KEYS[1])",
	"SET and DEL":      "redis.call('SET', i, 1) redis.call('DEL', i)",
	"DEL of many":      "redis.call('DEL', unpack(ARGV))",
	"MSET":             "ARGV[2] = i redis.call('MSET', unpack(ARGV))",
	"HSET":             "redis.call('HSET', 'h', i, 1)",
	"ZADD":             "redis.call('ZADD', i, 1, 1)",
	"ZADD of many":     "redis.call('ZADD', i, unpack(ARGV))",
	"RPUSH of many":    "redis.call('RPUSH', 'l', unpack(ARGV))",
	"LREM":             "redis.call('RPUSH', 'l', i) redis.call('LREM', 'l', 0, 'x')",
	"KEYS":             "redis.call('SET', i, 1) redis.call('KEYS', '*x')",
	"PUBLISH":          "redis.call('PUBLISH', 'c', i)",
	"INCRBYFLOAT":      "redis.call('INCRBYFLOAT', 'f', '0.1')",
	"long floats":      "redis.call('INCRBYFLOAT', 'f', '1e4000')",
	"short floats":     "redis.call('INCRBYFLOAT', i, '1e-4000')",
}

func runaway(l *testLog, statement string) command.Script { return loop(l, 1e9, statement) }

func loop(l *testLog, rounds int, statement string) command.Script {
	source := fmt.Sprint("local t = {} for i = 1, ", rounds, " do ", statement, " end")
	numbers := strings.Fields(counting(1000, " %d"))
	return luaScript(l.t, source, []string{strings.Repeat("v", 64_000)}, numbers...)
}
