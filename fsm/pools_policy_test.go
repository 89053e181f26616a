package fsm

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/testkit/testsize"
)

func newPolicyWorld(
	t rapid.TB, tt *testing.T, partitions int, moves uint32, policy command.PoolPolicy,
) *world {
	w := newWorld(t, tt, partitions, command.PoolSettings{Drain: 100, Moves: moves})
	w.setPolicy(policy)
	return w
}

func (w *world) setPolicy(policy command.PoolPolicy) command.Reply {
	return w.seal(command.PoolAlterWithPolicy{
		Alter: command.PoolAlter{Pool: w.pool}, Fields: command.AllPolicyFields, Policy: policy,
	})[0]
}

func (w *world) read(op command.Op, field string) command.Reply {
	replies, _ := w.log.m.Read(0, []command.Op{op})
	return fieldOf(w.t, replies[0], field)
}

func (w *world) stats() PoolStats { return w.log.m.Pools()[0] }

// readiness is the command that reports all of a worker's preparations as ready.
func (w *world) readiness(worker string) command.PoolReady {
	ready, parts := command.PoolReady{Member: w.member(worker)}, w.parts()
	for _, r := range w.log.m.state.preparationsOf(w.pool) {
		ready.Partitions = append(ready.Partitions,
			command.Release{Partition: uint32(r.partition), Token: parts[r.partition].token})
	}
	return ready
}

// reportRound lets 100 ms pass, and each worker report and hand over what it should.
func (w *world) reportRound(load func(partition int) uint64) {
	w.renew()
	w.pass(100)
	for _, worker := range w.workers() {
		report := command.PoolReport{Member: w.member(worker)}
		for partition := range w.parts() {
			report.Loads = append(report.Loads,
				command.PartitionLoad{Partition: uint32(partition), Load: load(partition)})
		}
		w.seal(report)
		w.acknowledge(worker, false)
	}
}

func skewed(partition int) uint64 { return uint64(60_000 / (5 + partition)) }

// warmWorld has a worker w0 that owns 16 partitions, and a worker w1 that has just joined.
func warmWorld(t *testing.T, join command.PoolJoin) *world {
	w := newPolicyWorld(t, t, 16, 3, command.PoolPolicy{Warmup: 800})
	w.staff(1, command.PoolJoin{Address: "old:1"})
	w.start("w1", join)
	return w
}

func TestWarmupDrainsOnlyWhatIsReady(t *testing.T) {
	w := warmWorld(t, command.PoolJoin{})
	if got := w.stats(); got.Preparing != 3 || got.Draining != 0 || got.Moving != 8 {
		t.Fatalf("after the join: %+v", got)
	}
	rows := w.read(command.PoolAssignment{Member: w.member("w1")}, "preparing").Elements
	if len(rows) != 3*5 || string(rows[2].Text) != "w0" || string(rows[3].Text) != "old:1" {
		t.Fatalf("the next owner is told %s", shown(command.Array(rows...)))
	}
	one := w.readiness("w1")
	one.Partitions = one.Partitions[:1]
	outdated := command.PoolReady{Member: one.Member, Partitions: slices.Clone(one.Partitions)}
	outdated.Partitions[0].Token--
	w.seal(outdated, w.readiness("w0"))
	if w.stats().Draining != 0 {
		t.Fatal("an outdated token or another worker ended a preparation")
	}
	w.seal(one)
	if w.stats().Preparing != 2 || w.stats().Draining != 1 {
		t.Fatalf("after one is ready: %+v", w.stats())
	}
	w.acknowledge("w0", false)
	// Now that there are two owners, one worker gets two of the three slots.
	if got := w.stats(); got.Preparing != 2 || w.owners()["w1"] != 1 {
		t.Fatalf("after the first move: %+v, %v", got, w.owners())
	}
}

