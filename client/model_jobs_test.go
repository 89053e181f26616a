package client_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/coordd/coordd/client"
)

// jobKind says how a job of TestSessionModel gets its lock.
type jobKind string

const (
	lockerJob   jobKind = "locker"
	sessionJob  jobKind = "session"
	electionJob jobKind = "election"
	adoptedJob  jobKind = "adopted"
)

// never is the time of an event that has not happened.
const never = time.Duration(math.MaxInt64)

// jobPlan has the random choices of a job.
type jobPlan struct {
	kind      jobKind
	name      string
	delayed   bool // the lock has a LockDelay
	reentrant bool // the job takes a second handle, and releases that first
	later     bool // the job uses ReleaseLater instead of Held.Do

	maxHold time.Duration
	timeout time.Duration // of the acquire
	idle    time.Duration // from the grant to the start of the work
	overrun time.Duration // from the cancellation of the work to its end
}

// modelJob records one grant, with times since the start of the run.
type modelJob struct {
	jobPlan
	held   *client.Held
	finish context.CancelFunc

	promised     time.Duration // the latest deadline that Held.Remaining has given
	cancelled    time.Duration // when the work was told to stop
	stopped      time.Duration
	rivalGranted time.Duration
	forced       bool
	sessionLost  bool // when the work stopped
}

func (m *model) startJob() {
	plan := jobPlan{
		kind:    []jobKind{lockerJob, lockerJob, sessionJob, electionJob}[m.random.IntN(4)],
		name:    fmt.Sprintf("job:%d", len(m.names)),
		delayed: m.random.IntN(5) == 0, reentrant: m.random.IntN(4) == 0, later: m.random.IntN(4) == 0,
		timeout: m.drawDuration(2 * modelTTL), idle: m.drawDuration(modelTTL / 2),
		overrun: m.drawDuration(2 * modelTTL),
	}
	var options []client.LockOption
	if m.random.IntN(5) == 0 {
		plan.maxHold = time.Second + m.drawDuration(2*modelTTL)
		options = append(options, client.MaxHold(plan.maxHold))
	}
	if plan.delayed {
		options = append(options, client.LockDelay(modelDelay))
	}
	m.names = append(m.names, plan.name)
	m.logf("start %+v", plan)
	if m.random.IntN(4) == 0 { // the job must wait, and may time out
		first, length := result(m.rival.Lock(m.t.Context(), plan.name)), m.drawDuration(modelTTL)
		m.running.Go(func() { time.Sleep(length); first.ReleaseLater() })
	}
	if plan.kind == electionJob {
		m.startElection(plan, options)
		return
	}
	if plan.reentrant {
		options = append(options, client.Reentrant())
	}
	mutex := m.locker.Mutex(plan.name, options...)
	if plan.kind == sessionJob {
		if m.explicit == nil || m.explicit.Remaining() == 0 {
			m.explicit, _ = m.direct.Client().OpenSession(timeout(m.t, time.Second),
				client.SessionOptions{TTL: modelTTL})
		}
		if m.explicit == nil { // the link is down
			return
		}
		mutex = m.explicit.Mutex(plan.name, options...)
	}
	m.running.Go(func() { m.lockAndWork(plan, mutex) })
}

func (m *model) lockAndWork(plan jobPlan, mutex *client.Mutex) {
	waiting, cancel := context.WithTimeout(m.working, plan.timeout)
	defer cancel()
	held, err := mutex.Lock(waiting)
	if err != nil {
		m.logf("%s is not granted: %v", plan.name, err)
		return
	}
	if plan.reentrant {
		m.running.Go(func() {
			if second, err := mutex.TryLock(m.working); err == nil {
				time.Sleep(plan.idle / 2)
				second.ReleaseLater()
			}
		})
	}
	m.useLock(m.working, plan, held)
}

func (m *model) startElection(plan jobPlan, options []client.LockOption) {
	ctx, election := m.elections, m.locker.Client().Election(plan.name)
	lead := func(ctx context.Context, leadership *client.Leadership) error {
		job, finished := m.addJob(plan, leadership.Held)
		m.work(ctx, finished, job)
		return nil
	}
	m.running.Go(func() {
		err := election.Run(ctx, client.SessionOptions{TTL: modelTTL}, "", lead, options...)
		m.logf("Run of %s returned %v", plan.name, err)
	})
}

// useLock works under a lock, releases it, and then retries the work without the lock.
func (m *model) useLock(ctx context.Context, plan jobPlan, held *client.Held) {
	job, finished := m.addJob(plan, held)
	time.Sleep(plan.idle)
	ran, ended := false, held.Remaining() == 0
	if ended {
		m.recordStop(job)
		m.record(func() { job.cancelled = 0 }) // no work may start
	}
	if plan.later && !ended {
		m.work(held.Context(), finished, job)
		held.ReleaseLater()
	}
	for range 2 {
		err := held.Do(ctx, func(ctx context.Context, _ uint64) error {
			if ran || ended || plan.later {
				m.t.Errorf("%s: Do ran its function without the lock", plan.name)
			}
			ran = true
			m.work(ctx, finished, job)
			return nil
		})
		if err == nil && (!ran || job.sessionLost) {
			m.t.Errorf("%s: Do returned nil although the lock had ended", plan.name)
		}
	}
	m.recordStop(job)
}

