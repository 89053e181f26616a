package fsm

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
	"github.com/coordd/coordd/internal/testkit/testsize"
)

func TestBudgetAdmits10000HoldersOrWaiters(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, c := range libraryCases {
		t.Run(c.name, func(t *testing.T) {
			var spent []effort
			for _, n := range []int{1000, 10_000} {
				l := atVersion(t, versions.Capacity)
				if reply := l.do(c.prepare(l, n))[0]; reply.Integer != int64(n) {
					t.Fatalf("%d: %s", n, shown(reply))
				}
				spent = append(spent, l.m.state.meter.spent)
			}
			if spent[1] > 11*spent[0] || spent[1] > effortBudget/2 {
				t.Errorf("the effort is %d for 1,000 and %d for 10,000", spent[0], spent[1])
			}
			l := atVersion(t, 7)
			if reply := l.do(c.prepare(l, 2000))[0]; !reply.IsError() {
				t.Errorf("version 7 returned %s, want an error", shown(reply))
			}
		})
	}
}

// Nodes of different builds must stop a request at the same point.
func TestEffortsOfVersion8ArePinned(t *testing.T) {
	testsize.Slow(t)
	var efforts strings.Builder
	note := func(name string, prepare func(*testLog) command.Op) {
		l := atVersion(t, 8)
		if reply := l.do(prepare(l))[0]; reply.IsError() {
			t.Errorf("%s: %s", name, shown(reply))
		}
		fmt.Fprintf(&efforts, "%s: %d\n", name, l.m.state.meter.spent)
	}
	for _, c := range slices.Concat(libraryCases, sizeCases) {
		note(c.name, func(l *testLog) command.Op { return c.prepare(l, 100) })
	}
	for _, name := range slices.Sorted(maps.Keys(runawayScripts)) {
		note("loop of "+name, func(l *testLog) command.Op { return loop(l, 10, runawayScripts[name]) })
	}
	const pinned = "testdata/efforts8.txt"
	if want := string(readFile(t, ".", pinned)); efforts.String() != want {
		t.Error(firstDifference(efforts.String(), want))
	}
}

func TestElementLimitsFollowTheVersion(t *testing.T) {
	t.Parallel()
	count := luaScript(t, "return #ARGV", nil)
	for what, op := range map[string]func(n int) command.Op{
		"keys": func(n int) command.Op { return command.Delete{Names: make([]command.Name, n)} },
		"watches": func(n int) command.Op {
			return command.Transaction{Watches: watches(n), Ops: repeated(1)}
		},
		"commands": func(n int) command.Op { return command.Transaction{Ops: repeated(n)} },
		"arguments": func(n int) command.Op {
			count.Arguments = make([][]byte, n)
			return count
		},
	} {
		for version, limit := range map[uint32]int{7: 1024, versions.Capacity: 100_000} {
			for _, n := range []int{limit, limit + 1} {
				reply := atVersion(t, version).do(op(n))[0]
				named := strings.Contains(shown(reply), fmt.Sprint("the limit is ", limit))
				if reply.IsError() != (n > limit) || reply.IsError() != named {
					t.Errorf("version %d, %d %s: %.200s", version, n, what, shown(reply))
				}
			}
		}
	}
}

// A script can store the text of an error, so older versions must keep it.
func TestScriptCallsKeepTheElementLimitOfTheirVersion(t *testing.T) {
	for _, call := range []string{"'DEL'", "'SADD', 's'", "'RPUSH', 'l'", "'MGET'"} {
		op := luaScript(t, "local t = {} for i = 1, 1025 do t[i] = i end "+
			"local r = redis.pcall("+call+", unpack(t)) return type(r) == 'table' and r.err", nil)
		old, now := atVersion(t, 7).do(op)[0], atVersion(t, versions.Capacity).do(op)[0]
		if !strings.HasSuffix(string(old.Text), "in one command are too many; the limit is 1024") ||
			!now.IsNil() {
			t.Errorf("%s: version 7 returned %s, version 8 %s", call, shown(old), shown(now))
		}
	}
}

// The first release limited a transaction only by its 1,024 commands and 256 KiB.
func TestLargestTransactionsOfTheFirstReleaseRun(t *testing.T) {
	t.Parallel()
	for name, prepare := range map[string]func(*testLog) command.Op{
		"MSET": msets(30_000),
		"MGET": func(l *testLog) command.Op {
			read := l.redisOp("MGET" + counting(1000, " %d"))
			return transactionOf(40, func(int) command.Op { return read })
		},
		"scripts": func(*testLog) command.Op {
			source := "for i = 1, 20 do redis.call('SET', KEYS[1] .. i, i, 'PX', 9000) end"
			return transactionOf(1024, func(i int) command.Op {
				return luaScript(t, source, []string{fmt.Sprint(i, ":")})
			})
		},
	} {
		l := raised(t)
		reply := l.do(prepare(l))[0]
		if len(reply.Elements) == 0 || slices.ContainsFunc(reply.Elements, command.Reply.IsError) {
			t.Errorf("%s: %.200s", name, shown(reply))
		}
	}
}

