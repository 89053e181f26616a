package fsm

import (
	"fmt"
	"slices"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

func TestUnhealthyWorkersAreLeftOutUnlessTooMany(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		workers, unhealthy int
		leftOut            bool
	}{
		{1, 1, false}, {2, 1, true}, {2, 2, false}, {3, 1, true}, {5, 2, false}, {6, 2, true},
		{30, 10, true}, {30, 11, false},
	} {
		f := newFleet(t, NewestVersion, c.workers, unit{})
		for _, u := range f.units[:c.unhealthy] {
			u.unhealthy = true
		}
		if f.run(10 * second); f.moves > 0 {
			t.Errorf("%+v: %d partitions moved within ten seconds", c, f.moves)
		}
		f.run(10 * second)
		if (f.info("unserved") == 0) != c.leftOut || !c.leftOut && f.moves > 0 ||
			(f.info("shared_failure") == 0) != c.leftOut ||
			f.info("unhealthy_workers") != int64(c.unhealthy) {
			t.Errorf("%+v: %d partitions are unserved after %d moves", c, f.info("unserved"), f.moves)
		}
		for _, u := range f.units {
			u.unhealthy = false
		}
		if took := f.until(minute, f.allOwn(f.units...)); took > 3*second {
			t.Errorf("%+v: the workers had their shares again after %d ms", c, took)
		}
	}
}

// The workers notice the outage and its end at different times.
func TestOutageOfSharedDatabaseMovesNothing(t *testing.T) {
	t.Parallel()
	f := emptyFleet(t, NewestVersion, 256)
	for range 4 {
		f.add(unit{})
	}
	f.run(5 * second)
	f.moves = 0
	for _, unhealthy := range []bool{true, false} {
		for _, u := range f.units {
			u.unhealthy = unhealthy
			f.run(4 * second)
		}
		f.run(minute)
	}
	if f.moves > 0 || f.info("wait_ms") > 0 {
		t.Errorf("%d partitions moved, and new workers wait for %d ms", f.moves, f.info("wait_ms"))
	}
}

func TestFlappingWorkerStaysOut(t *testing.T) {
	t.Parallel()
	f := newFleet(t, NewestVersion, 5, unit{})
	flapping := f.units[0]
	for range 12 {
		flapping.unhealthy = true
		f.run(15 * second)
		flapping.unhealthy = false
		f.run(15 * second)
	}
	if got := f.percent(minute, 6*minute); got > 0 {
		t.Errorf("%.1f percent were unserved", got)
	}
	if took := f.until(5*minute, f.allOwn(flapping)); took > minute {
		t.Errorf("once it stayed healthy, it waited for another %d ms", took)
	}
}

func TestUnhealthyWorkerGetsPartitionsIfNoOtherIsLeft(t *testing.T) {
	t.Parallel()
	f := newFleet(t, NewestVersion, 2, unit{})
	f.units[0].unhealthy = true
	f.run(20 * second)
	f.units[1].leaves = true
	if f.run(10 * second); f.owned(f.units[0]) != 256 || f.units[1].running {
		t.Fatalf("the unhealthy worker has %d partitions", f.owned(f.units[0]))
	}
	healthy := f.add(unit{})
	if f.run(20 * second); f.owned(healthy) != 256 {
		t.Errorf("the new worker has %d partitions", f.owned(healthy))
	}
}

func TestLateReportChangesNothing(t *testing.T) {
	t.Parallel()
	f := newFleet(t, NewestVersion, 2, unit{})
	l, member := f.w.log, f.units[0].member
	l.must(command.PoolCondition{Member: member, Number: 5, Failing: 3})
	before := f.info("version")
	l.must(command.PoolCondition{Member: member, Number: 4, Unhealthy: "late", Crashed: true},
		command.PoolIfLatest{Op: command.PoolLeave{Member: member}, Number: 4},
		command.PoolCondition{Member: member, Number: 5, Unhealthy: "late"})
	if f.info("version") != before || f.info("unhealthy_workers") != 0 ||
		f.info("failing_functions") != 3 {
		t.Errorf("after late reports: %s", shown(l.must(command.PoolInfo{Pool: "p"})[0]))
	}
	l.must(command.PoolIfLatest{Op: command.PoolLeave{Member: member}, Number: 5})
	if f.info("draining") == 0 {
		t.Error("the latest report has no effect")
	}
}

