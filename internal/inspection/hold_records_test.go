package inspection

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/testkit/testsize"
)

// cycle returns an entry that takes a lock and ends it for a reason, before its holder releases it.
func cycle(key string, value []byte, reason string) Entry {
	name := command.Name{Key: key}
	return Entry{Index: 1, Now: 2000, Trace: fsm.Trace{
		Steps: []fsm.TraceStep{
			{Kind: fsm.TraceWrite, Name: name, IfAbsent: true, Token: 1, Deadline: 2001, Value: value},
			{Kind: fsm.TraceDelete, Name: name, Token: 1, Reason: reason},
		},
		Requests: []fsm.TraceRequest{
			{Op: command.Set{Name: name, Value: value, Condition: command.IfAbsent}, To: 1},
			{Op: command.DeleteIf{Name: name, Condition: command.IfEqual, Operand: value}, From: 1, To: 2},
		},
	}}
}

func listed(holds *Holds, name string) *HoldReport {
	return holds.answer(&HoldQuery{Name: []byte(name), Count: 9}, 0)
}

func liveHeap() int {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}

// A flood of one class fills every limit. It displaces nothing of another class.
func TestMemoryIsBounded(t *testing.T) {
	testsize.Slow(t)
	for name, size := range map[string]struct{ names, nameBytes, valueBytes int }{
		"many names": {testsize.Pick(300_000, 10_000_000), 10, 32},
		"long names": {testsize.Pick(25_000, 200_000), command.MaxNameBytes - 20, command.MaxValueBytes},
	} {
		t.Run(name, func(t *testing.T) {
			c := newTestCluster(t)
			c.run("A lock job:1 aa; A lock job:2 aa; 1s; A release job:1 aa; B DEL job:2; A lock job:3 aa")
			holds, before := &c.nodes[0].Holds, liveHeap()
			prefix, value := "flood:"+strings.Repeat("x", size.nameBytes), make([]byte, size.valueBytes)
			for i := range size.names {
				entry := cycle(prefix+strconv.Itoa(i), value, fsm.ReasonExpired) // an overrun
				trace, id := &entry.Trace, command.Position{Index: uint64(i)}
				switch i % 5 {
				case 0: // released
					trace.Steps[1].Reason = fsm.ReasonDeleted
				case 1: // expired
					trace.Requests = trace.Requests[:1]
				case 2: // still held
					trace.Requests, trace.Steps = trace.Requests[:1], trace.Steps[:1]
				case 3: // its session expired
					*trace = fsm.Trace{Steps: []fsm.TraceStep{{Kind: fsm.TraceEnd,
						Name: trace.Steps[0].Name, Hold: id, Session: id, Reason: fsm.ReasonSessionEnded}}}
				}
				if err := holds.Apply(entry); err != nil {
					t.Fatal(err)
				}
			}
			grown := liveHeap() - before
			t.Logf("%d names: %.1f MiB", size.names, float64(grown)/(1<<20))
			if grown > MaxHoldsBytes*11/10 || grown < MaxHoldsBytes/2 {
				t.Errorf("the heap grew by %d bytes, with a limit of %d", grown, MaxHoldsBytes)
			}
			c.run("1s; A release job:2 aa; A release job:3 aa")
			for _, key := range []string{"job:1", "job:2", "job:3"} {
				if r := listed(holds, key); len(r.Holds) != 1 || len(r.Overruns) != 1 || r.Since != 1000 {
					t.Errorf("%s: %+v", key, r)
				}
			}
			if since := listed(holds, prefix+"0").Since; since < 2000 {
				t.Errorf("the flooded class claims to be complete since %d", since)
			}
		})
	}
}

