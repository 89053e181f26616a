package fsm

import (
	"bytes"
	"fmt"
	"runtime"
	"strconv"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
	"github.com/coordd/coordd/internal/testkit/testsize"
)

const testKeep = 60_000

func tickRun(tick string) command.JobRun {
	return command.JobRun{Tick: tick, KeepMilliseconds: testKeep}
}

func periodRun(periodMs int64) command.JobRun {
	return command.JobRun{PeriodMilliseconds: periodMs, KeepMilliseconds: testKeep}
}

// jobAcquire asks for a run without a session, with a TTL of one second.
func jobAcquire(job string, run command.JobRun) command.JobAcquire {
	return command.JobAcquire{
		Acquire: command.HoldAcquire{Names: []string{job}, TTLMilliseconds: 1000}, Run: run,
	}
}

// jobWait asks for a run of "job" with a new session, and waits.
func (l *testLog) jobWait(run command.JobRun) command.JobAcquire {
	acquire := waiting(l.credentials(3_600_000), 3_600_000, "job")
	acquire.Owner = "o"
	return command.JobAcquire{Acquire: acquire, Run: run}
}

func (l *testLog) doneFor(op command.JobAcquire, grant command.Reply) command.JobDone {
	l.t.Helper()
	return command.JobDone{
		Name: op.Acquire.Names[0], Token: command.Token(l.number(grant, "token")), Run: op.Run,
		Began: l.number(grant, "began_ms"), By: op.Acquire.By,
	}
}

// startRun acquires the lock of a run, and returns the op that marks it.
func (l *testLog) startRun(op command.JobAcquire) command.JobDone {
	l.t.Helper()
	return l.doneFor(op, l.must(op)[0])
}

func (l *testLog) completeRun(op command.JobAcquire) command.JobDone {
	l.t.Helper()
	done := l.startRun(op)
	l.must(done)
	return done
}

// completeRuns marks ticks of many jobs, in few entries.
func (l *testLog) completeRuns(jobs, ticks int, nameOf func(int) string, run command.JobRun) {
	l.t.Helper()
	for tick := range ticks {
		if run.Tick != "" {
			run.Tick = fmt.Sprintf("2027-01-08T%05d", tick)
		}
		for first := 0; first < jobs; first += 1000 {
			var ops []command.Op
			for i := first; i < min(jobs, first+1000); i++ {
				ops = append(ops, jobAcquire(nameOf(i), run))
			}
			for i, grant := range l.must(ops...) {
				ops[i] = l.doneFor(ops[i].(command.JobAcquire), grant)
			}
			l.must(ops...)
			l.entries = nil
		}
	}
}

// jobLog returns a log whose state is checked, and taken through a snapshot, after the test.
func jobLog(t *testing.T, version uint32) *testLog {
	l := atVersion(t, version)
	t.Cleanup(func() {
		restored := newMachine()
		if err := restored.Restore(bytes.NewReader(snapshotOf(l.m))); err != nil {
			t.Fatal(err)
		}
		if err := checkInvariants(restored); err != nil {
			t.Error(err)
		}
		if got, want := restored.JobUsage(), l.m.JobUsage(); got != want {
			t.Errorf("the usage is %+v after a snapshot, and %+v before", got, want)
		}
	})
	return l
}

func (l *testLog) expireAfter(ms int64) {
	l.now = l.now.Add(ms)
	l.must(command.Expire{})
	for l.m.HasWork() {
		l.must(command.Expire{})
	}
}

// forget runs a JobForget to its end, and returns its ops and the number that it has removed.
func (l *testLog) forget(pattern string) (ops []command.Op, removed int64) {
	l.t.Helper()
	op := command.JobForget{Match: pattern, Reason: "test"}
	for {
		reply := l.must(op)[0]
		cursor, _ := reply.Lookup("cursor")
		ops, removed = append(ops, op), removed+l.number(reply, "removed")
		if op.Cursor = string(cursor.Text); op.Cursor == "" {
			return ops, removed
		}
	}
}

