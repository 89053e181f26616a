package fsm

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
	"github.com/coordd/coordd/internal/testkit/testsize"
)

func withSharedHolders(l *testLog, n int) *testLog {
	op := command.HoldAcquire{Names: []string{"shared"}, Mode: command.Shared, TTLMilliseconds: 9000}
	l.fill(n, func(int) command.Op { return op })
	return l
}

// hiddenWork has loops whose work the handlers do not count. Each takes more than a third of a
// second for the given number of rounds.
var hiddenWork = []struct {
	name, setup, statement string
	rounds                 int
}{
	{"holders", "", "redis.call('EXISTS', 'shared')", 10_000},
	{"digits of a field", "redis.call('HSET', 'h', 'f', ('1'):rep(6e4))",
		"redis.pcall('HINCRBY', 'h', 'f', 1)", 10_000},
	{"digits of a key", "redis.call('SET', 'k', ('0'):rep(6e4))", "redis.pcall('INCR', 'k')", 10_000},
	{"long keys", "for i = 1, 12 do t[('k'):rep(1e5) .. i] = i end",
		"for _ in pairs(t) do end", 10_000},
	{"length", "t = {[1] = 1" + counting(29, ", [2 * 2 ^ %d] = 1") + "}", "local n = #t", 300_000},
}

func hiddenLoop(l *testLog, setup, statement string, rounds int) command.Op {
	withSharedHolders(l, 200)
	return luaScript(l.t,
		fmt.Sprint("local t = {} ", setup, " for _ = 1, ", rounds, " do ", statement, " end"), nil)
}

func TestBudgetBoundsWorkThatHandlersDoNotCount(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, c := range hiddenWork {
		l := raised(t)
		op := hiddenLoop(l, c.setup, c.statement, c.rounds)
		sum := l.m.state.journal.Sum()
		if reply := l.do(op)[0]; reply.Code != command.CodeLimit ||
			l.m.state.meter.measured <= effortBudget || l.m.state.journal.Sum() != sum {
			t.Errorf("%s: %s, with the meter at %+v", c.name, shown(reply), l.m.state.meter)
		}
	}
}

// Whatever size of these requests fits the budget of version 8 must still fit.
func TestMeasuringDoesNotRaiseEffortOfLockLibraries(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, c := range slices.Concat(libraryCases, sizeCases) {
		old, l := atVersion(t, versions.Capacity), raised(t)
		old.must(c.prepare(old, 2000))
		l.must(c.prepare(l, 2000))
		if got, want := l.m.state.meter.spent, old.m.state.meter.spent; got > want {
			t.Errorf("%s: the effort rose from %d to %d", c.name, want, got)
		}
	}
}

// An added or removed table access changes where a request stops, and needs a machine version.
func TestMeasuredEffortsOfVersion9ArePinned(t *testing.T) {
	var efforts strings.Builder
	note := func(name string, prepare func(*testLog) command.Op) {
		l := atVersion(t, versions.Isolation)
		l.do(prepare(l))
		fmt.Fprintf(&efforts, "%s: %d of %d\n", name, l.m.state.meter.measured, l.m.state.meter.spent)
	}
	for _, c := range slices.Concat(libraryCases, sizeCases) {
		note(c.name, func(l *testLog) command.Op { return c.prepare(l, 100) })
	}
	for _, name := range slices.Sorted(maps.Keys(runawayScripts)) {
		note("loop of "+name, func(l *testLog) command.Op { return loop(l, 3, runawayScripts[name]) })
	}
	for _, c := range hiddenWork {
		note(c.name, func(l *testLog) command.Op { return hiddenLoop(l, c.setup, c.statement, 3) })
	}
	const pinned = "testdata/efforts9.txt"
	if want := string(readFile(t, ".", pinned)); efforts.String() != want {
		t.Error(firstDifference(efforts.String(), want))
	}
}

// The holder hints let a release skip the reservations that earlier releases have left.
func TestRestoredReplicaMeasuresTheSame(t *testing.T) {
	l := raised(t)
	l.fill(20, func(int) command.Op {
		return command.HoldAcquire{
			Names: []string{"shared"}, Mode: command.Shared, TTLMilliseconds: 9000,
			AtLeast: 5000,
		}
	})
	granted := l.index
	for i := range uint32(20) {
		restored := newMachine()
		if err := restored.Restore(bytes.NewReader(snapshotOf(l.m))); err != nil {
			t.Fatal(err)
		}
		hold := command.HoldRef{Waiter: command.WaiterID{Index: granted, Offset: i}}
		l.must(command.HoldRelease{Name: "shared", Hold: hold})
		restored.Apply(l.index, 1, l.entries[len(l.entries)-1])
		if got, want := restored.state.meter.measured, l.m.state.meter.measured; got != want {
			t.Fatalf("release %d: measured %d after a restore, and %d without", i, got, want)
		}
	}
}

func TestEntryDefersRequestsAfterMuchMeasuredWork(t *testing.T) {
	for version, deferred := range map[uint32]bool{versions.Capacity: false, NewestVersion: true} {
		l := withSharedHolders(atVersion(t, version), 2000)
		session := l.opened(9000)
		commands := make([]command.Command, 30)
		for i := range commands {
			commands[i].Request = command.Request{Session: session, Number: uint64(i + 1)}
			commands[i].Op = command.HoldAcquire{Names: []string{"shared"}, TTLMilliseconds: 9000}
		}
		replies := l.seal(commands...).Replies
		if replies[0].Code != command.CodeHeld || (replies[29].Type == command.ReplyAgain) != deferred {
			t.Errorf("version %d: %s, and last %s", version, shown(replies[0]), shown(replies[29]))
		}
	}
}

func TestReadOfManyHoldersDoesNotBlockApply(t *testing.T) {
	l := withSharedHolders(raised(t), 1000)
	ops := []command.Op{l.redisOp("EXISTS" + strings.Repeat(" shared", 20))}
	if !l.m.Answer(&Query{Ops: ops}, 0, Manner{Brief: true}).Long {
		t.Fatal("a brief read visited 20,000 holders")
	}
	before := l.index
	outcome := l.m.Answer(&Query{Ops: ops}, 0, Manner{Yield: func() {
		l.now += 9000
		l.must(command.Expire{})
	}})
	if l.index == before || outcome.Replies[0].Integer != 20 {
		t.Errorf("%s, beside %d entries", shown(outcome.Replies[0]), l.index-before)
	}
}