func TestMemoryIsBoundedWithManyClasses(t *testing.T) {
	testsize.Slow(t)
	holds, before := &Holds{Origins: new(Origins)}, liveHeap()
	names := testsize.Pick(100_000, 10_000_000)
	for i := range names {
		class := strings.Map(func(r rune) rune { return r - '0' + 'g' }, strconv.Itoa(i))
		entry := cycle(class+":x", []byte("aa"), []string{fsm.ReasonExpired, fsm.ReasonDeleted}[i%2])
		entry.Now = command.Instant(2000 + i*20)
		if err := holds.Apply(entry); err != nil {
			t.Fatal(err)
		}
	}
	grown := liveHeap() - before
	t.Logf("%d classes: %.1f MiB", names, float64(grown)/(1<<20))
	report := holds.answer(&HoldQuery{Allowed: [][]byte{[]byte("*")}}, 0)
	if grown > MaxHoldsBytes || report.Since == 2000 {
		t.Errorf("the heap grew by %d bytes, and the counts are complete since %d", grown, report.Since)
	}
}

func TestOrdinaryHoldsDoNotDisplaceOverrunsOrAllocate(t *testing.T) {
	c := newTestCluster(t)
	c.run(handedOver + "A release k aa; B DEL k")
	holds, entry := &c.nodes[0].Holds, cycle("k", []byte("cc"), fsm.ReasonDeleted)
	if n := testing.AllocsPerRun(100_000, func() { _ = holds.Apply(entry) }); n > 0 {
		t.Errorf("%v allocations per cycle", n)
	}
	if report := listed(holds, "k"); len(report.Overruns) != 1 || report.Since == 1000 {
		t.Errorf("%+v", report)
	}
}

func TestRandomRequestsKeepRecordsConsistent(t *testing.T) {
	random, c := rand.New(rand.NewPCG(1, 2)), newTestCluster(t)
	pick := func(list ...string) string { return list[random.IntN(len(list))] }
	for range testsize.Pick(5000, 200_000) {
		request := pick("lock", "lock", "release", "renew", "obtain", "swap", "hlock", "hunlock",
			"rlock", "rlock", "runlock", "zlock", "zunlock", "keep", "shorten", "SET", "RENAME", "DEL",
			"promote", "steal") +
			" " + pick("k", "j")
		if !strings.HasPrefix(request, "DEL") {
			request += fmt.Sprint(" v", random.IntN(1+random.IntN(300)))
		}
		if random.IntN(500) == 0 {
			c.restartAll(pick(stopClean, stopCrash, stopForgets))
		}
		c.run(pick("1ms; ", "600ms; ") + pick("A ", "B ", "X ", "Y ") + request)
	}
	records := &c.nodes[0].Holds.records
	for i := range records.queues {
		for r := range records.queues[i].all {
			if r.stage != stage(i) || r.stage == stageOverrun && r.Hold.Reason != fsm.ReasonExpired {
				t.Fatalf("queue %d has %+v", i, r)
			}
			records.drop(r)
		}
		if records.queues[i].usage != (usage{}) {
			t.Errorf("the empty queue %d counts %d bytes", i, records.queues[i].total)
		}
	}
	if len(records.byName) > 0 || c.announced == 0 {
		t.Errorf("%d names are left, after %d overruns", len(records.byName), c.announced)
	}
}

func TestPanicDiscardsOnlyTheRecords(t *testing.T) {
	c := newTestCluster(t)
	broken := Entry{Trace: fsm.Trace{Requests: []fsm.TraceRequest{{To: 1}}}}
	if c.nodes[0].Holds.Apply(broken) == nil {
		t.Error("no error")
	}
	c.run(handedOver + "A release k aa")
	c.wantOverruns("aa@A release 200 bb@B")
}

func BenchmarkHoldCycle(b *testing.B) {
	holds := Holds{Origins: new(Origins)}
	entry := cycle("order:4711:pay", make([]byte, 32), fsm.ReasonDeleted)
	b.ReportAllocs()
	for b.Loop() {
		if err := holds.Apply(entry); err != nil {
			b.Fatal(err)
		}
	}
}