func TestRunawayScriptLeavesNoTrace(t *testing.T) {
	t.Parallel()
	for name, limit := range map[string]string{
		"SET of 64 KB": "the limit is an effort of 250000000",
		"LREM":         "the limit is an effort of 250000000",
		"upper":        "33554432 bytes of memory",
	} {
		l := raised(t)
		sum := l.m.state.journal.Sum()
		op := runaway(l, "if i == 1 then redis.call('SET', 'first', 1) end "+runawayScripts[name])
		applied := l.seal(command.Command{Op: op})
		reply := applied.Replies[0]
		if reply.Code != command.CodeLimit || !strings.Contains(shown(reply), limit) ||
			l.m.state.journal.Sum() != sum || len(applied.Events) > 0 {
			t.Errorf("%s: %s, with %d events", name, shown(reply), len(applied.Events))
		}
	}
}

func TestReadsOutsideLogAreMetered(t *testing.T) {
	l := raised(t)
	reads := luaScript(t, "for i = 1, ARGV[1] do redis.call('EXISTS', KEYS[1]) end return 1",
		[]string{strings.Repeat("k", 4000)}, "5000")
	reads.ReadsOnly = true
	if reply := l.m.readOne(reads); reply.Integer != 1 {
		t.Errorf("5,000 calls: %s", shown(reply))
	}
	three := command.Transaction{Ops: []command.Op{reads, reads, reads}}
	endless := reads
	endless.Arguments = [][]byte{[]byte("1e15")}
	for _, op := range []command.Op{three, endless} {
		if reply := l.m.readOne(op); !strings.Contains(shown(reply), "too much work") {
			t.Errorf("%T: %s", op, shown(reply))
		}
	}
	l.must(setNX("k", "v", 1000)) // blocks if a read did not release the machine's lock
}

func TestEveryReplyObeysTheReplyLimit(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	l := raised(t)
	large := strings.Repeat("v", 64_000)
	for _, line := range []string{"SADD set ", "ZADD sorted 1 ", "HSET hash f ", "SET k "} {
		l.must(l.redisOp(line + large))
	}
	l.fill(1100, func(i int) command.Op {
		op := l.redisOp(fmt.Sprint("HSET wide ", i, " v")).(command.HashSet)
		op.Fields[0].Value = []byte(large)
		return op
	})
	for _, line := range []string{
		"SRANDMEMBER set -3000", "ZRANDMEMBER sorted -3000", "HRANDFIELD hash -3000 WITHVALUES",
		"MGET" + strings.Repeat(" k", 3000), "HMGET hash" + strings.Repeat(" f", 3000),
		"HSCAN wide 0 COUNT 2000",
	} {
		op := l.redisOp(line)
		replies := map[string]command.Reply{"read": l.m.readOne(op), "log": l.do(op)[0]}
		for where, reply := range replies {
			if reply.Code != command.CodeLimit || !strings.Contains(shown(reply), "64 MiB") {
				t.Errorf("%.30s, in the %s: %d elements, %q", line, where, len(reply.Elements), reply.Text)
			}
		}
	}
}

func TestWriteWithTooLongReplyIsRefused(t *testing.T) {
	for source, refused := range map[string]bool{
		"return string.rep('x', 4e6)":                              false,
		"return string.rep('x', 5e6)":                              true,
		"error(string.rep('x', 5e6))":                              true,
		"local t = {} for i = 1, 50000 do t[i] = 'x' end return t": false,
	} {
		l := raised(t)
		reply := l.do(luaScript(t, "redis.call('SET', 'k', 1) "+source, nil))[0]
		if (reply.Code == command.CodeLimit) != refused || (l.m.state.names.Len() == 0) != refused {
			t.Errorf("%s: %.100s, with %d keys", source, reply.Text, l.m.state.names.Len())
		}
	}
}

func TestDeeplyNestedMessagePackIsAnError(t *testing.T) {
	op := luaScript(t, `return cmsgpack.unpack(string.rep('\145', 1e6))`, nil)
	if reply := raised(t).do(op)[0]; !strings.Contains(shown(reply), "stack overflow") {
		t.Error(shown(reply))
	}
}
