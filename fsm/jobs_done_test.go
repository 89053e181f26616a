package fsm

import (
	"strconv"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

func closeOf(by command.Credentials) command.Op {
	return command.SessionClose{Session: by.Session, SecretHash: by.Secret}
}

func releaseOf(done command.JobDone) command.Op {
	return command.HoldRelease{Name: done.Name, Hold: command.HoldRef{Token: done.Token}, By: done.By}
}

func TestEarlyMarkKeepsLockAndEndsWaitsForItsRun(t *testing.T) {
	for _, run := range []command.JobRun{tickRun("1"), periodRun(10_000)} {
		l := jobLog(t, versions.Failures)
		done := l.startRun(l.jobWait(run))
		same, other := l.acquireID(l.jobWait(run)), l.acquireID(l.jobWait(tickRun("2")))
		l.must(command.JobMark(done))
		l.expectCode(command.HoldOutcome{Name: "job", Waiter: same}, command.CodeDone)
		l.expectCode(jobAcquire("job", run), command.CodeDone)
		l.expectCode(jobAcquire("job", tickRun("3")), command.CodeHeld)
		l.number(l.must(command.HoldOutcome{Name: "job", Waiter: other})[0], "queued")
		l.must(done)
		l.number(l.must(command.HoldOutcome{Name: "job", Waiter: other})[0], "token")
	}
}

func TestRunWithEarlyMarkIsOneSuccessHoweverItEnds(t *testing.T) {
	for what, end := range map[string]func(*testLog, command.JobDone){
		"done":     func(l *testLog, done command.JobDone) { l.must(done, done, command.JobMark(done)) },
		"released": func(l *testLog, done command.JobDone) { l.must(releaseOf(done)) },
		"closed":   func(l *testLog, done command.JobDone) { l.must(closeOf(done.By)) },
		"crashed":  func(l *testLog, _ command.JobDone) { l.expireAfter(3_600_000) },
		"paused": func(l *testLog, done command.JobDone) {
			l.expireAfter(3_600_000) // the mark and the job's record have expired too
			l.must(done)
		},
	} {
		t.Run(what, func(t *testing.T) {
			l := jobLog(t, versions.Failures)
			done := l.startRun(l.jobWait(tickRun("1")))
			l.now += 30
			l.must(command.JobMark(done))
			l.now += 500
			l.must(command.JobMark(done))
			l.expectJob("job", "0 failures, success 1 by o in 30 ms, succeeded 1 by o for 530 ms")
			end(l, done)
			l.expectJob("job", "0 failures, success 1 by o in 30 ms")
			l.expectHistory("job", "1 succeeded")
		})
	}
}

// An early mark must not shorten the time for which a finished run is skipped.
func TestKeepCountsFromEndOfRunWithEarlyMark(t *testing.T) {
	for _, cleanUp := range []command.Instant{testKeep / 10, testKeep - 1, testKeep, 10 * testKeep} {
		l := jobLog(t, versions.Failures)
		done := l.startRun(l.jobWait(tickRun("1")))
		l.must(command.JobMark(done))
		l.now += cleanUp
		l.must(done)
		l.expireAfter(testKeep - 1)
		l.expectCode(jobAcquire("job", done.Run), command.CodeDone)
		l.must(done, command.JobMark(done)) // late copies extend nothing
		l.expireAfter(1)
		l.completeRun(jobAcquire("job", done.Run))
	}
}

func TestEarlyMarkCannotClose(t *testing.T) {
	l := jobLog(t, versions.Failures)
	done := l.startRun(l.jobWait(tickRun("1")))
	done.Close = true
	l.expectCode(command.JobMark(done), command.CodeGeneric)
	l.expectCode(jobAcquire("job", done.Run), command.CodeHeld)
}

func TestRepeatedEarlyMarkRespectsOperator(t *testing.T) {
	l := jobLog(t, versions.Failures)
	mark := command.JobMark(l.startRun(l.jobWait(tickRun("1"))))
	l.must(mark)
	l.forget("job#once:1")
	l.must(mark)
	l.expectCode(jobAcquire("job", mark.Run), command.CodeHeld)
}

func TestTokenMarksOnlyItsOwnRun(t *testing.T) {
	runs := []command.JobRun{tickRun("1"), tickRun("2"), periodRun(1000), periodRun(9000)}
	for _, granted := range runs {
		for _, lost := range []bool{false, true} {
			l := jobLog(t, versions.Failures)
			done := l.startRun(jobAcquire("job", granted))
			if lost {
				l.expireAfter(1000)
			}
			for _, run := range runs {
				other := done
				if other.Run, other.Began = run, 0; run.Tick == "" {
					other.Began = beganOffset
				}
				if run != granted {
					l.expectCode(other, command.CodeConflict)
					l.expectCode(command.JobMark(other), command.CodeConflict)
				}
			}
			if usage := l.m.JobUsage(); usage.Marks+usage.Jobs != 0 {
				t.Errorf("the refusals have left %+v", usage)
			}
			l.must(done)
		}
	}
}

// A client that sends the time of the mark as the beginning would cancel the next run.
func TestPeriodIsMarkedFromItsOwnBeginning(t *testing.T) {
	l := jobLog(t, versions.Failures)
	call := l.jobWait(periodRun(10_000))
	done := l.startRun(call)
	l.now, done.Began = l.now+9000, done.Began+9000
	l.must(done)
	l.now += 1000
	l.completeRun(call)
}

func TestMarkEndsWaitsFromBeforeAndAfterRaise(t *testing.T) {
	l := jobLog(t, versions.Jobs)
	done := l.startRun(l.jobWait(tickRun("1")))
	l.must(l.jobWait(tickRun("2"))) // keeps the others from their turn
	waiters := []command.WaiterID{l.acquireID(l.jobWait(tickRun("1")))}
	l.must(command.RaiseVersion{Version: versions.Failures})
	adopted := l.jobWait(tickRun("1"))
	waiters = append(waiters, l.acquireID(l.jobWait(tickRun("1"))), l.acquireID(adopted.Acquire))
	l.must(adopted, done)
	for _, waiter := range waiters {
		l.expectCode(command.HoldOutcome{Name: "job", Waiter: waiter}, command.CodeDone)
	}
	l.expectHistory("job", "1 succeeded")
}

// effortOf returns what the tables have measured of an op.
func (l *testLog) effortOf(op command.Op) effort {
	l.t.Helper()
	l.must(op)
	return l.m.state.meter.measured
}

func TestMarkCostsTheSameBehindLongQueue(t *testing.T) {
	costWith := func(waiting int) effort {
		l := jobLog(t, versions.Failures)
		done := l.startRun(jobAcquire("job", tickRun("first")))
		l.fill(waiting, func(i int) command.Op {
			call := jobAcquire("job", tickRun(strconv.Itoa(i)))
			call.Acquire.WaitMilliseconds = 9000
			return call
		})
		return l.effortOf(done)
	}
	if short, long := costWith(100), costWith(4000); short == 0 || long != short {
		t.Errorf("a mark costs %d with 100 waiting, and %d with 4,000", short, long)
	}
}

func TestForgetOfExactNameVisitsNoOther(t *testing.T) {
	costWith := func(jobs int) (cost effort) {
		l := jobLog(t, versions.Failures)
		l.completeRuns(jobs, 10, strconv.Itoa, tickRun("t"))
		l.completeRuns(jobs, 1, func(i int) string { return "p*" + strconv.Itoa(i) }, periodRun(1000))
		l.must(command.HoldAcquire{Names: []string{"a#once:b"}, TTLMilliseconds: 100, AtLeast: 9000})
		l.expireAfter(100)
		for _, name := range []string{"3#once:2027-01-08T00004", `p\*3`, "a#once:b"} {
			ops, removed := l.forget(name)
			if cost += l.m.state.meter.measured; len(ops) != 2 || removed != 1 {
				t.Errorf("%d commands have removed %d marks for %s", len(ops), removed, name)
			}
		}
		l.completeRun(jobAcquire("3", tickRun("2027-01-08T00004")))
		l.completeRun(jobAcquire("p*3", periodRun(1000)))
		l.expectCode(jobAcquire("3", tickRun("2027-01-08T00005")), command.CodeDone)
		return cost
	}
	if few, many := costWith(10), costWith(1000); few == 0 || many > few*11/10 {
		t.Errorf("forgetting costs %d among 10 jobs, and %d among 1,000", few, many)
	}
}

func TestRoomOfLostRunsIsCountedListedAndForgotten(t *testing.T) {
	l := jobLog(t, versions.Jobs) // so that the jobs have no status
	for _, run := range []command.JobRun{tickRun("1"), tickRun("2"), periodRun(1000)} {
		l.must(jobAcquire("a", run), jobAcquire("b", run))
		l.expireAfter(1000)
	}
	l.must(command.RaiseVersion{Version: versions.Failures})
	for _, step := range []struct {
		pattern string
		a, b    int64
	}{{"c", 3, 3}, {"a#once:1", 2, 3}, {"a", 1, 3}, {"a*", 0, 3}, {"*", 0, 0}} {
		l.forget(step.pattern)
		listed := map[string]int64{}
		for name, job := range l.listJobs(command.JobList{Count: 1}, false) {
			listed[name] = l.number(job, "reservations")
		}
		counted := int64(l.m.JobUsage().Reservations)
		if listed["a"] != step.a || listed["b"] != step.b || counted != step.a+step.b {
			t.Errorf("after %+v, %d are counted, and the list has %v", step, counted, listed)
		}
	}
	if usage := l.m.JobUsage(); usage != (JobUsage{}) {
		t.Errorf("%+v is left", usage)
	}
}
