package fsm

import (
	"cmp"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// From machine version 17 on, each job has a status, which tells operators how it is doing. No
// decision on a lock or a run reads it.

// jobStatusOf returns the status of a job. Without a row, it has only the success that the job's
// record shows, which may be older than machine version 17.
func (s *reader) jobStatusOf(key markKey) (status jobStatus, stored bool) {
	if status, stored = s.statuses.Get(key); stored {
		return status, true
	}
	if job := s.liveJob(key); job.revision != 0 {
		status.success = job.success()
	}
	return status, false
}

// noteGrant gives a job its status when its first run begins.
func (s *state) noteGrant(job string) {
	if !s.atLeast(versions.Failures) {
		return
	}
	if key := jobKeyOf(job); !s.statuses.Has(key) {
		status, _ := s.jobStatusOf(key)
		s.putStatus(key, status)
	}
}

// noteEndOfRun records the end of a job's hold, and returns what its history keeps of the run.
func (s *state) noteEndOfRun(run runRecord, a *acquireRecord, end *ending) pastRun {
	key, past := jobKeyOf(run.job), pastRun{RunLost, run.tick, run.period}
	switch {
	case a.marked:
		past.outcome = RunSucceeded
		return past
	case end.reason == ReasonCancelled:
		if status, _ := s.statuses.Get(key); status.isEmpty() {
			s.statuses.Remove(key)
		}
		return pastRun{}
	case end.wished:
		past.outcome = RunFailed
	}
	status, _ := s.jobStatusOf(key)
	failure := s.runUntil(end.at, past, a)
	status.noteRepetition(&failure)
	status.failure, status.earlierFailure = failure, status.failure
	if !s.isDone(run) { // no further attempt could reset the count after a late mark
		status.failures++
	}
	s.putStatus(key, status)
	return past
}

// runUntil describes the run of a hold, from its grant to the given end.
func (s *reader) runUntil(end command.Instant, run pastRun, a *acquireRecord) endedRun {
	var session sessionRecord
	if !a.session.IsZero() {
		session, _ = s.sessions.Get(a.session)
	}
	return endedRun{
		pastRun: run, token: a.token, client: cmp.Or(session.clientName, a.owner),
		unixMs: s.unixMilliseconds(end), durationMs: max(0, int64(end-a.since)),
	}
}

// noteSuccess records the mark of a run. a is its hold, or zero if that has ended.
func (e *effects) noteSuccess(run runRecord, token command.Token, a *acquireRecord) {
	s := e.m.state
	if !s.atLeast(versions.Failures) || a.marked {
		return
	}
	key := jobKeyOf(run.job)
	status, _ := s.jobStatusOf(key)
	success, laterFailures := s.runUntil(s.now, pastRun{RunSucceeded, run.tick, run.period}, a), 0
	if a.token == 0 {
		success.token, success.client, success.durationMs = token, "", 0
		counts := s.failsAnotherRun(run, token)
		laterFailures = max(
			e.amendHistory(run.job, &success, counts), status.withdrawFailure(&success, counts))
	}
	if token > status.success.token {
		status.noteRepetition(&success)
		status.success, status.failures = success, min(status.failures, int64(laterFailures))
	}
	s.putStatus(key, status)
}

// failureTest reports whether the failure of a run with the given token counts after a late mark.
type failureTest func(pastRun, command.Token) bool

// failsAnotherRun selects the failures after the late run, except further attempts at that run.
// These often fail only because its work is done, as on a unique key.
func (s *reader) failsAnotherRun(late runRecord, lateToken command.Token) failureTest {
	// Once a period's next run is due, it is unknown to which run a failure belongs.
	nextIsDue := late.tick == "" && 2*(beganOffset+int64(s.elapsed())-late.began) >= late.period
	return func(failed pastRun, token command.Token) bool {
		return token > lateToken && (failed.tick != late.tick || nextIsDue)
	}
}

// amendHistory turns the past hold of a run whose mark came late into a success, and takes the
// run's client and duration from it. It returns how many failures in the history still count.
func (e *effects) amendHistory(job string, late *endedRun, counts failureTest) (laterFailures int) {
	s := e.m.state
	name := keyOf(command.Name{Key: job})
	s.reader.history.eachRow(name, func(key historyKey, past pastRecord) bool {
		failed := past.run.outcome == RunFailed || past.run.outcome == RunLost
		switch {
		case failed && counts(past.run, past.token):
			laterFailures++
		case past.token == late.token:
			late.client, late.durationMs = cmp.Or(past.client, past.owner), int64(s.now-past.since)
			if failed {
				past.run.outcome = RunSucceeded
				s.history.rows.Put(key, past)
				e.m.tracer.lateMark(job, past.token)
			}
		}
		return past.token > late.token
	})
	return laterFailures
}

// withdrawFailure is amendHistory for the two failures that a status keeps. These outlast the
// history, which other locks can displace.
func (r *jobStatus) withdrawFailure(late *endedRun, counts failureTest) (laterFailures int) {
	var kept []endedRun
	for _, failure := range [...]endedRun{r.failure, r.earlierFailure} {
		if failure.token == late.token {
			late.client = failure.client
			late.durationMs = failure.durationMs + max(0, late.unixMs-failure.unixMs)
			continue
		}
		if kept = append(kept, failure); counts(failure.pastRun, failure.token) {
			laterFailures++
		}
	}
	kept = append(kept, endedRun{}, endedRun{})
	r.failure, r.earlierFailure = kept[0], kept[1]
	return laterFailures
}

// noteRepetition checks whether a run that has ended is another one than the job's last. A second
// attempt at one tick, or within half a period, is not.
func (r *jobStatus) noteRepetition(run *endedRun) {
	last := &r.success
	if r.failure.token > last.token {
		last = &r.failure
	}
	if last.outcome != noRun &&
		(last.tick != run.tick || run.tick == "" && 2*(run.unixMs-last.unixMs) >= run.period) {
		r.repeated = true
	}
}

// noteSkip records a call that did not run, given the code of its reply.
func (s *state) noteSkip(job string, code command.Code) {
	var reason skipReason
	switch code {
	case command.CodeDone:
		reason = skipDone
	case command.CodeHeld, command.CodeWaitTimeout:
		reason = skipRunning
	case command.CodeOutOfMemory:
		reason = skipNoRoom
	}
	if reason == noSkip || !s.atLeast(versions.Failures) {
		return
	}
	key, now := jobKeyOf(job), s.unixMilliseconds(s.now)
	if status, _ := s.jobStatusOf(key); status.skip != reason || status.skipUnixMs != now {
		status.skip, status.skipUnixMs = reason, now
		s.putStatus(key, status)
	}
}

// endWait removes the run of a wait that has ended without a grant.
func (s *state) endWait(id command.WaiterID, job, reason string) {
	s.removeRun(id)
	switch reason {
	case ReasonDone:
		s.noteSkip(job, command.CodeDone)
	case ReasonTimeout:
		s.noteSkip(job, command.CodeWaitTimeout)
	}
}
