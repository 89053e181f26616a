package fsm

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
	"github.com/coordd/coordd/internal/testkit/testsize"
)

func TestGarbageDoesNotAccumulate(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, source := range []string{
		"redis.call('SUNIONSTORE', 'copy', 'source')",
		"redis.call('ZUNIONSTORE', 'copy', 1, 'source') redis.call('DEL', 'copy')",
		"redis.call('SUNIONSTORE', ARGV[1], 'source') redis.call('PEXPIRE', ARGV[1], 1)",
		"for i = 1, 3000 do redis.call('SET', ARGV[1] .. ':' .. i, 1, 'PX', 1) end",
	} {
		l := raised(t)
		l.must(l.redisOp("SADD source" + counting(3000, " %d")))
		var early int64
		for round := range 12 {
			l.now++
			l.must(luaScript(t, source, nil, fmt.Sprint(round)), command.Expire{})
			if round == 1 {
				early = l.m.Memory().Used
			}
		}
		if used := l.m.Memory().Used; used > early*11/10 {
			t.Errorf("%s: the state grew from %d to %d bytes", source, early, used)
		}
		if err := checkInvariants(l.m); err != nil {
			t.Errorf("%s: %v", source, err)
		}
	}
}

func TestHistoryIsBoundedInBytes(t *testing.T) {
	t.Parallel()
	l := atVersion(t, versions.Capacity)
	lockName := func(i int) string { return fmt.Sprint(i, strings.Repeat("n", 4000)) }
	cycle := func(from, to int) {
		for i := from; i < to; i++ {
			l.must(command.LockAcquire{Name: lockName(i), TTLMilliseconds: 9000})
			l.must(command.LockRelease{Name: lockName(i), Token: command.Token(l.index)})
			l.entries = nil
		}
	}
	excess := func() int64 { return l.m.state.history.rows.Bytes() - command.MaxHistoryBytes }
	cycle(0, 5000)
	if excess() <= 0 || l.m.HasWork() {
		t.Fatal("version 8 bounds the history in bytes")
	}
	l.must(command.RaiseVersion{Version: versions.Isolation})
	for l.m.HasWork() {
		l.must(command.Expire{})
	}
	cycle(5000, 5100)
	if excess() > 0 || excess() < -5000 {
		t.Errorf("the history exceeds its limit by %d bytes", excess())
	}
	for i, want := range map[int]int{0: 0, 5099: 1} {
		reply := l.m.readOne(command.LockHistory{Name: lockName(i), Count: 9})
		if len(reply.Elements) != want {
			t.Errorf("lock %d has %d past holders, want %d", i, len(reply.Elements), want)
		}
	}
	if err := checkInvariants(l.m); err != nil {
		t.Error(err)
	}
}

func TestLargeRequestsLeaveNoScratchMemory(t *testing.T) {
	testsize.Slow(t)
	const n = 40_000
	l := raised(t)
	before := liveHeap()
	l.must(l.redisOp("RPUSH list"+counting(n, " %d")), l.redisOp("SADD set"+counting(n, " %d")))
	undone := luaScript(t, "redis.call('LTRIM', 'list', 0, 9) return ('x'):rep(5e6)", nil)
	if reply := l.do(undone)[0]; reply.Code != command.CodeLimit {
		t.Fatalf("%.80s", shown(reply))
	}
	l.must(l.redisOp("DEL list set"))
	for l.m.HasWork() {
		l.must(command.Expire{})
	}
	l.must(l.redisOp("MSET" + counting(n, " %d v")))
	l.must(l.redisOp("DEL" + counting(n, " %d")))
	l.entries = nil
	runtime.GC() // a second collection empties the pools
	if kept := liveHeap() - before; kept > 2<<20 {
		t.Errorf("an empty state keeps %d bytes", kept)
	}
	runtime.KeepAlive(l)
}