func TestWarmupEndsAtTimeout(t *testing.T) {
	w := warmWorld(t, command.PoolJoin{})
	w.renew()
	w.pass(799)
	if w.stats().Draining != 0 {
		t.Fatal("a partition drains before the timeout")
	}
	w.log.now++
	got := w.log.seal(opsOf(command.Expire{})...).Pools
	if want := []PoolObservation{{w.pool, PoolWarmupTimeout, 3, 800}}; !slices.Equal(got, want) ||
		w.stats().Draining != 3 {
		t.Fatalf("observed %+v; %+v", got, w.stats())
	}
}

func TestDeadOwnersPartitionsSkipWarmup(t *testing.T) {
	w := warmWorld(t, command.PoolJoin{})
	w.permitted["w0"] = true
	w.seal(command.SessionClose{Session: w.sessions["w0"]})
	w.pass(0)
	if w.owners()["w1"] != 16 || w.stats().Preparing != 0 {
		t.Fatalf("%v, %+v", w.owners(), w.stats())
	}
}

func TestOwnerKeepsServingWhileNextOwnerIsAbsent(t *testing.T) {
	w := warmWorld(t, command.PoolJoin{Grace: 60_000})
	before := w.record()
	w.seal(command.SessionClose{Session: w.sessions["w1"]})
	w.renew()
	w.pass(900)
	if w.stats().Draining != 0 || w.stats().Preparing != 0 {
		t.Fatalf("%+v", w.stats())
	}
	since := command.PoolTable{Pool: w.pool, Since: before.version, Incarnation: before.incarnation}
	if changes := w.read(since, "changes"); len(changes.Elements) != 3*4 {
		t.Errorf("the cancelled preparations are not among the changes: %s", shown(changes))
	}
	w.seal(command.PoolLeave{Member: w.member("w0")})
	if w.stats().Draining != 3 {
		t.Errorf("a leaving owner waits for an absent worker: %+v", w.stats())
	}
}

func TestBalanceByLoadMovesOnceAndKeepsTheBalance(t *testing.T) {
	w := newPolicyWorld(t, t, 128, 0, command.PoolPolicy{Report: 100})
	w.staff(8, command.PoolJoin{})
	rounds := func() (version uint64) {
		for range 8 {
			w.reportRound(skewed)
		}
		return w.record().version
	}
	if before := w.record().version; rounds() != before || w.stats().LoadImbalance < 1.2 {
		t.Fatalf("reports alone changed the table, or the load is even: %+v", w.stats())
	}
	hottest := w.read(command.PoolInfo{Pool: w.pool}, "hottest").Elements
	if len(hottest) != command.HottestListed || fieldOf(t, hottest[0], "load").Integer != 12_000 ||
		fieldOf(t, hottest[9], "partition").Integer != 9 {
		t.Errorf("the hottest are %s", shown(command.Array(hottest...)))
	}
	w.setPolicy(command.PoolPolicy{Balance: command.BalanceLoad, Report: 100})
	if first, second := rounds(), rounds(); first != second || w.stats().LoadImbalance > 1.1 {
		t.Fatalf("versions %d and %d, %+v", first, second, w.stats())
	}
	before := w.parts()
	w.seal(command.PoolPin{Pool: w.pool, Partition: 0, Worker: before[0].owner})
	w.settle()
	if !slices.Equal(before, w.parts()) {
		t.Error("computing the target again undid the balance")
	}
	w.setPolicy(command.PoolPolicy{})
	w.settle()
	if w.stats().CountImbalance != 1 || w.stats().LoadImbalance != 0 {
		t.Errorf("after balancing by load was turned off: %+v", w.stats())
	}
}

func TestReportCountsOnlyOwnPartitionsOnce(t *testing.T) {
	w := newPolicyWorld(t, t, 4, 0, command.PoolPolicy{Report: 1000})
	w.staff(2, command.PoolJoin{})
	report := command.PoolReport{Member: w.member("w0")}
	for partition := range uint32(6) {
		report.Loads = append(report.Loads, command.PartitionLoad{Partition: partition, Load: 5})
	}
	for i, reply := range w.seal(report, report) {
		if got := fieldOf(t, reply, "accepted").Integer; got != int64(2-2*i) {
			t.Errorf("report %d: %d samples were accepted", i, got)
		}
	}
	report.Loads[0].Load = command.MaxPartitionLoad + 1
	if reply := w.seal(report)[0]; reply.Code != command.CodeLimit {
		t.Errorf("a load above the limit: %s", shown(reply))
	}
}

