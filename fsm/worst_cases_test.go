package fsm

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/redissyntax"
)

// worstCases are single commands that have the most to do, on a state that is filled up to the
// limits. prepare fills it and returns the command.
var worstCases = []struct {
	name    string
	prepare func(l *testLog) command.Op
}{
	{"acquire behind 4,095 waiters", func(l *testLog) command.Op {
		by := l.credentials(80_000_000)
		owned := func(owner int, wait int64, name string) command.HoldAcquire {
			op := waiting(by, wait, name)
			op.Owner = fmt.Sprint(owner)
			return op
		}
		l.must(owned(-1, 0, "hot"), owned(-2, 0, "mine"))
		l.fill(command.MaxWaitersPerLock-1, func(i int) command.Op { return owned(i, 80_000_000, "hot") })
		return owned(-2, 80_000_000, "hot")
	}},
	{"forced unlock of 10,000 readers", func(l *testLog) command.Op {
		l.readers(l.credentials(80_000_000), "k", 10_000, 0)
		return command.ForceUnlock{Name: "k", Reason: "benchmark", Actor: "operator"}
	}},
	{"end of 10,000 readers", func(l *testLog) command.Op {
		l.readers(l.credentials(1000), "k", 10_000, 500)
		l.now += 1000
		return command.Expire{}
	}},
	{"SET NX beside 10,000 ended readers", func(l *testLog) command.Op {
		l.readers(l.credentials(1000), "k", 10_000, 500)
		l.now += 1000
		return setNX("k", "v", 1000)
	}},
	{"SET NX beside 10,000 readers", func(l *testLog) command.Op {
		l.readers(l.credentials(80_000_000), "k", 10_000, 0)
		return setNX("k", "v", 1000)
	}},
	{"expiry of 100,000 keys", func(l *testLog) command.Op {
		l.fill(100_000, func(i int) command.Op { return setNX(fmt.Sprint(i), "v", 10_000) })
		l.now += 10_000
		return command.Expire{}
	}},
	{"script of KEYS, 19,000 keys", func(l *testLog) command.Op {
		l.fill(19_000, func(i int) command.Op { return setNX(fmt.Sprint(i), "v", 80_000_000) })
		return luaScript(l.t, "return #redis.call('KEYS', 'x*')", nil)
	}},
	{"script with numbers of 60 KB", func(l *testLog) command.Op {
		return luaScript(l.t, "while true do local y = ARGV[1] + 0 end", nil, strings.Repeat("1", 60_000))
	}},
	{"script that rearranges a table", func(l *testLog) command.Op {
		return luaScript(l.t, "local t={[0.5]=1} for i=1,4096 do t[i]=i end "+
			"while true do t[1.5]=1 t[1.5]=nil t[2.5]=1 t[2.5]=nil end", nil)
	}},
	{"script that inserts before a list", func(l *testLog) command.Op {
		return luaScript(l.t, "local t={} while true do table.insert(t,1,1) end", nil)
	}},
	{"acquire of 1,000 names", func(l *testLog) command.Op {
		return hold(l.credentials(80_000_000), manyNames(command.MaxNamesPerLock)...)
	}},
	{"release of 1,000 names", func(l *testLog) command.Op {
		by, names := l.credentials(80_000_000), manyNames(command.MaxNamesPerLock)
		l.must(hold(by, names...), waiting(by, 9000, names...))
		token := command.HoldRef{Waiter: command.WaiterID{Index: l.index}}
		return command.HoldRelease{Name: names[0], Hold: token, By: by}
	}},
	{"rebalance of the largest pool", func(l *testLog) command.Op {
		l.largestPool(100)
		l.now += 2000
		return command.Expire{}
	}},
	{"end of 100 workers of the largest pool", func(l *testLog) command.Op {
		l.largestPool(100)
		l.now += 2000
		l.must(command.Expire{})
		l.must(command.Tick{})
		l.now += 10_000
		return command.Expire{}
	}},
	{"MSET of 1,024 keys", func(*testLog) command.Op { return command.MultiSet{Pairs: pairs(1024)} }},
	{"transaction of 1,024 SET", func(*testLog) command.Op {
		var all command.Transaction
		for _, key := range manyNames(command.MaxOpsPerTransaction) {
			all.Ops = append(all.Ops, setNX(key, "v", 1000))
		}
		return all
	}},
	{"transaction of MSET, 20,000 keys", func(*testLog) command.Op {
		var all command.Transaction
		for some := range slices.Chunk(pairs(20_000), 1000) {
			all.Ops = append(all.Ops, command.MultiSet{Pairs: some})
		}
		return all
	}},
	{"script that repeats MSET", func(l *testLog) command.Op {
		return luaScript(l.t, "for i=1,2000 do ARGV[2]=i redis.call('MSET', unpack(ARGV)) end", nil,
			manyNames(1024)...)
	}},
	{"SUNIONSTORE of 2,500", onCollection("SADD", 2500, "SUNIONSTORE to from")},
	{"ZUNIONSTORE of 2,500", onCollection("ZADD", 2500, "ZUNIONSTORE to 1 from")},
	{"ZUNION of 6,666", onCollection("ZADD", 6666, "ZUNION 1 from WITHSCORES")},
	{"ZRANGE of 9,999", onCollection("ZADD", 9999, "ZRANGE from 0 -1 WITHSCORES")},
	{"ZREMRANGEBYRANK of 5,000", onCollection("ZADD", 30_000, "ZREMRANGEBYRANK from 1 5000")},
	{"ZPOPMIN of 4,000", onCollection("ZADD", 30_000, "ZPOPMIN from 4000")},
	{"LTRIM of 20,000", onCollection("RPUSH", 30_000, "LTRIM from 20000 -1")},
	{"LINSERT before 9,999", onCollection("RPUSH", 9999, "LINSERT from BEFORE 0 new")},
}