func TestPeriodSkipsCallsWithinHalfOfIt(t *testing.T) {
	for _, period := range []int64{1000, 10_001, 100_000} {
		l := jobLog(t, versions.Jobs)
		call := jobAcquire("job", periodRun(period))
		start, done := l.now, l.startRun(call)
		l.now += 400 // the end of the work does not count
		l.must(done)
		half := start + command.Instant(period+1)/2
		l.now = half - 1
		l.expectCode(call, command.CodeDone)
		l.now = half + 5000
		call.AgeMilliseconds = 5001
		l.expectCode(call, command.CodeDone)
		call.AgeMilliseconds = 5000
		l.completeRun(call)
	}
}

func TestOutageCountsTowardsPeriodButNotKeep(t *testing.T) {
	l := jobLog(t, versions.Jobs)
	period, tick := jobAcquire("a", periodRun(10_000)), jobAcquire("b", tickRun("1"))
	l.completeRun(period)
	l.completeRun(tick)
	l.must(command.Outages{TotalMilliseconds: 10 * testKeep})
	l.completeRun(period)
	l.expectCode(tick, command.CodeDone)
}

func TestRecordOnlyMovesForward(t *testing.T) {
	l := jobLog(t, versions.Jobs)
	call := jobAcquire("job", periodRun(10_000))
	lost := l.startRun(call)
	l.now += 10_000
	l.completeRun(call)
	l.now += 4999
	l.must(lost)
	l.expectCode(call, command.CodeDone)
	l.now++
	l.completeRun(call)
}

func TestCallOlderThanRecordIsRefused(t *testing.T) {
	l := jobLog(t, versions.Jobs)
	call := jobAcquire("job", periodRun(10_000))
	call.AgeMilliseconds = testKeep + 5001
	l.expectCode(call, command.CodeGeneric)
	call.AgeMilliseconds--
	if done := l.completeRun(call); done.Began <= 0 {
		t.Errorf("a call that is older than the cluster began at %d", done.Began)
	}
	l.expireAfter(10_000 + testKeep - 1)
	if jobs := l.m.JobUsage().Jobs; jobs != 1 {
		t.Errorf("%d records are left before their end", jobs)
	}
	l.expireAfter(1)
	if usage := l.m.JobUsage(); usage != (JobUsage{}) {
		t.Errorf("%+v is left", usage)
	}
}

func TestRepeatKeepsEarliestBeginning(t *testing.T) {
	for _, numbered := range []bool{false, true} {
		l := jobLog(t, versions.Jobs)
		call := l.jobWait(periodRun(10_000))
		send := func(ageMs int64) command.Op {
			call.AgeMilliseconds = ageMs
			if numbered {
				return command.Numbered{By: call.Acquire.By, Number: 1, Op: call}
			}
			return call
		}
		first := l.number(l.must(send(100))[0], "began_ms")
		for _, age := range []int64{300, 0} {
			if began := l.number(l.must(send(age))[0], "began_ms"); began != first-200 {
				t.Errorf("with the age %d, the call began %d ms earlier", age, first-began)
			}
		}
		call.Run = tickRun("other")
		l.expectCode(send(0), command.CodeConflict)
	}
}

// The first copy of a request is delayed by more than half a period, so it looks like the next run.
func TestRepeatShowsThatGrantedRunIsDone(t *testing.T) {
	for _, numbered := range []bool{false, true} {
		l := jobLog(t, versions.Jobs)
		call := l.jobWait(periodRun(10_000))
		l.completeRun(jobAcquire("job", call.Run))
		send := func(ageMs int64) command.Op {
			call.AgeMilliseconds = ageMs
			if numbered {
				return command.Numbered{By: call.Acquire.By, Number: 1, Op: call}
			}
			return call
		}
		l.now += 7000
		token := l.number(l.must(send(0))[0], "token")
		l.must(send(1000))
		l.expectCode(send(7000), command.CodeDone)
		l.expectCode(send(7000), command.CodeDone) // the first answer may have been lost
		l.must(command.HoldRelease{
			Name: "job", Hold: command.HoldRef{Token: command.Token(token)}, By: call.Acquire.By,
		})
	}
}