func TestPolicyIsCheckedAndCompared(t *testing.T) {
	policy := command.PoolPolicy{Warmup: 500, Balance: command.BalanceLoad}
	w := newPolicyWorld(t, t, 4, 0, policy)
	create := command.PoolCreate{Pool: w.pool, Partitions: 4, Settings: w.record().settings}
	explicit := policy.Effective()
	replies := w.seal(create, command.PoolCreateWithPolicy{Create: create, Policy: explicit},
		command.PoolCreateWithPolicy{Create: create, Policy: command.PoolPolicy{Warmup: 500}})
	if replies[0].IsError() || replies[1].IsError() || replies[2].Code != command.CodePoolExists {
		t.Errorf("%s", shown(command.Array(replies...)))
	}
	for _, bad := range []command.PoolPolicy{{Warmup: -1}, {Report: 99}, {Tolerance: 201}} {
		reply := w.seal(command.PoolAlterWithPolicy{
			Alter: command.PoolAlter{
				Pool: w.pool, Fields: command.PoolMoves, Settings: command.PoolSettings{Moves: 7},
			},
			Fields: command.AllPolicyFields, Policy: bad,
		})[0]
		if !reply.IsError() || w.record().settings.Moves != 0 {
			t.Errorf("%+v: %s", bad, shown(reply))
		}
	}
	next, err := w.log.m.Successor(1<<20, 0)
	if err != nil || machineOf(next).state.policyOf(w.pool) != explicit {
		t.Errorf("a restored cluster lacks the policy: %v", err)
	}
}

// The checks of TestPoolsWhateverHappens hold with warm hand-overs and balancing by load, a
// restored machine makes the same decisions, and moves limits the preparations.
func TestPoolsWithPolicyKeepInvariants(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		policies := rapid.SampledFrom([]command.PoolPolicy{
			{Warmup: 200, Balance: command.BalanceLoad, Report: 100}, {Warmup: 200},
			{Balance: command.BalanceLoad, Report: 100}, {},
		})
		partitions := rapid.SampledFrom([]int{1, 3, 20, 70}).Draw(rt, "partitions")
		moves := rapid.IntRange(4, 9).Draw(rt, "moves")
		w := newPolicyWorld(rt, t, partitions, uint32(moves), policies.Draw(rt, "policy"))
		router, restored, from := newRouter(w), newMachine(), 0
		for step := range rapid.IntRange(10, 50).Draw(rt, "steps") {
			switch rapid.IntRange(0, 9).Draw(rt, "kind") {
			case 0, 1:
				w.seal(w.readiness(fmt.Sprint("w", rapid.IntRange(0, 4).Draw(rt, "worker"))))
			case 2, 3:
				for range 3 {
					w.reportRound(skewed)
				}
			case 4:
				w.setPolicy(policies.Draw(rt, "policy"))
			default:
				w.step(rt)
			}
			if got := w.stats(); got.Preparing > int64(moves) || got.Draining-got.Overdue > int64(moves) {
				rt.Fatalf("%+v", got)
			}
			router.refresh(rt)
			if step == 9 {
				from = len(w.log.entries)
				if err := restored.Restore(bytes.NewReader(snapshotOf(w.log.m))); err != nil {
					rt.Fatal(err)
				}
			}
		}
		w.settle()
		for i, entry := range w.log.entries[from:] {
			restored.Apply(uint64(from+i+1), 1, entry)
		}
		if restored.state.chain != w.log.m.state.chain {
			rt.Fatal("the restored machine has another state")
		}
	})
}
