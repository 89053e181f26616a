package fsm

import (
	"bytes"
	"flag"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
	"github.com/coordd/coordd/internal/testkit/swarm"
	"github.com/coordd/coordd/internal/testkit/testsize"
)

var (
	swarmFirst = flag.Uint64("swarm.first", 1, "first seed of TestSwarm; 0 for a random one")
	swarmSeeds = flag.Uint64("swarm.seeds", 8, "number of seeds of TestSwarm")
	swarmTime  = flag.Duration("swarm.time", 0, "run further seeds of TestSwarm for this long")
)

const (
	// A seed ends after swarmEntries entries, or after long commands have done the work of swarmRows.
	swarmEntries = 200
	swarmRows    = 150_000

	// An entry may allocate a fixed amount for pages and scratch space, and the rest in proportion
	// to its size and to the effort that it is charged. One unit of effort pays for copying up to
	// four bytes. A buffer that grows by append and is then stored allocates up to eight times its
	// final size.
	allocationFixed      = 2 << 20
	allocationPerCommand = 1 << 20 // an entry records the effort only of its long commands
	allocationPerByte    = 64
	allocationPerEffort  = 4 * 8
)

// TestSwarm applies each seed's log to two machines. The reference runs alone. The subject also
// serves concurrent reads, writes snapshots and installs them. Run it with -race. It measures
// allocations, so it must not be parallel.
func TestSwarm(t *testing.T) {
	testsize.Slow(t)
	first, start := *swarmFirst, time.Now()
	if first == 0 {
		first = uint64(rand.Uint32())
	}
	seed, commands := first, 0
	for ; seed-first < *swarmSeeds || time.Since(start) < *swarmTime; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := &swarmRun{
				t: t, swarmWorkload: newSwarmWorkload(seed), subject: newMachine(), observed: swarm.Tokens{},
			}
			t.Cleanup(func() {
				commands += r.commands
				if t.Failed() {
					t.Logf("repeat with -swarm.first %d -swarm.seeds 1\n%s\nentry %d has %d requests: %v",
						seed, r.generator, r.index, len(r.requests), r.requests[:min(4, len(r.requests))])
				}
			})
			r.run()
		})
	}
	t.Logf("seeds %d to %d ran %d commands", first, seed-1, commands)
}

func TestSwarmHasEveryThreshold(t *testing.T) {
	for _, threshold := range thresholds {
		if !slices.Contains(swarm.Thresholds, threshold) {
			t.Errorf("swarm.Thresholds lacks %d", threshold)
		}
	}
}

// swarmRun is the run of one seed. The workload's machine is the reference.
type swarmRun struct {
	*swarmWorkload
	t              *testing.T
	subject        *machine
	observed       swarm.Tokens
	requests       []swarm.Request // of the current entry
	commands, rows int
}

func (r *swarmRun) check(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *swarmRun) run() {
	r.catchUp()
	for r.index < swarmEntries && r.rows < swarmRows && !r.t.Failed() {
		r.runEntry()
		if r.chance(3) {
			r.check(checkInvariants(r.machine))
		}
	}
	if r.t.Failed() {
		return
	}
	r.check(checkInvariants(r.subject))
	r.check(r.endEverything())
	r.check(checkInvariants(r.machine))
	r.catchUp()
	if !bytes.Equal(snapshotOf(r.subject), snapshotOf(r.machine)) {
		r.t.Error("the final snapshots differ")
	}
}

func (r *swarmRun) catchUp() {
	for index := r.subject.AppliedIndex(); index < r.index; index++ {
		r.check(r.subject.Apply(index+1, r.term, r.entries[index]).Fatal)
	}
}

func (r *swarmRun) runEntry() {
	r.requests = r.generator.Next()
	commands, reads := r.next(r.requests)
	r.commands += len(commands)
	before := r.readAll(reads)
	want := r.applyToReference(r.withProbes(commands))
	after := r.readAll(reads)

	var background sync.WaitGroup
	defer background.Wait()
	for i, op := range reads {
		r.startReader(&background, op, before[i], after[i])
	}
	if r.chance(3) {
		r.startSnapshot(&background)
	}
	if r.chance(3) { // as a follower that has fallen behind
		r.check(r.subject.Restore(bytes.NewReader(snapshotOf(r.machine))))
		for i, op := range reads {
			if readDigest(r.subject, op, nil) != after[i] {
				r.t.Errorf("%T returns another reply after a snapshot is installed", op)
			}
		}
	} else if got := r.subject.Apply(r.index, r.term, r.entries[r.index-1]); got.Fatal != nil ||
		repliesDigest(got.Replies) != repliesDigest(want.Replies) || len(got.Events) != len(want.Events) {
		r.t.Errorf("the replies or events differ; fatal error: %v", got.Fatal)
	}
	_, gotHash := r.subject.Hash()
	if _, hash := r.machine.Hash(); gotHash != hash || r.subject.Memory() != r.machine.Memory() {
		r.t.Errorf("hash %x and memory %v, want %x and %v",
			gotHash, r.subject.Memory(), hash, r.machine.Memory())
	}
}