func TestMarkEndsOnlyWaitsForItsRun(t *testing.T) {
	l := jobLog(t, versions.Jobs)
	done := l.startRun(l.jobWait(tickRun("1")))
	var waiters []command.WaiterID
	for _, tick := range []string{"1", "2", "1"} {
		waiters = append(waiters, l.acquireID(l.jobWait(tickRun(tick))))
	}
	l.must(done)
	for i, want := range []command.Code{command.CodeDone, command.CodeNone, command.CodeDone} {
		l.expectCode(command.HoldOutcome{Name: "job", Waiter: waiters[i]}, want)
		if reply, over := l.m.WaiterOutcome("job", waiters[i]); !over || reply.Code != want {
			t.Errorf("wait %d: %s", i, shown(reply))
		}
	}
}

// The entry that brings the mark may also be the first to see that the hold has expired.
func TestMarkGoesBeforeHandOverOfExpiredHold(t *testing.T) {
	l := jobLog(t, versions.Jobs)
	done := l.startRun(jobAcquire("job", tickRun("1")))
	waiter := l.acquireID(l.jobWait(tickRun("1")))
	l.now += 1000
	l.must(done)
	l.expectCode(command.HoldOutcome{Name: "job", Waiter: waiter}, command.CodeDone)
}

func TestRepeatedAcquireDoesNotEndCheckedHold(t *testing.T) {
	l := jobLog(t, versions.Jobs)
	lost := l.startRun(jobAcquire("job", tickRun("1")))
	l.now += 1000
	second := l.jobWait(tickRun("1"))
	numbered := command.Numbered{By: second.Acquire.By, Number: 1, Op: second}
	done := l.doneFor(second, l.must(numbered)[0])
	l.must(lost)
	for _, repeat := range []command.Op{numbered, second} {
		if token := l.number(l.must(repeat)[0], "token"); command.Token(token) != done.Token {
			t.Errorf("the repeat has the token %d, want %d", token, done.Token)
		}
	}
	l.must(done)
	l.expectCode(numbered, command.CodeDone)
}

func TestJobDoneRefusesWhatIsNotItsOwn(t *testing.T) {
	l := jobLog(t, versions.Jobs)
	call, other := l.jobWait(periodRun(10_000)), l.credentials(9000)
	done := l.startRun(call)
	for want, changes := range map[command.Code][]func(*command.JobDone){
		command.CodeBadSecret: {func(op *command.JobDone) { op.By.Secret[0]++ }},
		command.CodeNotHeld: {
			func(op *command.JobDone) { op.By = other },
			func(op *command.JobDone) { op.By = command.Credentials{} },
			func(op *command.JobDone) { op.Owner = "other" },
		},
		command.CodeGeneric: {
			func(op *command.JobDone) { op.Token += 1000 },
			func(op *command.JobDone) { op.Began++ },
			func(op *command.JobDone) { op.Began = 0 },
		},
	} {
		for _, change := range changes {
			op := done
			change(&op)
			l.expectCode(op, want)
		}
	}
	l.expectCode(jobAcquire("job", call.Run), command.CodeHeld)
}

// fillMarks sets a memory limit, and marks ticks until there is no room.
func (l *testLog) fillMarks(limit int) {
	l.t.Helper()
	l.must(command.Setting{Key: MemoryLimitSetting, Value: strconv.Itoa(limit)})
	for tick := 0; ; tick++ {
		op := jobAcquire("filler", command.JobRun{
			Tick: strconv.Itoa(tick), KeepMilliseconds: command.MaxJobKeep,
		})
		reply := l.do(op)[0]
		if reply.Code == command.CodeOutOfMemory {
			return
		}
		l.must(l.doneFor(op, reply))
	}
}

