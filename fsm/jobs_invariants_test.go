package fsm

import (
	"strconv"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// jobs checks that the tables of jobs agree with their deadlines, and the runs with the acquires.
func (c *consistency) jobs(s *state) {
	hasDeadline := func(deadline jobDeadline, want jobRow) {
		row, _ := s.jobDeadlines.Get(deadline)
		c.expect(row == want, "the deadline %+v refers to %+v, want %+v", deadline, row, want)
	}
	marks, runs, waits := 0, 0, 0
	s.marks.All(func(key markKey, mark markRecord) bool {
		hasDeadline(mark.deadline, jobRow{inMarks, key.prefix})
		if !key.isReservation() {
			marks++
			job, _ := s.jobs.Get(jobKeyOf(key.job))
			c.expect(mark.deadline.at <= max(s.now, job.expires), "%+v outlasts its job's record", key)
		}
		return true
	})
	s.jobs.All(func(key markKey, job jobRecord) bool {
		hasDeadline(job.deadline, jobRow{inJobs, key.prefix})
		c.expect(job.deadline.at <= job.expires, "the record of %q is removed too late", key.job)
		return true
	})
	s.acquires.All(func(id command.WaiterID, a acquireRecord) bool {
		if a.job {
			runs++
			run, _ := s.runs.Get(id)
			waited := s.jobWaits.Has(jobWaitKeyOf(run, id))
			if waited {
				waits++
			}
			c.expect(waited || a.stage != stageWaiting || !s.atLeast(versions.Failures) ||
				id.Index <= s.raisedAt(versions.Failures), "the wait %s is not listed", id)
			c.expect(run.job == a.names[0] && a.stage != stageGhost, "%s has the run %+v", id, run)
		}
		return true
	})
	rows := s.marks.Len() + s.jobs.Len() + s.skipped.Len()
	c.expect(rows == s.jobDeadlines.Len(), "%d rows have %d deadlines", rows, s.jobDeadlines.Len())
	c.expect(marks == s.counts.marks, "%d marks are counted as %d", marks, s.counts.marks)
	c.expect(runs == s.runs.Len(), "%d acquires of jobs have %d runs", runs, s.runs.Len())
	c.expect(s.marks.Len()-marks == s.counts.reservations, "%d reservations", s.counts.reservations)
	c.expect(waits == s.jobWaits.Len(), "%d of %d listed waits exist", waits, s.jobWaits.Len())
	c.jobStatuses(s)
}

func (c *consistency) jobStatuses(s *state) {
	index := newStatusIndex()
	s.statuses.All(func(key markKey, status jobStatus) bool {
		index.watch(key, nil, &status)
		c.expect(status.failures == 0 || status.failure.outcome != noRun || status.success.token != 0,
			"%q has %d failures, but no run", key.job, status.failures)
		return true
	})
	c.expect(index.services == s.statusIndex.services && index.ages.Len() == s.statusIndex.ages.Len(),
		"the index of statuses has %v bytes, want %v", s.statusIndex.totals, index.totals)
}

// jobOp returns a command on a job whose lock the other commands of the scenario use too.
func (s *scenario) jobOp() command.Op {
	state, job, by := s.machine.state, s.name().Key, s.by()
	if !state.atLeast(versions.Jobs) {
		return command.Tick{}
	}
	run := command.JobRun{Tick: strconv.Itoa(s.pick(3)), KeepMilliseconds: int64(500 + s.pick(3000))}
	began := int64(0)
	if s.pick(3) == 0 {
		run.Tick, run.PeriodMilliseconds, began = "", 1000, beganOffset+int64(state.elapsed())
	}
	newer := state.atLeast(versions.Failures) && s.pick(3) == 0
	switch s.pick(12) {
	case 0:
		if newer {
			return command.JobListFailing{Count: 2}
		}
		return command.JobList{Count: 2}
	case 1:
		cursor := forgetCursor{revision: state.revision, token: state.token()}
		if newer {
			return command.JobRemove{Match: job, Reason: "test", Cursor: cursor.String()}
		}
		return command.JobForget{Match: "*" + run.Tick, Reason: "test", Cursor: cursor.String()}
	case 2:
		return command.ForceUnlock{Name: command.MarkName(job, run.Tick), Reason: "test", Now: true}
	case 3:
		return command.HoldAcquire{
			Names: []string{command.MarkName(job, run.Tick)}, TTLMilliseconds: 50, AtLeast: 900,
		}
	case 4, 5, 6:
		done := command.JobDone{Name: job, Token: last(s, s.tokens), Run: run, Began: began, By: by}
		if id, a, held := state.firstHolder(keyOf(name(job))); held {
			done.Token, done.By.Session, done.Close = a.token, a.session, s.pick(4) == 0
			done.By.Secret = scenarioSecret
			if reserved, found := state.runs.Get(id); found {
				done.Run.Tick, done.Run.PeriodMilliseconds = reserved.tick, reserved.period
				done.Began = reserved.began
			}
		}
		if newer {
			return command.JobMark(done)
		}
		return done
	}
	op := command.JobAcquire{Run: run, Owned: s.pick(2) == 0, Acquire: command.HoldAcquire{
		Names: []string{job}, By: by, Owner: string(s.value()), TTLMilliseconds: 700,
		WaitMilliseconds: int64(s.pick(3) * 900), Delay: int64(s.pick(2) * 300),
	}}
	if !by.Session.IsZero() && s.pick(2) == 0 {
		return command.Numbered{By: by, Number: uint64(1 + s.pick(20)), Op: op}
	}
	return op
}
