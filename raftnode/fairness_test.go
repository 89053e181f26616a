package raftnode

import (
	"fmt"
	"reflect"
	"runtime"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode/metrics"
)

// A lone command does not wait until the pipelines of others are carried out, and these still go
// on.
func TestLightParcelsPassHeavyOnes(t *testing.T) {
	var waiting []*parcel
	for lane := range 50 {
		pairs := make([]command.Pair, 1000)
		for i := range pairs {
			pairs[i].Name = keyed(fmt.Sprint(lane, "-", i))
		}
		waiting = append(
			waiting,
			laneParcel(
				uint64(lane+1),
				slices.Repeat([]command.Op{command.MultiSet{Pairs: pairs, IfAbsent: true}}, 5)...),
		)
	}
	lone := laneParcel(100, setAbsent("lone"))
	waiting = append(waiting, lone)
	p := newPacker(nil, 0, 0)
	p.offerAll(waiting)
	if chosen := p.chosen(); chosen[0].parcel != lone || len(chosen) < 2 {
		t.Fatalf("the lone command is not in the next entry, or alone there: %d commands", len(chosen))
	}
	if p.weight > maxEntryWeight {
		t.Errorf("the machine is busy with %d names in one entry", p.weight)
	}
}

func TestLightParcelsLeaveRoomForHeavyOnes(t *testing.T) {
	heavy := laneParcel(1, slices.Repeat([]command.Op{setAbsent("k")}, 100)...)
	waiting := []*parcel{heavy}
	for lane := range 2 * command.MaxCommandsPerEntry {
		waiting = append(waiting, laneParcel(uint64(lane+2), setAbsent("k")))
	}
	p := newPacker(nil, 0, 0)
	p.offerAll(waiting)
	ofHeavy, seen := 0, map[slot]bool{}
	for _, s := range p.chosen() {
		if seen[s] {
			t.Fatal("a command is in the entry twice")
		}
		seen[s] = true
		if s.parcel == heavy {
			ofHeavy++
		}
	}
	if ofHeavy != 100 || p.len() != command.MaxCommandsPerEntry {
		t.Errorf("%d of 100 commands of the pipeline are among %d", ofHeavy, p.len())
	}
}

// largeSet writes a value of the greatest size.
func largeSet(key string) command.Op {
	return command.Set{Name: keyed(key), Value: make([]byte, command.MaxValueBytes)}
}

// A small command does not wait behind the megabytes of others, not even for a place in flight.
func TestSmallCommandsPassLargeValues(t *testing.T) {
	gate := make(chan struct{})
	b := newBench(t, 5, gate)
	var came []<-chan result
	for lane := range uint64(40) {
		came = append(came, b.propose(lane+1, false, largeSet("a"), largeSet("b")))
	}
	lone := func() bool {
		return slices.ContainsFunc(b.log.sealed(), func(entry command.Entry) bool {
			return len(entry.Commands) == 1 && reflect.DeepEqual(entry.Commands[0].Op, setOp("lone"))
		})
	}
	await := func(what string, done func() bool) {
		t.Helper()
		for end := time.Now().Add(10 * time.Second); !done(); runtime.Gosched() {
			if time.Now().After(end) {
				t.Fatal(what)
			}
		}
	}
	await("the large values do not fill their places", func() bool {
		return len(b.log.sealed()) == 2*b.maxFlights
	})
	came = append(came, b.propose(100, false, setOp("lone")))
	await("the small command has no entry to itself", lone)
	if entries := len(b.log.sealed()); entries > 4 {
		t.Errorf("%d entries are under way", entries)
	}
	close(gate)
	for _, one := range came {
		if r := <-one; r.fate != fateDone {
			t.Fatalf("a command ended with fate %d", r.fate)
		}
	}
}

