package fsm

import (
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/paged"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// These times, in ms, are part of machine version 16.
const (
	// lostRunTime is how long the room for the mark of a lost run stays reserved.
	lostRunTime = 24 * 3_600_000
	// repeatTime is how long the machine remembers what only late requests need: that a wait has ended
	// with DONE, and the last JobDone of a job that was forgotten.
	repeatTime = 60_000
)

// isDone reports whether a run must be skipped. Clients of release 0.14, and nodes before machine
// version 16, mark a tick with a lock of the mark's name.
func (s *reader) isDone(run runRecord) bool {
	if run.tick == "" {
		job := s.liveJob(jobKeyOf(run.job))
		return job.began != 0 && 2*(run.began-job.began) < run.period
	}
	if _, marked := s.liveMark(markKeyOf(run.job, run.tick)); marked {
		return true
	}
	v := view{s: s, clock: s.now}
	return !v.look(command.Name{Key: command.MarkName(run.job, run.tick)}).absent()
}

func (s *reader) liveMark(key markKey) (mark markRecord, found bool) {
	mark, found = s.marks.Get(key)
	return mark, found && mark.deadline.at > s.now
}

// markNamed is liveMark for the name of a lock. Without marks it accesses no table, so it does not
// change the effort of a command in earlier machine versions.
func (s *reader) markNamed(name string) (key markKey, mark markRecord, found bool) {
	if s.marks.Len() == 0 {
		return key, mark, false
	}
	if job, tick, ok := command.SplitMarkName(name); ok {
		key = markKeyOf(job, tick)
		mark, found = s.liveMark(key)
	}
	return key, mark, found
}

// liveJob returns the record of a job. If it has expired, only its deadline is set.
func (s *reader) liveJob(key markKey) jobRecord {
	job, _ := s.jobs.Get(key)
	if job.expires <= s.now {
		return jobRecord{deadline: job.deadline}
	}
	return job
}

// countMarks returns the number of a job's marks.
func (s *reader) countMarks(job markKey) int {
	first := markKey{prefix: job.prefix}
	return s.marks.Rank(first.reservation()) - s.marks.Rank(first)
}

func (s *state) addJobDeadline(at command.Instant, row jobRow) jobDeadline {
	deadline := jobDeadline{at, s.nextRevision()}
	s.jobDeadlines.Put(deadline, row)
	return deadline
}

func (s *state) putMark(key markKey, until command.Instant) {
	s.removeMark(key)
	s.marks.Put(key, markRecord{s.addJobDeadline(until, jobRow{inMarks, key.prefix})})
}

func (s *state) removeMark(key markKey) {
	if mark, found := s.marks.Get(key); found {
		s.jobDeadlines.Remove(mark.deadline)
		s.marks.Remove(key)
	}
}

// putJob writes a record that was read with liveJob.
func (s *state) putJob(key markKey, job jobRecord) {
	if job.deadline.at <= s.now || job.deadline.at > job.expires {
		s.jobDeadlines.Remove(job.deadline)
		job.deadline = s.addJobDeadline(job.expires, jobRow{inJobs, key.prefix})
	}
	s.jobs.Put(key, job)
}

// markRun records a success. A tick keeps its first mark, and a job's record only moves forward.
// With renews, the run was marked early, and its keep counts again from now.
func (s *state) markRun(run runRecord, token command.Token, keepMs int64, renews bool) {
	key := jobKeyOf(run.job)
	old, until := s.liveJob(key), s.now.Add(run.period+keepMs)
	job, mark := old, markKeyOf(run.job, run.tick)
	s.removeMark(mark.reservation())
	first, marked := s.liveMark(mark)
	if run.tick != "" && (!marked || renews && first.deadline.at < until) {
		s.putMark(mark, until)
		job.expires = max(job.expires, until)
	}
	if run.began > job.began || renews {
		job.began, job.expires = max(job.began, run.began), max(job.expires, until)
	}
	if token > job.token || job.revision == 0 {
		job.token, job.tick, job.period = token, run.tick, run.period
		job.unixMs, job.revision = s.unixMilliseconds(s.now), s.nextRevision()
	}
	if job != old && job.expires > s.now {
		s.putJob(key, job)
	}
}

// endRun removes the run of a hold that has ended, and returns what the history keeps of it. If the
// hold was lost, its work may have finished, so the room for its mark stays reserved.
func (s *state) endRun(id command.WaiterID, a *acquireRecord, end *ending) (past pastRun) {
	if !end.wished && end.reason != ReasonCancelled {
		run, _ := s.runs.Get(id)
		if !s.isDone(run) {
			s.putMark(markKeyOf(run.job, run.tick).reservation(), s.now.Add(lostRunTime))
		}
	}
	if s.atLeast(versions.Failures) {
		run, _ := s.runs.Get(id)
		past = s.noteEndOfRun(run, a, end)
	}
	s.removeRun(id)
	return past
}

func (s *state) removeRun(id command.WaiterID) {
	if s.jobWaits.Len() > 0 {
		run, _ := s.runs.Get(id)
		s.jobWaits.Remove(jobWaitKeyOf(run, id))
	}
	s.runs.Remove(id)
}

// expireJobs removes rows whose deadline has passed, and returns the unused allowance.
func (s *state) expireJobs(allowance int) int {
	for ; allowance > 0 && s.jobDeadlines.Len() > 0; allowance-- {
		due, _ := s.jobDeadlines.FirstKey()
		if due.at > s.now {
			break
		}
		row, _ := s.jobDeadlines.Get(due)
		s.jobDeadlines.Remove(due)
		switch row.table {
		case inMarks:
			s.expireMark(row.prefix, due)
		case inJobs:
			s.expireJob(row.prefix, due)
		case inSkipped:
			s.skipped.Remove(command.WaiterID{Index: row.prefix.High, Offset: row.prefix.Low})
		}
	}
	return allowance
}

func (s *state) expireMark(prefix paged.Prefix, due jobDeadline) {
	var key markKey
	s.marks.From(markKey{prefix: prefix}, func(k markKey, mark markRecord) bool {
		key = k
		return mark.deadline != due // another key has the same prefix
	})
	s.marks.Remove(key)
}

func (s *state) expireJob(prefix paged.Prefix, due jobDeadline) {
	var key markKey
	var job jobRecord
	s.jobs.From(markKey{prefix: prefix}, func(k markKey, record jobRecord) bool {
		key, job = k, record
		return job.deadline != due
	})
	if job.expires > s.now {
		s.putJob(key, job)
	} else {
		s.jobs.Remove(key)
	}
}

// nextExpiry is nextDeadline including the rows of jobs, whose end frees no name.
func (s *reader) nextExpiry() (command.Instant, bool) {
	at, found := s.nextDeadline()
	if due, ok := s.jobDeadlines.FirstKey(); ok && (!found || due.at < at) {
		return due.at, true
	}
	return at, found
}

// inheritJobs copies the marks, records and statuses of jobs from another state.
func (s *state) inheritJobs(old *state) {
	old.marks.All(func(key markKey, mark markRecord) bool {
		s.putMark(key, mark.deadline.at)
		return true
	})
	old.jobs.All(func(key markKey, job jobRecord) bool {
		job.deadline = jobDeadline{}
		s.putJob(key, job)
		return true
	})
	old.statuses.All(func(key markKey, status jobStatus) bool {
		s.statuses.Put(key, status)
		return true
	})
}
