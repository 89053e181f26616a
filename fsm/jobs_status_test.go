package fsm

import (
	"bytes"
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// listJobs returns the rows of all pages by name.
func (l *testLog) listJobs(op command.JobList, failing bool) map[string]command.Reply {
	l.t.Helper()
	rows := map[string]command.Reply{}
	for {
		var read command.Op = op
		if failing {
			read = command.JobListFailing(op)
		}
		page := l.must(read)[0]
		jobs, _ := page.Lookup("jobs")
		for _, job := range jobs.Elements {
			if _, twice := rows[textIn(job, "name")]; twice || len(jobs.Elements) > int(op.Count) {
				l.t.Fatalf("a page of %d jobs has %s", len(jobs.Elements), shown(job))
			}
			rows[textIn(job, "name")] = job
		}
		if op.Cursor = textIn(page, "cursor"); op.Cursor == "" {
			return rows
		}
	}
}

func textIn(reply command.Reply, field string) string {
	value, _ := reply.Lookup(field)
	return string(value.Text)
}

// expectJob compares a summary of the job's row, which is empty if the job is not listed.
func (l *testLog) expectJob(name, want string) {
	l.t.Helper()
	var parts []string
	if job, listed := l.listJobs(command.JobList{Count: 9, Match: name}, false)[name]; listed {
		parts = append(parts, fmt.Sprint(l.number(job, "failures"), " failures"))
		for _, field := range []string{"last_success", "last_failure", "running"} {
			run, found := job.Lookup(field)
			if !found {
				continue
			}
			outcome, span := textIn(run, "outcome"), "in"
			switch field {
			case "last_success":
				outcome = "success"
			case "running":
				span = "for"
			}
			parts = append(parts, fmt.Sprintf("%s %s by %s %s %d ms",
				outcome, textIn(run, "tick"), textIn(run, "client"), span, l.number(run, "duration_ms")))
		}
		if skip, found := job.Lookup("last_skip"); found {
			parts = append(parts, textIn(skip, "reason"))
		}
	}
	if got := strings.Join(parts, ", "); got != want {
		l.t.Errorf("the job %s has %q, want %q", name, got, want)
	}
}

// expectHistory compares the ticks and outcomes of the past holds, newest first.
func (l *testLog) expectHistory(name, want string) {
	l.t.Helper()
	var runs []string
	for _, row := range l.must(command.LockHistory{Name: name, Count: 9})[0].Elements {
		runs = append(runs, textIn(row, "tick")+" "+textIn(row, "outcome"))
	}
	if got := strings.Join(runs, ", "); got != want {
		l.t.Errorf("the history of %s has %q, want %q", name, got, want)
	}
}

// runAs starts a run of "job" without a session, which the cluster knows by its owner.
func (l *testLog) runAs(owner, tick string) command.JobDone {
	l.t.Helper()
	call := jobAcquire("job", tickRun(tick))
	call.Acquire.Owner = owner
	return l.startRun(call)
}

func TestStatusFollowsRunsFromTheFirst(t *testing.T) {
	l := jobLog(t, versions.Failures)
	l.must(command.ClockOffset{Milliseconds: 1_700_000_000_000 - int64(l.now)})
	first := l.runAs("a", "1")
	l.now += 20
	l.expectJob("job", "0 failures, running 1 by a for 20 ms")
	l.must(releaseOf(first))
	l.expectJob("job", "1 failures, failed 1 by a in 20 ms")
	l.runAs("b", "1")
	l.expireAfter(5000)
	l.expectJob("job", "2 failures, lost 1 by b in 1000 ms")
	third := l.runAs("c", "2")
	l.now += 7
	l.must(third)
	l.expireAfter(command.MaxJobKeep)
	l.expectJob("job", "0 failures, success 2 by c in 7 ms, lost 1 by b in 1000 ms")
	l.expectHistory("job", "2 succeeded, 1 lost, 1 failed")
	want := JobStat{"job", 1_700_000_005_027, 1_700_000_001_020, 0}
	if stats := l.m.JobStats(9); len(stats.Jobs) != 1 || stats.Jobs[0] != want {
		t.Errorf("the metrics have %+v, want %+v", stats, want)
	}
	next := l.successor(1000, 0)
	next.expectJob("job", "0 failures, success 2 by c in 7 ms, lost 1 by b in 1000 ms")
}

func TestOutcomeOfRunWithoutMark(t *testing.T) {
	for want, ends := range map[string][]func(command.JobDone) command.Op{
		"1 failed": {releaseOf, func(d command.JobDone) command.Op { return closeOf(d.By) }},
		"1 lost": {
			func(command.JobDone) command.Op { return command.ForceUnlock{Name: "job", Reason: "r"} },
			func(d command.JobDone) command.Op {
				return command.SessionKill{Session: d.By.Session, Reason: "r", Now: true}
			},
		},
		" ": {func(d command.JobDone) command.Op {
			return command.HoldCancel{Name: "job", By: d.By, Owner: "o"}
		}},
	} {
		for _, end := range ends {
			l := jobLog(t, versions.Failures)
			l.must(end(l.startRun(l.jobWait(tickRun("1")))))
			l.expectHistory("job", want)
			if outcome := strings.TrimPrefix(want, "1 "); outcome == " " {
				l.expectJob("job", "")
			} else {
				l.expectJob("job", "1 failures, "+outcome+" 1 by o in 0 ms")
			}
		}
	}
}

func TestLateMarkTurnsLossIntoSuccess(t *testing.T) {
	for late, want := range []string{
		"3 failures, success 0 by c0 in 4000 ms, lost 3 by c3 in 1000 ms",
		"2 failures, success 1 by c1 in 3000 ms, lost 3 by c3 in 1000 ms",
		"1 failures, success 2 by c2 in 2000 ms, lost 3 by c3 in 1000 ms",
		"0 failures, success 3 by c3 in 1000 ms, lost 2 by c2 in 1000 ms",
	} {
		for _, displaced := range []bool{false, true} {
			l := jobLog(t, versions.Failures)
			var marks []command.JobDone
			for i := range 4 {
				marks = append(marks, l.runAs(fmt.Sprint("c", i), strconv.Itoa(i)))
				l.expireAfter(1000)
			}
			if displaced && late < 2 {
				continue // the status keeps only the last two failures
			}
			for i := 0; displaced && i < command.MaxHistoryPerLock; i++ {
				grant := l.must(command.HoldAcquire{Names: []string{"job"}, TTLMilliseconds: 100})[0]
				l.must(releaseOf(command.JobDone{Name: "job", Token: command.Token(l.number(grant, "token"))}))
			}
			l.must(marks[late], marks[late])
			l.expectJob("job", want)
			if !displaced {
				l.expectHistory("job", strings.Replace("3 lost, 2 lost, 1 lost, 0 lost",
					fmt.Sprint(late, " lost"), fmt.Sprint(late, " succeeded"), 1))
			}
		}
	}
}

func TestLateMarkLeavesLaterSuccess(t *testing.T) {
	l := jobLog(t, versions.Failures)
	late := l.runAs("a", "1")
	l.expireAfter(1000)
	l.must(l.runAs("b", "2"))
	l.must(releaseOf(l.runAs("c", "3")), late)
	l.expectJob("job", "1 failures, success 2 by b in 0 ms, failed 3 by c in 0 ms")
	l.expectHistory("job", "3 failed, 2 succeeded, 1 succeeded")
}

// A run that is done gets no further attempt, so nothing would end an alert for these failures.
func TestFailedAttemptsAtRunThatIsDoneDoNotCount(t *testing.T) {
	for _, run := range []command.JobRun{tickRun("1"), periodRun(10_000)} {
		for _, markComesFirst := range []bool{false, true} {
			l := jobLog(t, versions.Failures)
			call := jobAcquire("job", run)
			late := l.startRun(call)
			l.expireAfter(1000)
			l.must(releaseOf(l.startRun(call)))
			ends := []command.Op{releaseOf(l.startRun(call)), late}
			if markComesFirst {
				slices.Reverse(ends)
			}
			l.must(ends...)
			l.expectJob("job",
				fmt.Sprintf("0 failures, success %s by  in 1000 ms, failed %[1]s by  in 0 ms", run.Tick))
		}
	}
}

func TestLateMarkOfPeriodLeavesFailureOfNextRun(t *testing.T) {
	l := jobLog(t, versions.Failures)
	call := jobAcquire("job", periodRun(10_000))
	late := l.startRun(call)
	l.expireAfter(5000)
	l.must(releaseOf(l.startRun(call)), late)
	l.expectJob("job", "1 failures, success  by  in 5000 ms, failed  by  in 0 ms")
}

// The entry that brings the mark may also be the first to see that the hold has expired.
func TestMarkOfHoldThatHasJustExpiredIsSuccess(t *testing.T) {
	l := jobLog(t, versions.Failures)
	done := l.runAs("a", "1")
	l.now += 1001
	l.must(done)
	l.expectJob("job", "0 failures, success 1 by a in 1001 ms")
	l.expectHistory("job", "1 succeeded")
}

func TestStatusTellsWhyCallWasSkipped(t *testing.T) {
	const running, success = "0 failures, running 1 by o for ", "0 failures, success 1 by o in 50 ms, "
	l := jobLog(t, versions.Failures)
	done := l.startRun(l.jobWait(tickRun("1")))
	waiter := l.jobWait(tickRun("1"))
	l.must(waiter, command.HoldCancel{Name: "job", By: waiter.Acquire.By, Owner: "o"})
	l.expectJob("job", running+"0 ms")
	waiter.Acquire.WaitMilliseconds = 50
	l.must(waiter)
	l.expireAfter(50)
	l.expectJob("job", running+"50 ms, running_elsewhere")
	l.must(waiter, done)
	l.expectJob("job", success+"already_done")

	l.must(command.HoldAcquire{Names: []string{"job"}, TTLMilliseconds: 100})
	l.expectCode(jobAcquire("job", tickRun("2")), command.CodeHeld)
	l.expectJob("job", success+"running_elsewhere")
	l.expectCode(jobAcquire("job", tickRun("1")), command.CodeDone)
	l.expectJob("job", success+"already_done")
	l.must(command.Setting{Key: MemoryLimitSetting, Value: "2"})
	l.expectCode(jobAcquire("job", tickRun("2")), command.CodeOutOfMemory)
	l.expectJob("job", success+"no_room")
}

func TestStatusBeginsWithSuccessFromBeforeRaise(t *testing.T) {
	l := jobLog(t, versions.Jobs)
	l.must(l.runAs("a", "1"))
	second := l.runAs("b", "2")
	l.must(command.RaiseVersion{Version: versions.Failures})
	l.expectJob("job", "0 failures, success 1 by  in 0 ms, running 2 by b for 0 ms")
	l.must(releaseOf(second))
	l.expireAfter(testKeep)
	l.expectJob("job", "1 failures, success 1 by  in 0 ms, failed 2 by b in 0 ms")
}

// remove is forget for statuses.
func (l *testLog) remove(pattern string) (ops []command.Op, removed int64) {
	l.t.Helper()
	for op := (command.JobRemove{Match: pattern, Reason: "test"}); ; {
		reply := l.must(op)[0]
		ops, removed = append(ops, op), removed+l.number(reply, "removed")
		if op.Cursor = textIn(reply, "cursor"); op.Cursor == "" {
			return ops, removed
		}
	}
}

func TestRemovalOfStatusRepeatsNoRun(t *testing.T) {
	l := jobLog(t, versions.Failures)
	l.must(l.runAs("a", "1"))
	l.must(releaseOf(l.runAs("a", "2")))
	l.forget("job")
	l.expectJob("job", "1 failures, success 1 by a in 0 ms, failed 2 by a in 0 ms")
	ops, removed := l.remove("job")
	if removed != 1 || l.m.JobStats(9).Total != 0 {
		t.Errorf("%d statuses were removed, and %+v is left", removed, l.m.JobStats(9))
	}
	l.expectJob("job", "0 failures, success 1 by  in 0 ms") // its mark still takes room
	if !l.m.IsResent(jobAcquire("job", tickRun("1"))) {
		t.Error("the mark is gone")
	}
	l.expireAfter(testKeep)
	l.expectJob("job", "")
	l.must(releaseOf(l.runAs("a", "3")))
	l.must(ops...) // late copies
	l.expectJob("job", "1 failures, failed 3 by a in 0 ms")
}

// failRuns lets one run of many jobs fail, in few entries.
func (l *testLog) failRuns(jobs int, nameOf func(int) string, tick string) {
	l.t.Helper()
	for first := 0; first < jobs; first += 500 {
		var ops []command.Op
		for i := first; i < min(jobs, first+500); i++ {
			ops = append(ops, jobAcquire(nameOf(i), tickRun(tick)))
		}
		for i, grant := range l.must(ops...) {
			ops[i] = releaseOf(l.doneFor(ops[i].(command.JobAcquire), grant))
		}
		l.must(ops...)
		l.entries, l.now = nil, l.now+1
	}
}

func numberedNames(prefix string) func(int) string {
	return func(i int) string { return prefix + strconv.Itoa(i) }
}

func TestJobListHasEachJobOnce(t *testing.T) {
	for _, jobs := range []int{3, 30, 3000} {
		l := jobLog(t, versions.Jobs)
		l.completeRuns(jobs, 1, numberedNames("old:"), tickRun("t"))
		l.must(jobAcquire("lost", tickRun("1")), command.RaiseVersion{Version: versions.Failures})
		l.expireAfter(1000)
		l.completeRuns(jobs, 1, numberedNames("good:"), tickRun("t"))
		l.failRuns(jobs, numberedNames("bad:"), "t")
		for pattern, want := range map[string][2]int{
			"": {3*jobs + 1, jobs + 1}, "*d:*": {3 * jobs, jobs}, "*:2": {3, 1}, "bad:1": {1, 1}, "x": {},
		} {
			op := command.JobList{Count: int64(jobs / 3), Match: pattern}
			if got := [2]int{len(l.listJobs(op, false)), len(l.listJobs(op, true))}; got != want {
				t.Errorf("%q selects %d jobs and failing ones, want %d", pattern, got, want)
			}
		}
		if _, removed := l.remove("*d:*"); removed != int64(2*jobs) || l.m.JobStats(9).Total != 1 {
			t.Errorf("%d of %d statuses were removed", removed, 2*jobs)
		}
	}
}

// longNames make few statuses fill the limit.
func longNames(format string) func(int) string {
	padding := strings.Repeat("x", 3900)
	return func(i int) string { return fmt.Sprintf(format, i) + padding }
}

const longNamesAtLimit = maxStatusSize / 4000

// withLetters replaces the digits in names.
func withLetters(nameOf func(int) string) func(int) string {
	letters := strings.NewReplacer("0", "g", "1", "h", "2", "i", "3", "j", "4", "k",
		"5", "l", "6", "m", "7", "n", "8", "o", "9", "p")
	return func(i int) string { return letters.Replace(nameOf(i)) }
}

func TestManyNamesDisplaceNoOtherJobs(t *testing.T) {
	for what, flood := range map[string]struct {
		nameOf    func(int) string
		ticks     []string
		keepsOnce bool // a job that has run only once stays too
	}{
		"numbers":          {longNames("app:%d:"), []string{"t"}, true},
		"hexadecimal IDs":  {longNames("orders:a%x0:"), []string{"t"}, true},
		"repeated tenants": {longNames("sync:%d:"), []string{"1", "2"}, true},
		"tenants by name":  {withLetters(longNames("sync:%d:")), []string{"1", "2"}, true},
		"IDs of letters":   {withLetters(longNames("orders:%d:")), []string{"t"}, true},

		"retried IDs without a pattern": {withLetters(longNames("%d:")), []string{"t", "t"}, false},
	} {
		t.Run(what, func(t *testing.T) {
			l := jobLog(t, versions.Failures)
			l.completeRuns(1, 2, func(int) string { return "app:nightly" }, tickRun("t"))
			l.failRuns(1, func(int) string { return "app:new" }, "1")
			for first := 0; first < longNamesAtLimit*3/2; first += 250 {
				for _, tick := range flood.ticks {
					l.failRuns(250, func(i int) string { return flood.nameOf(first + i) }, tick)
				}
			}
			stats := l.m.JobStats(100)
			if stats.Total < longNamesAtLimit*9/10 || stats.Total > longNamesAtLimit*11/10 {
				t.Errorf("%d statuses are kept, want about %d", stats.Total, longNamesAtLimit)
			}
			exported := map[string]bool{}
			for _, job := range stats.Jobs {
				exported[job.Name] = true
			}
			if !exported["app:nightly"] || flood.keepsOnce && !exported["app:new"] || len(exported) > 100 {
				t.Errorf("of %d jobs, the metrics have the nightly one: %t, and the new one: %t",
					len(exported), exported["app:nightly"], exported["app:new"])
			}
			l.expectSameDisplacementAfterSnapshot()
		})
	}
}

func (l *testLog) expectSameDisplacementAfterSnapshot() {
	l.t.Helper()
	other := *l
	other.m = newMachine()
	if err := other.m.Restore(bytes.NewReader(snapshotOf(l.m))); err != nil {
		l.t.Fatal(err)
	}
	l.failRuns(50, longNames("more:%d:"), "t")
	other.failRuns(50, longNames("more:%d:"), "t")
	if l.m.state.chain != other.m.state.chain {
		l.t.Error("a node that began with a snapshot has displaced other statuses")
	}
}

func TestStatusesCountTowardNoLimit(t *testing.T) {
	l := jobLog(t, versions.Failures)
	l.failRuns(1000, numberedNames("job:"), "t")
	memory, size := l.m.Memory(), l.m.StateBytes()
	_, removed := l.remove("*")
	if removed != 1000 || l.m.Memory() != memory || l.m.StateBytes() != size {
		t.Errorf("the removal of %d statuses has changed %+v and %d bytes to %+v and %d",
			removed, memory, size, l.m.Memory(), l.m.StateBytes())
	}
}

func TestMetricsKeepOtherJobsBesideTenantsWithNames(t *testing.T) {
	for _, tenants := range []int{500, 5000} {
		l := jobLog(t, versions.Failures)
		l.completeRuns(tenants, 2,
			withLetters(func(i int) string { return fmt.Sprintf("tenant:%d:sync", i) }), tickRun("t"))
		l.completeRuns(20, 2, withLetters(numberedNames("billing:")), tickRun("t"))
		stats, billing := l.m.JobStats(1000), 0
		for _, job := range stats.Jobs {
			if strings.HasPrefix(job.Name, "billing:") {
				billing++
			}
		}
		if billing != 20 || len(stats.Jobs) != min(1000, tenants+20) {
			t.Errorf("beside %d tenants, %d of 20 other jobs are among the %d in the metrics",
				tenants, billing, len(stats.Jobs))
		}
	}
}

func TestMetricsShareTheirLimit(t *testing.T) {
	l := jobLog(t, versions.Failures)
	l.completeRuns(3, 2, numberedNames("small:"), tickRun("t"))
	l.completeRuns(200, 2, numberedNames("large:"), tickRun("t"))
	l.failRuns(20, numberedNames("large:"), "u")
	l.completeRuns(2, 1, numberedNames("new:"), tickRun("t"))
	l.completeRuns(50, 1, numberedNames("ids:"), tickRun("t"))
	for limit, want := range map[int]string{
		0:   "map[]",
		30:  "map[failing:20 large:25 new:2 small:3]",
		254: "map[failing:20 large:200 new:2 small:3]",
		255: "map[failing:20 ids:50 large:200 new:2 small:3]",
	} {
		stats, counts := l.m.JobStats(limit), map[string]int{}
		for _, job := range stats.Jobs {
			group, _, _ := strings.Cut(job.Name, ":")
			if counts[group]++; job.Failures > 0 {
				counts["failing"]++
			}
		}
		if got := fmt.Sprint(counts); got != want || stats.Total != 255 || stats.Failing != 20 {
			t.Errorf("a limit of %d selects %s of %d, want %s", limit, got, stats.Total, want)
		}
	}
}

// The limit counts each status as minStatusSize at least, which must cover its memory.
func TestStatusesTakeTheMemoryThatTheirLimitCounts(t *testing.T) {
	const jobs = 20_000
	l := atVersion(t, versions.Failures)
	l.now, l.index = 30*24*3_600_000, 1<<30
	l.must(command.ClockOffset{Milliseconds: 1_800_000_000_000})
	l.completeRuns(jobs, 2, numberedNames("billing:invoices:tenant-"), tickRun("t"))
	l.expireAfter(testKeep)
	l.entries = nil
	heap := liveHeap()
	l.remove("*")
	l.entries = nil
	each := (heap - liveHeap()) / jobs
	runtime.KeepAlive(l)
	if t.Logf("a status takes %d bytes", each); each < minStatusSize/4 || each > minStatusSize*3/2 {
		t.Errorf("the removal has freed %d bytes for each job", each)
	}
}