// redisOp is the op of a Redis command.
func (l *testLog) redisOp(line string) command.Op {
	l.t.Helper()
	op, reply, ok := redissyntax.Scripting{Version: NewestVersion}.Parse(bytes.Fields([]byte(line)))
	if !ok {
		l.t.Fatalf("%s: %s", line, shown(reply))
	}
	return op
}

// onCollection fills the key "from" with so many elements, for a Redis command.
func onCollection(add string, size int, line string) func(*testLog) command.Op {
	return func(l *testLog) command.Op {
		l.fill(size, func(i int) command.Op {
			if add == "ZADD" {
				return l.redisOp(fmt.Sprint("ZADD from ", i, i))
			}
			return l.redisOp(fmt.Sprint(add, " from ", i))
		})
		return l.redisOp(line)
	}
}

// largestPool has workers join a pool of the most partitions. They get theirs after a second.
func (l *testLog) largestPool(workers int) {
	l.must(command.PoolCreate{
		Pool: "p", Partitions: command.MaxPoolPartitions,
		Settings: command.PoolSettings{Debounce: 1000, Drain: 30_000},
	})
	for i := range workers {
		by := l.credentials(10_000)
		l.must(command.PoolJoin{Weight: 1, Member: command.PoolMember{
			Pool: "p", Worker: fmt.Sprint("w", i), Session: by.Session, SecretHash: by.Secret,
		}})
	}
}

// BenchmarkWorstCases tells how long one command keeps the machine, and how many rows it writes.
func BenchmarkWorstCases(b *testing.B) {
	for _, c := range worstCases {
		b.Run(strings.ReplaceAll(c.name, " ", "-"), func(b *testing.B) {
			fastest, rows := time.Hour, 0
			for b.Loop() {
				l := raised(b)
				op := c.prepare(l)
				entry := command.Entry{Term: 1, Now: l.now, Commands: []command.Command{{Op: op}}}
				data := command.AppendEntry(nil, entry)
				before := l.m.state.written
				start := time.Now()
				reply := l.m.Apply(l.index+1, 1, data).Replies[0]
				fastest = min(fastest, time.Since(start))
				if reply.Code == command.CodeLimit {
					b.Fatalf("it is beyond a limit: %s", reply.Text)
				}
				rows = l.m.state.written - before
			}
			b.ReportMetric(float64(fastest.Microseconds())/1000, "ms/Apply")
			b.ReportMetric(float64(rows), "rows")
			b.ReportMetric(0, "ns/op") // it includes the preparation
		})
	}
}