func TestBasicWorkerGetsPartitionsWithoutWarmup(t *testing.T) {
	t.Parallel()
	for basic, want := range map[bool]int{false: 0, true: 128} {
		f := newFleet(t, NewestVersion, 1, unit{})
		f.w.log.must(command.PoolAlterWithPolicy{
			Alter: command.PoolAlter{Pool: "p"}, Fields: command.PolicyWarmup,
			Policy: command.PoolPolicy{Warmup: minute},
		})
		u := f.add(unit{})
		f.run(fleetTick)
		f.w.log.must(command.PoolCondition{Member: u.member, Basic: basic})
		if f.run(10 * second); f.owned(u) != want {
			t.Errorf("basic: %t; it has %d partitions", basic, f.owned(u))
		}
	}
}

func TestLoadIsBalancedAroundBasicWorker(t *testing.T) {
	t.Parallel()
	f := newFleet(t, NewestVersion, 4, unit{})
	l, basic, busy := f.w.log, f.units[0], f.units[1]
	l.must(command.PoolCondition{Member: basic.member, Basic: true}, command.PoolAlterWithPolicy{
		Alter: command.PoolAlter{Pool: "p"}, Fields: command.PolicyBalance | command.PolicyReport,
		Policy: command.PoolPolicy{Balance: command.BalanceLoad, Report: second},
	})
	first := f.last
	for range 20 {
		for _, u := range f.units[1:] {
			report := command.PoolReport{Member: u.member}
			for i, part := range first {
				load := uint64(100)
				if part.owner == busy.name {
					load = 400
				}
				report.Loads = append(report.Loads, command.PartitionLoad{Partition: uint32(i), Load: load})
			}
			l.must(report)
		}
		f.run(second)
	}
	kept := slices.EqualFunc(first, f.last, func(a, b partRecord) bool {
		return (a.owner == basic.name) == (b.owner == basic.name)
	})
	if !kept || f.owned(busy) > 36 {
		t.Errorf("the basic worker has %d partitions, the busy one %d", f.owned(basic), f.owned(busy))
	}
}

func TestOperatorsSeeWhyWorkersDoNotServe(t *testing.T) {
	t.Parallel()
	f := newFleet(t, NewestVersion, 5, unit{})
	looping := f.add(unit{lifetime: 5 * second})
	f.until(minute, func() bool { return looping.starts == 3 })
	looping.lifetime = 0
	f.run(2 * second)
	f.units[0].unhealthy = true
	f.crash(f.units[1])
	f.add(unit{unhealthy: true})
	f.run(5250)
	f.add(unit{})
	f.run(fleetTick)
	info := f.w.log.must(command.PoolInfo{Pool: "p"})[0]
	workers, _ := info.Lookup("workers")
	var statuses []string
	for _, w := range workers.Elements {
		status, _ := w.Lookup("status")
		statuses = append(statuses, string(status.Text))
	}
	want := "[unhealthy silent active active active waiting unhealthy starting]"
	unserved := int64(f.owned(f.units[0]) + f.owned(f.units[1]))
	wantFailures := PoolFailures{Silent: 1, Unhealthy: 2, Waiting: 1, Lost: 2, Unserved: unserved}
	if got := f.w.log.m.Pools()[0].Failures; fmt.Sprint(statuses) != want || got != wantFailures {
		t.Errorf("got %+v and %s", got, shown(info))
	}
}

func TestParkedPartitionHasNoOwner(t *testing.T) {
	t.Parallel()
	f := newFleet(t, NewestVersion, 2, unit{})
	l, before := f.w.log, f.last[7]
	park := command.PoolPark{Pool: "p", Partition: 7, Reason: "bad record", Actor: "op"}
	l.must(park, park)
	if part := f.w.parts()[7]; part.owner != before.owner || part.draining == 0 {
		t.Fatalf("the partition did not wait for its owner: %+v", part)
	}
	f.add(unit{})
	f.crash(f.units[0])
	f.run(minute)
	parked, _ := l.must(command.PoolTable{Pool: "p"})[0].Lookup("parked")
	if f.last[7].owner != "" || len(parked.Elements) != 1 || f.info("unserved") != 0 ||
		l.m.Pools()[0].Unowned != 0 {
		t.Errorf("the partition is %+v in %s", f.last[7], shown(l.must(command.PoolList{})[0]))
	}
	l.must(command.PoolResume{Pool: "p", Partition: 7})
	if part := f.w.parts()[7]; part.owner == "" || part.token <= before.token {
		t.Errorf("after the resumption, it is %+v", part)
	}
	for _, wrong := range []command.Op{
		command.PoolPark{Pool: "p", Partition: 256, Reason: "r"}, command.PoolPark{Pool: "p"},
		command.PoolPark{Pool: "q", Reason: "r"}, command.PoolResume{Pool: "p", Partition: 256},
	} {
		if !l.do(wrong)[0].IsError() {
			t.Errorf("%+v was accepted", wrong)
		}
	}
}