func TestMarksUseAtMostHalfOfMemoryLimit(t *testing.T) {
	for _, limit := range []int{10_000, 100_000, 1_000_000} {
		l := jobLog(t, versions.Jobs)
		period := jobAcquire("period", periodRun(1000))
		l.completeRun(period)
		running := []command.JobDone{
			l.startRun(jobAcquire("a", tickRun("1"))), l.startRun(jobAcquire("b", periodRun(1000))),
		}
		l.fillMarks(limit)
		if used := int(l.m.JobUsage().Memory.Used); used < limit/2-500 {
			t.Errorf("a run is refused at %d of %d bytes", used, limit)
		}
		l.must(running[0], running[1])
		if memory := l.m.JobUsage().Memory; memory.Used > memory.Limit || memory.Limit != int64(limit/2) {
			t.Errorf("the marks have %+v with a limit of %d", memory, limit)
		}
		l.must(command.Setting{Key: MemoryLimitSetting, Value: strconv.Itoa(limit / 2)})
		l.expectCode(jobAcquire("a", tickRun("1")), command.CodeDone)
		l.expectCode(jobAcquire("new", periodRun(1000)), command.CodeOutOfMemory)
		l.expectCode(command.JobDone{Name: "new", Token: 1, Run: tickRun("1")}, command.CodeOutOfMemory)
		l.now += 1000
		l.completeRun(period) // it has its record
	}
}

func TestLostRunKeepsItsRoomForADay(t *testing.T) {
	for _, run := range []command.JobRun{tickRun("1"), periodRun(1000)} {
		for delay, want := range map[int64]command.Code{
			lostRunTime - 1: command.CodeNone, lostRunTime: command.CodeOutOfMemory,
		} {
			l := jobLog(t, versions.Jobs)
			done := l.startRun(jobAcquire("job", run))
			l.expireAfter(1000)
			l.must(command.Setting{Key: MemoryLimitSetting, Value: "2"})
			l.expireAfter(delay)
			l.expectCode(done, want)
		}
	}
}

func TestFailedRunGivesBackItsRoom(t *testing.T) {
	l := jobLog(t, versions.Jobs)
	holder, waiter := l.jobWait(tickRun("1")), l.jobWait(periodRun(1000))
	l.must(holder, waiter)
	if used := l.m.JobUsage().Memory.Used; used == 0 {
		t.Error("nothing is reserved")
	}
	for _, by := range []command.Credentials{waiter.Acquire.By, holder.Acquire.By} {
		l.must(command.SessionClose{Session: by.Session, SecretHash: by.Secret})
	}
	if usage := l.m.JobUsage(); usage != (JobUsage{}) {
		t.Errorf("%+v is left", usage)
	}
}

func TestRunFromBeforeRaiseIsMarkedWithoutRoom(t *testing.T) {
	for _, repeats := range []bool{false, true} {
		l := jobLog(t, versions.LateCommands)
		call := l.jobWait(tickRun("1"))
		grant := l.must(command.Numbered{By: call.Acquire.By, Number: 1, Op: call.Acquire})[0]
		l.must(command.RaiseVersion{Version: versions.Jobs},
			command.Setting{Key: MemoryLimitSetting, Value: "2"})
		if repeats {
			l.number(l.must(command.Numbered{By: call.Acquire.By, Number: 1, Op: call})[0], "began_ms")
		}
		l.must(command.JobDone{
			Name: "job", Token: command.Token(l.number(grant, "token")), Run: call.Run, By: call.Acquire.By,
		})
		l.expectCode(jobAcquire("job", call.Run), command.CodeDone)
	}
}

func TestMarksExpireInSlices(t *testing.T) {
	l := jobLog(t, versions.Jobs)
	l.completeRuns(100, 20, strconv.Itoa, tickRun("t"))
	if _, _, names, _ := l.m.Counts(); names != 0 {
		t.Errorf("the marks have %d names", names)
	}
	if at, _ := l.m.NextDeadline(); at != l.now+testKeep {
		t.Errorf("the next deadline is %d", at)
	}
	l.now += testKeep
	l.must(command.Expire{})
	if marks := l.m.JobUsage().Marks; marks < 2000-command.ExpireSlice || marks == 2000 {
		t.Errorf("%d of 2000 marks are left after one slice", marks)
	}
	l.completeRun(jobAcquire("99", tickRun("2027-01-08T00019")))
	l.expireAfter(testKeep)
	if usage := l.m.JobUsage(); usage != (JobUsage{}) {
		t.Errorf("%+v is left", usage)
	}
}

