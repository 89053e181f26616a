package fsm

import (
	"bytes"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/redissyntax"
)

// worstCases are the single commands that do the most work, on a state that is filled to the
// limits. prepare fills the state and returns the command.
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
	{"rebalance of eight largest pools", func(l *testLog) command.Op {
		l.memberOfLargePools()
		l.now += 2000
		return command.Expire{}
	}},
	{"end of a worker of eight largest pools", func(l *testLog) command.Op {
		by := l.memberOfLargePools()
		l.now += 2000
		for range 20 {
			l.must(command.Expire{})
		}
		return command.SessionClose{Session: by.Session, SecretHash: by.Secret}
	}},
	{"release before 4,096 readers", func(l *testLog) command.Op {
		return l.queue(command.MaxWaitersPerLock, command.Shared, 1)
	}},
	{"release before 4,096 ended waits", func(l *testLog) command.Op {
		release := l.queue(command.MaxWaitersPerLock, command.Exclusive, 1)
		l.now += 60_000
		return release
	}},
	{"release before 50 ended waits for 1,000 names", func(l *testLog) command.Op {
		release := l.queue(50, command.Exclusive, command.MaxNamesPerLock)
		l.now += 60_000
		return release
	}},
	{"end of 50 waits for 1,000 names", func(l *testLog) command.Op {
		l.queue(50, command.Exclusive, command.MaxNamesPerLock)
		l.now += 60_000
		return command.Expire{}
	}},
	{"next entry after such an end", func(l *testLog) command.Op {
		l.queue(50, command.Exclusive, command.MaxNamesPerLock)
		l.now += 60_000
		l.must(command.Expire{})
		return command.Expire{}
	}},
	{"hand-over of 1,000 names", func(l *testLog) command.Op {
		by, names := l.credentials(80_000_000), manyNames(command.MaxNamesPerLock)
		l.must(hold(by, names...), waiting(by, 9000, names...))
		token := command.HoldRef{Waiter: command.WaiterID{Index: l.index}}
		l.must(command.HoldRelease{Name: names[0], Hold: token, By: by})
		return command.Tick{}
	}},
	{"MSET of 1,024 keys", func(*testLog) command.Op { return command.MultiSet{Pairs: pairs(1024)} }},
	{"transaction of 1,024 SET", func(*testLog) command.Op {
		var all command.Transaction
		for _, key := range manyNames(command.MaxOpsPerTransaction) {
			all.Ops = append(all.Ops, setNX(key, "v", 1000))
		}
		return all
	}},
	{"transaction of endless scripts", func(l *testLog) command.Op {
		endless := luaScript(l.t, "while true do end", nil)
		return transactionOf(1024, func(int) command.Op { return endless })
	}},
	{"transaction of 1,024 scripts", func(l *testLog) command.Op {
		return transactionOf(1024, func(i int) command.Op {
			return luaScript(l.t, "return redis.call('SET',KEYS[1],1,'PX',9)", []string{fmt.Sprint(i)})
		})
	}},
	{"transaction of PEXPIRE on values of 64 KB", func(l *testLog) command.Op {
		l.fillLarge("SET %d %s")
		return transactionOf(1024, func(i int) command.Op {
			return l.redisOp(fmt.Sprint("PEXPIRE ", i, " 10000"))
		})
	}},
	{"DEL of 1,024 values of 64 KB", onLarge("SET %d %s", "DEL"+counting(1024, " %d"))},
	{"DEL of 1,024 sets of 16", func(l *testLog) command.Op {
		l.fill(1024, func(i int) command.Op {
			return l.redisOp(fmt.Sprint("SADD ", i, counting(smallCollection, " %d")))
		})
		return l.redisOp("DEL" + counting(1024, " %d"))
	}},
	{"ZUNIONSTORE of members of 64 KB", onLarge("ZADD from 1 %[2]s%[1]d", "ZUNIONSTORE to 1 from")},
	{"ZPOPMIN of members of 64 KB", onLarge("ZADD from 1 %[2]s%[1]d", "ZPOPMIN from 1000")},
	{"SRANDMEMBER of members of 64 KB", onLarge("SADD from %d%s", "SRANDMEMBER from -10000")},
	{"LINSERT before items of 64 KB", onLarge("RPUSH from %d %s", "LINSERT from BEFORE 0 new")},
	{"SDIFF with 1,000 sets", onCollection("SADD", 19_000, "SDIFF from"+counting(1000, " %d"))},
	{"transaction of MSET, 2,700 keys", msets(2700)},
	{"transaction of MSET, 20,000 keys", msets(20_000)},
	{"script of SET, then an endless loop",
		endless("if i < 1000 then redis.call('SET',i,1,'PX',9) end")},
	{"script of SET until it is stopped", endless("redis.call('SET',i,1,'PX',9)")},
	{"script of ZADD until it is stopped", endless("redis.call('ZADD',i,1,1)")},
	{"script of large ZADD until it is stopped", endless("redis.call('ZADD',i,unpack(ARGV))")},
	{"script of SET of 64 KB until it is stopped", endless("redis.call('SET',i,KEYS[1])")},
	{"script of KEYS with a slow pattern", func(l *testLog) command.Op {
		long := strings.Repeat("a", 500)
		l.fill(300, func(i int) command.Op { return setNX(fmt.Sprint(long, i), "v", 80_000_000) })
		return luaScript(l.t, "for i=1,60 do redis.call('KEYS', ARGV[1]) end", nil, "*"+long[:250]+"b")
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

func transactionOf(ops int, op func(i int) command.Op) (all command.Transaction) {
	for i := range ops {
		all.Ops = append(all.Ops, op(i))
	}
	return all
}

func msets(keys int) func(*testLog) command.Op {
	return func(*testLog) command.Op {
		var all command.Transaction
		for some := range slices.Chunk(pairs(keys), 1000) {
			all.Ops = append(all.Ops, command.MultiSet{Pairs: some})
		}
		return all
	}
}

// counting repeats a format with the numbers below n.
func counting(n int, format string) string {
	var all strings.Builder
	for i := range n {
		fmt.Fprintf(&all, format, i)
	}
	return all.String()
}

// fillLarge runs a Redis command 1,024 times, with a number and 64 KB of text.
func (l *testLog) fillLarge(format string) {
	large := strings.Repeat("v", 64_000)
	for i := range 1024 {
		l.must(l.redisOp(fmt.Sprintf(format, i, large)))
	}
}

func onLarge(fill, line string) func(*testLog) command.Op {
	return func(l *testLog) command.Op {
		l.fillLarge(fill)
		return l.redisOp(line)
	}
}

// endless repeats a statement with a rising i. KEYS[1] has 64 KB, and ARGV has 1,000 numbers.
func endless(statement string) func(*testLog) command.Op {
	return func(l *testLog) command.Op {
		numbers := make([]string, 1000)
		for i := range numbers {
			numbers[i] = fmt.Sprint(i)
		}
		return luaScript(l.t, "for i=1,1e9 do "+statement+" end",
			[]string{strings.Repeat("v", 64_000)}, numbers...)
	}
}

// redisOp parses a Redis command.
func (l *testLog) redisOp(line string) command.Op {
	l.t.Helper()
	op, reply, ok := redissyntax.Scripting{Version: NewestVersion}.Parse(bytes.Fields([]byte(line)))
	if !ok {
		l.t.Fatalf("%s: %s", line, shown(reply))
	}
	return op
}

// onCollection fills the key "from" with size elements and returns the op for line.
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

// queue adds waiters that wait a minute for the given number of names. It returns the op that
// releases the first name.
func (l *testLog) queue(waiters int, mode command.Mode, names int) command.Op {
	op := command.HoldAcquire{Names: manyNames(names)[:1], TTLMilliseconds: 80_000_000}
	l.must(op)
	holder := command.HoldRef{Waiter: command.WaiterID{Index: l.index}}
	op.Names, op.Mode, op.WaitMilliseconds = manyNames(names), mode, 60_000
	for range waiters {
		l.must(op)
	}
	return command.HoldRelease{Name: op.Names[0], Hold: holder}
}

func (l *testLog) memberOfLargePools() command.Credentials {
	by := l.credentials(60_000)
	for _, pool := range manyNames(8) {
		l.must(command.PoolCreate{
			Pool: pool, Partitions: command.MaxPoolPartitions,
			Settings: command.PoolSettings{Debounce: 1000, Drain: 30_000},
		})
		l.must(command.PoolJoin{Weight: 1, Member: command.PoolMember{
			Pool: pool, Worker: "w", Session: by.Session, SecretHash: by.Secret,
		}})
	}
	return by
}

// largestPool joins workers to a pool with the maximum number of partitions. They are assigned
// partitions after a second.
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

// BenchmarkWorstCases measures how long one command blocks the machine and how many rows it writes.
// A command that exhausts its budget is stopped and undone. ms/Apply is the fastest run, since
// other processes only add time.
func BenchmarkWorstCases(b *testing.B) {
	// A node collects garbage when its heap has grown by 64 MiB. A test would every 4 MiB.
	defer runtime.KeepAlive(make([]byte, 64<<20))
	for _, c := range worstCases {
		b.Run(strings.ReplaceAll(c.name, " ", "-"), func(b *testing.B) {
			took, rows, spent := []time.Duration{}, 0, effort(0)
			for b.Loop() {
				l := raised(b)
				op := c.prepare(l)
				entry := command.Entry{Term: 1, Now: l.now, Commands: []command.Command{{Op: op}}}
				data := command.AppendEntry(nil, entry)
				before := l.m.state.journal.Changes()
				start := time.Now()
				reply := l.m.Apply(l.index+1, 1, data).Replies[0]
				took = append(took, time.Since(start))
				if spent = l.m.state.meter.spent; reply.Code == command.CodeLimit && spent <= effortBudgetV7 {
					b.Fatalf("it is beyond a limit: %s", reply.Text)
				}
				rows = l.m.state.journal.Changes() - before
			}
			slices.Sort(took)
			b.ReportMetric(took[0].Seconds()*1000, "ms/Apply")
			b.ReportMetric(took[len(took)/2].Seconds()*1000, "ms-median")
			b.ReportMetric(took[len(took)-1].Seconds()*1000, "ms-slowest")
			b.ReportMetric(float64(rows), "rows")
			b.ReportMetric(float64(spent), "effort")
			b.ReportMetric(0, "ns/op") // it includes the preparation
		})
	}
}