// What a follower has under way to its leader is bounded by bytes, and small jobs go on.
func TestLargeJobsWaitAtTheirNode(t *testing.T) {
	c := &courier{
		class: classCommands, numbers: newNumbering(), sizes: answerSizes{}, metrics: metrics.New(),
		kick: make(chan struct{}, 1),
	}
	c.numbers.open(someSession)
	large := slices.Repeat([]command.Op{largeSet("k")}, 2)
	for range 100 {
		if err := c.enqueue(newJob(1, large, bytesOf(large))); err != nil {
			t.Fatal(err)
		}
	}
	var frames [][]*job
	for {
		batch, _ := c.take(true)
		if len(batch) == 0 {
			break
		}
		frames = append(frames, batch)
	}
	if c.largeBytes > maxLargeBytes+maxFrameBytes {
		t.Errorf("%d bytes are under way", c.largeBytes)
	}
	if err := c.enqueue(newJob(2, []command.Op{setOp("lone")}, 100)); err != nil {
		t.Fatal(err)
	}
	if batch, _ := c.take(true); len(batch) != 1 || batch[0].lane != 2 {
		t.Errorf("a small job waits behind large ones: %d jobs were sent", len(batch))
	}
	ok := slices.Repeat([]command.Reply{command.OK()}, len(large))
	for _, frame := range frames {
		for _, j := range frame {
			c.back(j, result{replies: ok, fate: fateDone})
		}
	}
	if batch, _ := c.take(true); len(batch) == 0 || c.largeBytes > maxLargeBytes {
		t.Errorf("%d jobs follow those that were answered", len(batch))
	}
}

// A leader that slows bulk work down may answer none of a node's jobs for two seconds. Those that
// wait behind them are not refused for that, but they are when nothing moves for much longer.
func TestLargeJobsAreNotRefusedWhileTheLeaderSlowsOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &courier{
			class: classCommands, numbers: newNumbering(), sizes: answerSizes{}, metrics: metrics.New(),
			kick: make(chan struct{}, 1), hold: DefaultConfig().patience(),
			leaders: &leadership{current: route{reign: &reign{}}},
		}
		c.numbers.open(someSession)
		large := slices.Repeat([]command.Op{largeSet("k")}, 2)
		var last *job
		for range 100 {
			last = newJob(1, large, bytesOf(large))
			if err := c.enqueue(last); err != nil {
				t.Fatal(err)
			}
		}
		c.take(false)
		if time.Sleep(c.hold); !c.itsTurnComes(last) {
			t.Error("it is refused while those before it are at the leader")
		}
		if time.Sleep(c.hold); c.itsTurnComes(last) {
			t.Error("it waits for ever")
		}
	})
}

// The courier of a node lets small jobs pass while large ones wait for numbers, but not for ever.
func TestSmallJobsPassLargeOnesAtTheirNode(t *testing.T) {
	for _, remote := range []bool{false, true} {
		c := &courier{
			class:   classCommands,
			numbers: newNumbering(),
			sizes:   answerSizes{},
			metrics: metrics.New(),
			kick:    make(chan struct{}, 1),
		}
		c.numbers.open(someSession)
		large := slices.Repeat([]command.Op{setOp("k")}, maxJobOps)
		for range 20 {
			if err := c.enqueue(newJob(1, large, bytesOf(large))); err != nil {
				t.Fatal(err)
			}
		}
		for batch, _ := c.take(remote); len(batch) > 0; batch, _ = c.take(remote) {
			c.frames, c.largeFrames, c.largeBytes = 0, 0, 0 // they are done, but keep their numbers
		}
		passed := 0
		for ; passed < 2*maxPassed; passed++ {
			lone := newJob(2, large[:1], opBytes(large[0]))
			if err := c.enqueue(lone); err != nil {
				t.Fatal(err)
			}
			for {
				batch, _ := c.take(remote)
				if len(batch) == 0 {
					break
				}
				if remote && slices.ContainsFunc(batch, c.small) != c.small(batch[0]) {
					t.Fatal("a small job shares a frame with a large one")
				}
				c.frames, c.largeFrames, c.largeBytes = 0, 0, 0
			}
			if lone.state != jobSent {
				break
			}
		}
		if passed < 10 || passed > maxPassed {
			t.Errorf("remote %t: %d small jobs have passed large ones that wait", remote, passed)
		}
	}
}