func (r *swarmRun) applyToReference(commands []command.Command) Applied {
	isolated := r.machine.state.atLeast(versions.Isolation) // earlier versions keep their faults
	start := allocatedBytes()
	applied := r.sealCommands(commands...)
	allocated, size := allocatedBytes()-start, len(r.entries[r.index-1])
	r.check(applied.Fatal)
	charged := r.machine.entry.longWork * int(effortOfRow)
	if isolated && allocated > allowedAllocation(commands, size, charged) {
		r.t.Errorf("an entry of %d bytes and %d commands allocated %d bytes for an effort of %d",
			size, len(commands), allocated, charged)
	}
	r.rows += r.machine.entry.longWork + size/200
	r.observe(commands, applied)
	r.checkNameTokens(applied.Events)
	for i, c := range commands {
		if reply := applied.Replies[i]; isolated && c.Lane == probeLane &&
			(reply.IsNil() || reply.Type == command.ReplyInteger) {
			fence := c.Op.(command.Fence)
			r.check(r.observed.Observe(fence.Name.Key+" "+string(fence.Value), reply.Integer))
		}
	}
	return applied
}

func allowedAllocation(commands []command.Command, size, charged int) int {
	allowed := allocationFixed + allocationPerByte*size + allocationPerEffort*charged
	for _, c := range commands {
		if c.Lane != probeLane {
			allowed += allocationPerCommand
		}
	}
	return allowed
}

// checkNameTokens checks that each exclusive owner of a name has a higher token than the last.
func (r *swarmRun) checkNameTokens(events []Event) {
	for i := range events {
		if e := &events[i]; e.Type == EventBegan && (e.Mode == "" || e.Mode == "exclusive") {
			lock := fmt.Sprint(e.Name)
			r.check(r.observed.Observe(lock, 0))
			r.check(r.observed.Observe(lock, int64(e.Token)))
		}
	}
}

// startReader reads op twice. It returns once the first read has released the machine's lock, so a
// long read overlaps the next entry but must not see it. The second read races with that entry.
func (r *swarmRun) startReader(group *sync.WaitGroup, op command.Op, before, after uint64) {
	unlocked := make(chan struct{})
	signal := sync.OnceFunc(func() { close(unlocked) })
	group.Go(func() {
		first := readDigest(r.subject, op, signal)
		signal()
		second := readDigest(r.subject, op, nil)
		if first != before || second != before && second != after {
			r.t.Errorf("a concurrent %T returns another reply than the reference", op)
		}
	})
	<-unlocked
}

// startSnapshot writes a snapshot during the next entry. Restore verifies its rows against the sum
// of their hashes at the time of the snapshot.
func (r *swarmRun) startSnapshot(group *sync.WaitGroup) {
	snapshot := r.subject.Snapshot()
	group.Go(func() {
		var written bytes.Buffer
		_, err := snapshot.WriteTo(&written)
		if err == nil {
			err = newMachine().Restore(&written)
		}
		if err != nil {
			r.t.Error(err)
		}
	})
}

// readAll reads from the reference, between its entries.
func (r *swarmRun) readAll(ops []command.Op) (digests []uint64) {
	for _, op := range ops {
		digests = append(digests, readDigest(r.machine, op, func() { r.rows += yieldRows / 8 }))
	}
	return digests
}

func readDigest(m *machine, op command.Op, yield func()) uint64 {
	return repliesDigest(m.Answer(&Query{Ops: []command.Op{op}}, 0, Manner{Yield: yield}).Replies)
}

func repliesDigest(replies []command.Reply) (digest uint64) {
	for i := range replies {
		reply := &replies[i]
		for _, part := range [...]uint64{
			uint64(reply.Type), uint64(reply.Integer), xxhash.Sum64(reply.Text),
			repliesDigest(reply.Elements),
		} {
			digest = (digest ^ part) * 1099511628211
		}
	}
	return digest
}

// allocatedBytes uses ReadMemStats because it is exact. runtime/metrics counts small objects only
// when their span is flushed, so a collection would charge an entry with earlier allocations.
func allocatedBytes() int {
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int(stats.TotalAlloc)
}