func TestLimitOfParkedPartitions(t *testing.T) {
	t.Parallel()
	l := emptyFleet(t, NewestVersion, 2048).w.log
	for partition := range uint32(command.MaxParked) {
		l.must(command.PoolPark{Pool: "p", Partition: partition, Reason: "r"})
	}
	reply := l.do(command.PoolPark{Pool: "p", Partition: 2000, Reason: "r"})[0]
	if reply.Code != command.CodeLimit {
		t.Errorf("one partition too many: %s", shown(reply))
	}
}

func TestCheckAcceptsCurrentTokenOfPartition(t *testing.T) {
	t.Parallel()
	state := func(f *fleet, name string, token command.Token) string {
		check := command.Check{Name: name, Hold: command.HoldRef{Token: token}}
		reply := f.w.log.must(command.HoldCheck{Checks: []command.Check{check}})[0]
		word, _ := reply.Elements[0].Lookup("state")
		return string(word.Text)
	}
	old := newFleet(t, versions.LateCommands, 1, unit{})
	f := newFleet(t, NewestVersion, 1, unit{})
	first := f.last[17].token
	got := []string{
		state(old, "p/17", old.last[17].token), state(f, "p/17", first), state(f, "p/17", first+1),
		state(f, "p/017", first), state(f, "p/256", first), state(f, "q/17", first),
	}
	f.w.log.must(command.LockAcquire{Name: "p/17", Session: f.units[0].member.Session})
	got = append(got, state(f, "p/17", f.w.log.m.LastToken()), state(f, "p/17", first))
	f.crash(f.units[0])
	f.w.log.now = f.w.log.now.Add(fleetTTL) // no command has freed the partition yet
	got = append(got, state(f, "p/17", first))
	f.run(5 * second)
	got = append(got, state(f, "p/17", first), state(f, "p/17", f.last[17].token))
	want := "[ended current ended ended ended ended current current ended stale current]"
	if fmt.Sprint(got) != want {
		t.Errorf("got %v", got)
	}
	if got := state(f, "p/17", first+1<<30); got != "unknown" {
		t.Errorf("a token that was never issued is %s", got)
	}
}

// failureOp makes up an op that machine version 16 added to pools.
func (s *scenario) failureOp(member command.PoolMember, record poolRecord) command.Op {
	if w, ok := s.machine.state.workers.Get(workerKey{member.Pool, member.Worker}); ok {
		member.Session = w.session
	}
	number := s.machine.state.conditionOf(member.Pool, member.Worker).report + uint64(s.pick(3))
	switch s.pick(6) {
	case 0:
		return command.PoolPark{Pool: member.Pool, Partition: uint32(s.pick(4)), Reason: "why"}
	case 1:
		return command.PoolResume{Pool: member.Pool, Partition: uint32(s.pick(4))}
	case 2:
		part := []command.Op{command.PoolStarted{Member: member}, command.PoolLeave{Member: member}}
		return command.PoolIfLatest{Op: part[s.pick(2)], Number: max(1, number) - 1}
	}
	return command.PoolCondition{
		Member: member, Number: number, Basic: s.pick(4) == 0, Crashed: s.pick(3) == 0,
		Unhealthy: []string{"", "why"}[s.pick(2)], Failing: uint32(s.pick(int(record.partitions))),
	}
}