// A deadline refers to its mark by 31 bits of the tick's hash.
func TestTicksWithSameHashExpireSeparately(t *testing.T) {
	var ticks []string
	for i, seen := 0, map[uint32]string{}; ticks == nil; i++ {
		tick := strconv.Itoa(i)
		hash := markKeyOf("job", tick).prefix.Low
		if other, found := seen[hash]; found {
			ticks = []string{other, tick}
		}
		seen[hash] = tick
	}
	for first := range 2 {
		l := jobLog(t, versions.Jobs)
		early := jobAcquire("job", tickRun(ticks[first]))
		late := jobAcquire("job", tickRun(ticks[1-first]))
		l.completeRun(early)
		l.now++
		l.completeRun(late)
		l.expireAfter(testKeep - 1)
		l.expectCode(late, command.CodeDone)
		l.completeRun(early)
	}
}

func TestMarkEndsLongestQueue(t *testing.T) {
	l := jobLog(t, versions.Jobs)
	call := jobAcquire("job", tickRun("1"))
	done := l.startRun(call)
	call.Acquire.WaitMilliseconds = 9000
	l.fill(command.MaxWaitersPerLock, func(int) command.Op { return call })
	l.must(done)
	if _, _, names, waiters := l.m.Counts(); names+waiters != 0 {
		t.Errorf("%d names and %d waiters are left", names, waiters)
	}
}

func TestForgetRemovesWhatMatches(t *testing.T) {
	for _, jobs := range []int{10, 100, 1000} {
		l := jobLog(t, versions.Jobs)
		l.completeRuns(jobs, 10, strconv.Itoa, tickRun("t"))
		l.completeRuns(jobs, 1, func(i int) string { return fmt.Sprint("p", i) }, periodRun(1000))
		lock := command.HoldAcquire{
			Names: []string{"old#once:3"}, TTLMilliseconds: 100, AtLeast: testKeep,
		}
		held := command.HoldAcquire{Names: []string{"held#once:3"}, TTLMilliseconds: testKeep}
		l.must(lock, held)
		l.expireAfter(100)
		ops, removed := l.forget("*3")
		if want := int64(jobs + jobs/10 + 1); removed != want || len(ops) < 2+jobs/500 {
			t.Errorf("%d commands have removed %d marks, want %d", len(ops), removed, want)
		}
		for tick, want := range map[string]command.Code{"3": command.CodeNone, "4": command.CodeDone} {
			l.expectCode(jobAcquire("1", tickRun("2027-01-08T0000"+tick)), want)
			l.expectCode(jobAcquire("p"+tick, periodRun(1000)), want)
		}
		l.completeRun(jobAcquire("old", tickRun("3")))
		l.expectCode(held, command.CodeHeld)
	}
}

func TestLateCopiesRespectOperator(t *testing.T) {
	for _, run := range []command.JobRun{tickRun("1"), periodRun(10_000)} {
		l := jobLog(t, versions.Jobs)
		call := jobAcquire("job", run)
		done := l.completeRun(call)
		forget, _ := l.forget("job*")
		l.must(done) // must not bring the mark back
		if jobs, _ := l.must(command.JobList{Count: 9})[0].Lookup("jobs"); len(jobs.Elements) > 0 {
			t.Errorf("a job without marks is listed: %s", shown(jobs))
		}
		l.completeRun(call)
		l.must(forget...) // must not remove the new mark
		l.expectCode(call, command.CodeDone)
	}
}

