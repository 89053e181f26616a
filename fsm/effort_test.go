package fsm

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/testkit/testsize"
)

// worstCaseRules are the versions at which the worst cases run: the first one that bounds work, the
// one that nodes of the last release share with this build, and the newest.
var worstCaseRules = []struct {
	version uint32
	budget  effort
	pinned  string
}{
	{7, effortBudgetV7, "testdata/efforts.txt"},
	{16, effortBudget, "testdata/efforts16.txt"},
	{NewestVersion, effortBudget, "testdata/efforts_newest.txt"},
}

// TestSomeWorstCasesDoBoundedWork is a sample of TestWorstCasesDoBoundedWork, with a command that
// finishes, one that is stopped and one that defers work.
func TestSomeWorstCasesDoBoundedWork(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	sample := []string{
		"transaction of 1,024 scripts", "script of SET, then an endless loop", "end of 10,000 readers",
	}
	for _, rules := range worstCaseRules {
		pinned, found := "\n"+string(readFile(t, ".", rules.pinned)), 0
		for _, c := range worstCases {
			if !slices.Contains(sample, c.name) {
				continue
			}
			found++
			line := runWorstCase(atVersion(t, rules.version), rules.budget, c.name, c.prepare)
			if !strings.Contains(pinned, "\n"+line) {
				t.Errorf("%s lacks the line %q", rules.pinned, line)
			}
		}
		if found != len(sample) {
			t.Errorf("found %d of the cases %q", found, sample)
		}
	}
}

// runWorstCase checks that a stopped command leaves no changes, and that deferred work finishes in
// small steps. It returns the line that pins the command's effort, or "" if it is not metered.
func runWorstCase(
	l *testLog, budget effort, name string, prepare func(*testLog) command.Op,
) (pinned string) {
	t, op, s := l.t, prepare(l), l.m.state
	apply := func(op command.Op) command.Reply {
		before := s.journal.Changes()
		l.index++
		entry := command.Entry{Term: 1, Now: l.now, Commands: []command.Command{{Op: op}}}
		reply := l.m.Apply(l.index, 1, command.AppendEntry(nil, entry)).Replies[0]
		if rows := s.journal.Changes() - before; rows > command.MaxRowsPerCommand/2 &&
			s.meter.spent == 0 {
			t.Errorf("%s: one entry wrote %d rows", name, rows)
		}
		return reply
	}
	sum := s.journal.Sum()
	reply := apply(op)
	refused := reply.Code == command.CodeLimit
	// From version 8 on, the budget admits replies that exceed their own limit.
	stopped := refused && !bytes.Contains(reply.Text, []byte("the answer would take"))
	if stopped != (s.meter.spent > budget) || refused && s.journal.Sum() != sum {
		t.Errorf("%s: %s with the meter at %+v", name, shown(reply), s.meter)
	}
	if s.meter.spent > 0 {
		pinned = fmt.Sprintf("%s: %d\n", name, s.meter.spent)
	}
	for entries := 0; l.m.HasWork() || reply.Type == command.ReplyAgain; entries++ {
		if reply.Type == command.ReplyAgain {
			reply = apply(op)
		}
		apply(command.Expire{})
		if entries > 500 {
			t.Fatalf("%s: there is still work", name)
		}
	}
	return pinned
}

func TestOlderLogsKeepTheirLargeTransactions(t *testing.T) {
	for version, want := range map[uint32]int{6: 3000, 7: 0} {
		l := atVersion(t, version)
		l.do(msets(3000)(l))
		if names := l.m.state.names.Len(); names != want {
			t.Errorf("version %d: %d keys", version, names)
		}
	}
}

func TestPcallCannotCatchBudgetError(t *testing.T) {
	l := raised(t)
	script := endless("redis.pcall('SET',i,KEYS[1]) if i == 2000 then return 1 end")(l)
	applied := l.seal(command.Command{Op: command.Transaction{Ops: []command.Op{
		setNX("before", "v", 1000), script, setNX("after", "v", 1000),
	}}})
	if reply := applied.Replies[0]; reply.Code != command.CodeLimit ||
		l.m.state.names.Len()+len(applied.Events) > 0 {
		t.Errorf("%s, with %d keys and %d events",
			shown(reply), l.m.state.names.Len(), len(applied.Events))
	}
}

func TestWaiterIsGrantedBehindManyExpiredWaiters(t *testing.T) {
	l := raised(t)
	name := manyNames(1)
	op := command.HoldAcquire{Names: name, TTLMilliseconds: 60_000, WaitMilliseconds: 60_000}
	l.fill(2000, func(int) command.Op { return op })
	op.WaitMilliseconds = 600_000
	l.must(op)
	live := command.HoldOutcome{Name: name[0], Waiter: command.WaiterID{Index: l.index}}
	l.now += 60_000
	for range 6 {
		applied := l.seal(command.Command{Op: setNX(name[0], "v", 9)},
			command.Command{Op: command.Expire{}})
		if reply := applied.Replies[0]; reply.Type == command.ReplyStatus {
			t.Fatal("SET NX overtook the queue")
		}
		if err := checkInvariants(l.m); err != nil {
			t.Fatal(err)
		}
	}
	if outcome := holdClass(l.m.readOne(live)); outcome != "granted x1" {
		t.Error(outcome)
	}
}

func TestSlowPatternsAndLargeMembersAreReadOnACopy(t *testing.T) {
	l := raised(t)
	long := strings.Repeat("a", 500)
	l.must(setNX(long, "v", 9000), setNX(long+"a", "v", 9000))
	l.must(l.redisOp("SADD from " + strings.Repeat("v", 64_000)))
	for _, line := range []string{"KEYS *" + long[:250] + "b", "SRANDMEMBER from -100"} {
		query := &Query{Ops: []command.Op{l.redisOp(line)}}
		if !l.m.Answer(query, l.now, Manner{Brief: true}).Long {
			t.Errorf("%.20s blocks Apply", line)
		}
	}
}

// The script's deletion is undone, so the event's reason comes from the command after it.
func TestUndoneScriptKeepsEventsOfTransaction(t *testing.T) {
	l := raised(t)
	l.must(setNX("old", "v", 9000))
	refused := luaScript(t, "redis.call('DEL','old','new') return string.rep('x', 1e9)", nil)
	applied := l.seal(command.Command{Op: command.Transaction{Ops: []command.Op{
		setNX("new", "v", 9000), refused, l.redisOp("SET old w"),
	}}})
	var events []string
	for _, event := range applied.Events {
		if event.Type != EventChanged {
			events = append(events, event.Name.Key+":"+event.Reason)
		}
	}
	if got := strings.Join(events, " "); got != "new: old:"+ReasonOverwritten+" old:" {
		t.Error(got)
	}
}