// fillFailureTables runs each of those ops, and leaves a row in each of their tables.
func (s *scenario) fillFailureTables() {
	const name = "failing"
	s.seal(command.SessionOpen{SecretHash: scenarioSecret, TTLMilliseconds: 70_000},
		command.SessionOpen{SecretHash: scenarioSecret, TTLMilliseconds: 70_000},
		command.PoolCreate{Pool: name, Partitions: 4, Settings: command.PoolSettings{Drain: 100}})
	dies := command.PoolMember{
		Pool: name, Worker: "dies", Session: command.SessionID{Index: s.index},
		SecretHash: scenarioSecret,
	}
	stays := dies
	stays.Worker, stays.Session.Offset = "stays", 1
	s.seal(command.PoolJoin{Member: dies, Weight: 1},
		command.PoolJoinStarting{Member: stays, Weight: 1},
		command.PoolCondition{Member: stays, Number: 2, Basic: true, Unhealthy: "why", Failing: 1},
		command.PoolIfLatest{Op: command.PoolStarted{Member: stays}, Number: 2},
		command.PoolCondition{Member: dies, Number: 1, Crashed: true},
		command.SessionClose{Session: dies.Session, SecretHash: scenarioSecret},
		command.PoolPark{Pool: name, Partition: 1, Reason: "why", Actor: "who"},
		command.PoolResume{Pool: name, Partition: 2}, command.PoolInfo{Pool: name})

	s.seal(command.SessionOpen{SecretHash: scenarioSecret, TTLMilliseconds: command.MinSessionTTL},
		command.PoolResumeBy{Pool: name, Partition: 3, Actor: "who"})
	cutOff := dies
	cutOff.Worker, cutOff.Session = "cut off", command.SessionID{Index: s.index}
	s.seal(command.PoolJoin{Member: cutOff, Weight: 1},
		command.Outages{TotalMilliseconds: s.machine.state.outages + command.MinSessionTTL})
	s.now = s.now.Add(command.MinSessionTTL)
	s.seal(command.PoolResumeBy{Pool: name, Partition: 3, Actor: "who"}, command.PoolInfo{Pool: name})
}

// failures checks that the tables about failures describe only what exists.
func (c *consistency) failures(s *state) {
	s.conditions.All(func(k workerKey, r conditionRecord) bool {
		w, member := s.workers.Get(k)
		c.expect(member && w.state != workerReserved && (r.unhealthy == "") == (r.unhealthySince == 0),
			"condition %+v of %+v", r, k)
		return true
	})
	s.trust.All(func(name string, r trustRecord) bool {
		c.expect(s.pools.Has(name) && r.waitMs <= maxWaitMs && len(r.lost) <= lostListed,
			"trust of %s: %+v", name, r)
		return true
	})
	s.blame.All(func(name string, r blameRecord) bool {
		c.expect(s.pools.Has(name) && len(r.partitions) > 0, "blame of %s: %+v", name, r)
		return true
	})
	s.grantMarks.All(func(name string, marks []grantMark) bool {
		c.expect(s.pools.Has(name) && len(marks) <= grantMarkMemoryMs/grantMarkMs+1,
			"%d marks of grants in %s", len(marks), name)
		return true
	})
	c.streaks(s)
	s.parked.All(func(k pinKey, _ parkRecord) bool {
		part := s.partOf(k.pool, int(k.partition))
		c.expect(s.pools.Has(k.pool) && (part.owner == "" || part.draining != 0),
			"%+v is parked, and is %+v", k, part)
		return true
	})
}

// streaks checks the tables of machine version 17 against each other and the targets.
func (c *consistency) streaks(s *state) {
	streaks := map[string]uint32{}
	s.streaks.All(func(k workerKey, r streakRecord) bool {
		streaks[k.pool]++
		c.expect(r.failures > 0 && r.waitMs <= maxWaitMs && (r.waitMs == 0 || r.failures > 1) &&
			s.streakEnds.Has(streakEndKey{k.pool, r.vacant, r.until, k.worker}),
			"streak %+v of %+v", r, k)
		return true
	})
	c.expect(s.streakEnds.Len() == s.streaks.Len() && s.poolStreaks.Len() == len(streaks),
		"%d streaks have %d ends, in %d pools", s.streaks.Len(), s.streakEnds.Len(), len(streaks))
	s.poolStreaks.All(func(name string, r poolStreaksRecord) bool {
		c.expect(s.pools.Has(name) && r.streaks == streaks[name] && r.streaks <= maxStreaks,
			"%s has %d streaks and %+v", name, streaks[name], r)
		return true
	})
	s.shares.All(func(k workerKey, _ command.Instant) bool {
		c.expect(s.pools.Has(k.pool) && s.hasShare(k.pool, k.worker), "%+v has no share", k)
		return true
	})
	s.outageLosses.All(func(name string, lost []lostWorker) bool {
		c.expect(s.pools.Has(name) && len(lost) <= lostListed, "losses of %s: %+v", name, lost)
		return true
	})
}