// addJob records a grant, and makes the rival wait for the lock.
func (m *model) addJob(plan jobPlan, held *client.Held) (_ *modelJob, finished <-chan struct{}) {
	ctx, finish := context.WithCancel(m.working)
	job := &modelJob{
		jobPlan: plan, held: held, finish: finish, cancelled: never, stopped: never, rivalGranted: never,
	}
	m.logf("%s is granted to session %s", plan.name, held.Session().ID())
	m.record(func() { m.jobs = append(m.jobs, job) })
	m.recordPromise(job)
	m.running.Go(func() {
		waiting, cancel := context.WithTimeout(m.t.Context(), 5*time.Minute)
		defer cancel()
		for waiting.Err() == nil {
			if next, err := m.rival.Lock(waiting, plan.name); err == nil {
				m.record(func() { job.rivalGranted = m.now() })
				m.logf("%s is granted to the rival", plan.name)
				next.ReleaseLater()
				return
			}
			time.Sleep(100 * time.Millisecond) // the node is down
		}
	})
	return job, ctx.Done()
}

// work runs until it is finished, or for the job's overrun after ctx has ended.
func (m *model) work(ctx context.Context, finished <-chan struct{}, job *modelJob) {
	defer m.recordStop(job)
	for {
		m.recordPromise(job)
		select {
		case <-time.After(modelTTL / 8):
		case <-finished:
			return
		case <-ctx.Done():
			m.record(func() { job.cancelled = m.now() })
			m.logf("%s is cancelled: %v", job.name, context.Cause(ctx))
			time.Sleep(job.overrun)
			return
		}
	}
}

func (m *model) recordPromise(job *modelJob) {
	if left := job.held.Remaining(); left > 0 {
		m.record(func() { job.promised = max(job.promised, m.now()+left) })
	}
}

// recordStop must be called by the job's goroutine. Only the first call counts.
func (m *model) recordStop(job *modelJob) {
	if job.stopped != never {
		return
	}
	lost := job.held.Session().State() == client.StateLost
	m.record(func() { job.stopped, job.sessionLost = m.now(), lost })
	m.logf("%s has stopped", job.name)
}

// checkJob checks the time of the rival's grant.
func (m *model) checkJob(job *modelJob) {
	granted := job.rivalGranted
	fail := func(format string, limit time.Duration) {
		m.t.Errorf("the rival got %s at %v, "+format, job.name, granted, limit)
	}
	keepsDelay := job.delayed && job.sessionLost && !job.forced
	switch {
	case granted == never:
		m.t.Errorf("the rival never got %s", job.name)
	case m.adopted[job.held.Session()]: // the promises hold for the adopting process instead
	case granted < min(job.cancelled, job.stopped):
		fail("but its work was not cancelled until %v", min(job.cancelled, job.stopped))
	case granted < min(job.promised, job.stopped):
		fail("under running work whose lock could not expire until %v", job.promised)
	case keepsDelay && job.promised != 0 && granted < job.promised+modelDelay:
		fail("but its LockDelay lasts at least until %v", job.promised+modelDelay)
	case granted > m.handOverDeadline(job):
		fail("but it should have been handed over by %v", m.handOverDeadline(job))
	}
}

// handOverDeadline returns when the lock must be free, or never if it may be left to expire.
func (m *model) handOverDeadline(job *modelJob) time.Duration {
	session, stopped := job.held.Session(), job.stopped
	endedWithoutRelease := job.sessionLost || job.forced || job.maxHold != 0
	if job.kind == adoptedJob || (job.delayed && endedWithoutRelease) {
		return never
	}
	if errors.Is(context.Cause(session.Context()), client.ErrLost) {
		if job.kind == sessionJob || job.forced { // a lost session cannot acknowledge a loss
			return never
		}
		for _, other := range m.jobs { // a lost session is closed when all its work has stopped
			if other.held.Session() == session {
				stopped = max(stopped, other.stopped)
			}
		}
	}
	deadline := stopped + 1500*time.Millisecond // the Locker's back-off lasts up to a second
	if slices.ContainsFunc(m.faults, func(fault modelFault) bool {
		return fault.from <= deadline && fault.until >= job.stopped
	}) {
		return never
	}
	return deadline
}

// checkAllFree also covers the acquires that failed, for which no rival has waited.
func (m *model) checkAllFree() {
	deadline := m.now() + 5*modelTTL
	for _, name := range m.names {
		for result(m.operator.Info(m.t.Context(), name)).State != "free" {
			if m.now() > deadline {
				m.t.Errorf("%s is never freed", name)
				break
			}
			time.Sleep(modelTTL / 8)
		}
	}
}