// A frame is answered when its last job is, so a read of one name does not travel with one of all.
func TestShortReadsHaveFramesOfTheirOwn(t *testing.T) {
	c := &courier{class: classReads, metrics: metrics.New(), kick: make(chan struct{}, 1)}
	for _, op := range []command.Op{get("a"), command.Keys{Match: "*"}, get("b"), command.Keys{}} {
		if err := c.enqueue(newJob(1, []command.Op{op}, opBytes(op))); err != nil {
			t.Fatal(err)
		}
	}
	for frames := range 2 {
		batch, _ := c.take(true)
		if len(batch) != 2 || batch[0].ops[0].Kind() != batch[1].ops[0].Kind() {
			t.Fatalf("frame %d carries %d reads, or reads of both sorts", frames, len(batch))
		}
	}
}

// What was not run keeps its numbers when it is sent again, whatever the reason: a copy of the
// first request may still come, and would run beside one with other numbers.
func TestWhatWasNotRunKeepsItsNumbers(t *testing.T) {
	c := &courier{
		class: classCommands, numbers: newNumbering(), sizes: answerSizes{}, metrics: metrics.New(),
		kick: make(chan struct{}, 1),
	}
	c.numbers.open(someSession)
	ops := slices.Repeat([]command.Op{setOp("k")}, 4)
	jobs := []*job{newJob(1, ops, bytesOf(ops)), newJob(2, ops, bytesOf(ops))}
	for _, j := range jobs {
		if err := c.enqueue(j); err != nil {
			t.Fatal(err)
		}
	}
	c.take(false)
	ok := slices.Repeat([]command.Reply{command.OK()}, 4)
	c.back(jobs[1], result{replies: ok, fate: fateDone})
	for done, why := range []fate{fateNotProposed, fateUnknown, fateNotProposed} {
		c.back(jobs[0], result{replies: ok[:1], fate: why})
		c.take(false)
		sent := jobs[0].commands(c.numbers.lowWater)
		if next := uint64(done + 2); len(sent) != 3-done || sent[0].Request.Number != next ||
			sent[0].Request.LowWater != next-1 {
			t.Fatalf("after fate %d it is sent again as %+v", why, sent)
		}
	}
	c.back(jobs[0], result{replies: ok[:1], fate: fateDone})
	if n := c.numbers; n.lowWater != n.next-1 || n.bytes != 0 || n.expected != 0 {
		t.Fatalf("mark %d of %d, %d bytes, %d expected", n.lowWater, n.next-1, n.bytes, n.expected)
	}
}

// A pipeline that overwrites one name again and again needs an entry for each time. It is carried
// out in as many jobs, so that none of them waits for the turns of all.
func TestAJobNeedsOneEntryForItsNames(t *testing.T) {
	script := func(keys ...string) command.Op {
		op := command.Script{}
		for _, key := range keys {
			op.Keys = append(op.Keys, []byte(key))
		}
		return op
	}
	count := command.Increment{Name: keyed("a"), Delta: 1}
	for _, one := range []struct {
		ops  []command.Op
		want int
	}{
		{[]command.Op{setOp("a"), setOp("b"), get("a"), setOp("a")}, 3},
		{[]command.Op{count, count, count}, 3},
		{[]command.Op{count, setOp("a")}, 1},
		{[]command.Op{script("a"), script("b"), script("a")}, 3},
		{slices.Repeat([]command.Op{script("a")}, 100), maxUnsure},
		{[]command.Op{setOp("a"), script()}, 1},
		{[]command.Op{script(), setOp("a")}, 1},
		{[]command.Op{setOp("a")}, 1},
	} {
		if got := sharing(one.ops); got != one.want {
			t.Errorf("%v: %d, want %d", one.ops, got, one.want)
		}
		c := &courier{class: classCommands, sizes: answerSizes{}}
		if count, _ := c.piece(one.ops); count != one.want {
			t.Errorf("%v: a job of %d, want %d", one.ops, count, one.want)
		}
	}
}

