package fsm

import (
	"bytes"
	"fmt"
	"runtime"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
	"github.com/coordd/coordd/internal/testkit/testsize"
)

func liveHeap() int64 {
	runtime.GC() // the first cycle only retires what earlier tests have left in a sync.Pool
	runtime.GC()
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

// The estimate tracks the real heap size for every type of data.
func TestMemoryEstimateMatchesHeap(t *testing.T) {
	testsize.Slow(t)
	fills := map[string]func(string, command.Credentials) command.Op{
		"large values": func(text string, _ command.Credentials) command.Op {
			return command.Set{Name: name(text), Value: make([]byte, 60_000)}
		},
	}
	for _, what := range []string{"hash", "list", "set", "sorted set", "keys", "locks of a session"} {
		fills[what] = thresholdFills[what]
	}
	for what, fill := range fills {
		l := raised(t)
		l.must(command.SessionOpen{SecretHash: scenarioSecret, TTLMilliseconds: 9000})
		by := command.Credentials{Session: command.SessionID{Index: l.index}, Secret: scenarioSecret}
		before := liveHeap()
		for i := 0; l.m.Memory().Used < 2<<20; i++ {
			l.must(fill(fmt.Sprint("key:", i), by))
			l.entries = nil
		}
		heap, estimate := liveHeap()-before, l.m.Memory().Used
		t.Logf("%s: the heap is %d%% of the estimate", what, heap*100/estimate)
		if heap > estimate*11/10 || heap < estimate*6/10 {
			t.Errorf("%s: the heap has grown by %d bytes, and the estimate is %d", what, heap, estimate)
		}
	}
}

func TestEveryTableHasRowOverhead(t *testing.T) {
	for _, table := range newState().tables() {
		if id := table.ID(); id != historyTableID && overheadOf(id) == 0 {
			t.Errorf("table %d is missing from rowOverhead", id)
		}
	}
}

// The machine enforces the limit itself, so requests that are already in flight cannot exceed it.
func TestMemoryLimitRefusesGrowth(t *testing.T) {
	const limit = 100_000
	l := atVersion(t, versions.Metering)
	l.must(command.Setting{Key: MemoryLimitSetting, Value: fmt.Sprint(limit)})
	if usage := l.m.Memory(); usage.Limit != 0 {
		t.Errorf("version 7 has a limit: %+v", usage)
	}
	l.must(command.RaiseVersion{Version: versions.Capacity}, setNX("lock", "me", 9000))
	push := command.ListPush{Name: name("list"), Items: [][]byte{make([]byte, 1000)}}
	for range 200 {
		l.do(push)
	}
	usage := l.m.Memory()
	if !usage.Full() || usage.Used > limit+2000 {
		t.Fatalf("after too many pushes the state is at %+v", usage)
	}
	if err := l.m.Restore(bytes.NewReader(snapshotOf(l.m))); err != nil || l.m.Memory() != usage {
		t.Fatalf("restored, the state is at %+v, not %+v: %v", l.m.Memory(), usage, err)
	}
	for _, op := range []command.Op{push, command.Transaction{Ops: []command.Op{push}}} {
		if reply := l.do(op)[0]; reply.Code != command.CodeOutOfMemory {
			t.Errorf("%T in a full state: %s", op, shown(reply))
		}
	}
	l.must(command.SessionOpen{TTLMilliseconds: 9000, Node: true}) // nodes need it to forward commands
	l.must(command.Delete{Names: []command.Name{name("lock"), name("list")}})
	l.must(command.Expire{})
	l.must(push)
}