func TestJobListShowsLastSuccess(t *testing.T) {
	l := jobLog(t, versions.Jobs)
	l.must(command.ClockOffset{Milliseconds: 1_700_000_000_000 - int64(l.now)})
	l.completeRuns(25, 2, strconv.Itoa, tickRun("t"))
	lost := l.startRun(jobAcquire("7", tickRun("lost")))
	l.startRun(jobAcquire("never", tickRun("lost")))
	l.expireAfter(1000)
	l.completeRun(jobAcquire("7", tickRun("last")))
	l.now += 5
	l.must(lost)
	names := map[string]bool{}
	for op := (command.JobList{Count: 5}); ; {
		page := l.must(op)[0]
		jobs, _ := page.Lookup("jobs")
		for _, job := range jobs.Elements {
			name, _ := job.Lookup("name")
			tick, _ := job.Lookup("tick")
			names[string(name.Text)] = true
			if string(name.Text) == "7" && (string(tick.Text) != "last" || l.number(job, "marks") != 4 ||
				l.number(job, "last_success_unix_ms") != 1_700_000_001_000) {
				t.Errorf("the job is listed as %s", shown(job))
			}
		}
		cursor, _ := page.Lookup("cursor")
		if op.Cursor = string(cursor.Text); op.Cursor == "" {
			break
		}
	}
	if len(names) != 25 {
		t.Errorf("the pages have the jobs %v", names)
	}
}

func TestRestoreKeepsMarks(t *testing.T) {
	l := jobLog(t, versions.Jobs)
	tick, period := jobAcquire("a", tickRun("1")), jobAcquire("b", periodRun(10_000))
	l.completeRun(tick)
	l.completeRun(period)
	l.startRun(jobAcquire("c", tickRun("1")))
	next := l.successor(1000, 0)
	next.expectCode(tick, command.CodeDone)
	next.expectCode(period, command.CodeDone)
	next.expireAfter(10_000 + testKeep)
	if usage := next.m.JobUsage(); usage != (JobUsage{}) {
		t.Errorf("%+v is left", usage)
	}
}

// measureJobs returns the estimated and the real bytes of one mark or record, in a cluster that is
// a month old. A job's name has 28 bytes, and that of a mark 50.
func measureJobs(t testing.TB, count int, run command.JobRun) (estimate, heap int64) {
	l := atVersion(t, versions.Jobs)
	nameOf := func(i int) string { return fmt.Sprintf("billing:invoices:ten-%07d", i) }
	l.now, l.index = 30*24*3_600_000, 1<<30
	l.must(command.ClockOffset{Milliseconds: 1_800_000_000_000})
	l.m.state.revision = 1 << 30
	jobs := count
	if run.Tick != "" {
		jobs = 100
	}
	l.completeRuns(jobs, count/jobs, nameOf, run)
	// What the expiry frees excludes the history of past holders, which has its own limit.
	estimate, heap = l.m.JobUsage().Memory.Used, liveHeap()
	l.expireAfter(1000 + testKeep)
	l.entries = nil
	heap -= liveHeap()
	runtime.KeepAlive(l)
	return estimate / int64(count), heap / int64(count)
}

func TestEstimateOfMarksMatchesHeap(t *testing.T) {
	testsize.Slow(t)
	for _, run := range []command.JobRun{tickRun("t"), periodRun(1000)} {
		estimate, heap := measureJobs(t, 20_000, run)
		if estimate > 200 || heap > estimate*11/10 || heap < estimate*6/10 {
			t.Errorf("%+v: the estimate is %d bytes, and the heap has grown by %d", run, estimate, heap)
		}
	}
}

func BenchmarkJobMemory(b *testing.B) {
	for what, run := range map[string]command.JobRun{"mark": tickRun("t"), "record": periodRun(1000)} {
		for _, count := range []int{100_000, 1_000_000} {
			b.Run(fmt.Sprint(what, "/", count), func(b *testing.B) {
				var estimate, heap int64
				for b.Loop() {
					estimate, heap = measureJobs(b, count, run)
				}
				b.ReportMetric(float64(estimate), "estimated-B/row")
				b.ReportMetric(float64(heap), "heap-B/row")
			})
		}
	}
}