// courierWithLargeJobs has more large jobs in its queue than it can send. It gives the ops of one.
func courierWithLargeJobs(t *testing.T) (*courier, []command.Op) {
	t.Helper()
	c := &courier{
		class: classCommands, numbers: newNumbering(), sizes: answerSizes{}, metrics: metrics.New(),
		kick: make(chan struct{}, 1),
	}
	c.numbers.open(someSession)
	large := slices.Repeat([]command.Op{setOp("k")}, maxJobOps)
	for range 20 {
		if err := c.enqueue(newJob(1, large, bytesOf(large))); err != nil {
			t.Fatal(err)
		}
	}
	return c, large
}

// Large jobs that wait for room are not passed by looks at the queue, only by other jobs. A node
// that looked often had its small jobs wait for the large ones.
func TestOnlyJobsPassOthers(t *testing.T) {
	c, large := courierWithLargeJobs(t)
	for range 10 * maxPassed {
		c.take(false)
	}
	lone := newJob(2, large[:1], opBytes(large[0]))
	if err := c.enqueue(lone); err != nil {
		t.Fatal(err)
	}
	if c.take(false); lone.state != jobSent {
		t.Error("a small job waits behind large ones that nothing has passed")
	}
}

// A pipeline of commands that take the machine long is carried out in several jobs.
func TestAJobIsBoundedByItsWeight(t *testing.T) {
	c := &courier{class: classCommands, sizes: answerSizes{}}
	for _, one := range []struct {
		op   command.Op
		want int
	}{
		{command.HoldAcquire{Names: []string{"a"}}, maxJobWeight / holdWeight},
		{command.MultiSet{IfAbsent: true, Pairs: make([]command.Pair, 1000)}, 1},
		{command.SessionClose{Session: someSession}, maxJobOps},
	} {
		ops := slices.Repeat([]command.Op{one.op}, maxJobOps)
		if count, _ := c.piece(ops); count != one.want {
			t.Errorf("%T: a job of %d, want %d", one.op, count, one.want)
		}
	}
}

// The leader slows large jobs for the sake of small ones. If small ones waited for the next large
// one meanwhile, they would wait for as long as the leader slows them.
func TestSmallJobsDoNotWaitForLargeOnesThatWaitForEachOther(t *testing.T) {
	c, large := courierWithLargeJobs(t)
	for c.underWay < maxNumberedCommands*3/4/maxJobOps {
		if batch, _ := c.take(false); len(batch) == 0 {
			t.Fatalf("only %d large jobs were sent", c.underWay)
		}
	}
	for passed := range maxPassed * 3 / 2 {
		lone := newJob(2, large[:1], opBytes(large[0]))
		if err := c.enqueue(lone); err != nil {
			t.Fatal(err)
		}
		if c.take(false); lone.state != jobSent {
			t.Fatalf("after %d small jobs the next one waits for a large one", passed)
		}
		c.back(lone, result{replies: make([]command.Reply, 1), fate: fateDone})
	}
}

// A pipeline that overwrites its own keys is cut into many short jobs. Each was found by measuring
// 512 ops, and counted with the bytes of them all.
func TestAShortJobCostsNoMoreInALongPipeline(t *testing.T) {
	ops := slices.Repeat([]command.Op{setOp("a"), get("a")}, maxJobOps)
	c := &courier{class: classCommands, sizes: answerSizes{}}
	if count, bytes := c.piece(ops); count != 2 || bytes != bytesOf(ops[:2]) {
		t.Errorf("the job has %d ops and %d bytes, want 2 and %d", count, bytes, bytesOf(ops[:2]))
	}
	long := testing.AllocsPerRun(100, func() { c.piece(ops) })
	short := testing.AllocsPerRun(100, func() { c.piece(ops[:smallJobOps]) })
	if long > 2*short {
		t.Errorf("%.0f allocations in a long pipeline, %.0f in a short one", long, short)
	}
}
