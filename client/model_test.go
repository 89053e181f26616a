package client_test

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/internal/testkit/testsize"
	"github.com/coordd/coordd/raftnode/clustertest"
)

var (
	modelFirst = flag.Int("model.first", 0, "the first seed of TestSessionModel")
	modelSeeds = flag.Int("model.seeds", 60, "the number of its seeds")
)

const (
	modelTTL   = 4 * time.Second
	modelDelay = 2 * time.Second // of the locks that have a LockDelay
	modelSteps = 24
)

// TestSessionModel runs random sequences of calls and faults through the public API, against a real
// node in virtual time. A rival waits for each lock, and checkJob compares the time of its grant
// with what the manual promises. A seed fixes the steps, but not the order of goroutines.
func TestSessionModel(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for seed := *modelFirst; seed < *modelFirst+*modelSeeds; seed++ {
		testsize.Sample(t, strconv.Itoa(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { newModel(t, seed).run() })
		})
	}
}

// model is one run. The subject is the process under test, and only it suffers the faults.
type model struct {
	*served
	random  *rand.Rand // used only by the test's goroutine
	started time.Time
	running sync.WaitGroup
	names   []string

	operator *client.Client // also the client of the rival and of adopting processes
	rival    *client.Session

	link          modelLink
	paused        atomic.Int64 // nanoseconds that are added to the subject's clock
	locker        *client.Locker
	elections     context.Context // of the calls of Election.Run on the locker's client
	stopElections context.CancelFunc
	direct        *client.Locker // provides the client of the explicit sessions
	explicit      *client.Session
	working       context.Context // ends when the steps are over
	stopWorking   context.CancelFunc

	mu      sync.Mutex // guards the fields below, and the records of the jobs
	jobs    []*modelJob
	faults  []modelFault
	adopted map[*client.Session]bool
	history []string
}

// modelFault is a period in which a release may be delayed.
type modelFault struct{ from, until time.Duration }

func newModel(t *testing.T, seed int) *model {
	cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
	m := &model{
		served: &served{t: t, cluster: cluster, doors: map[string]*door{}, user: operator},
		random: rand.New(rand.NewPCG(uint64(seed), 0)), started: time.Now(),
		adopted: map[*client.Session]bool{},
	}
	m.openDoor(0)
	m.link.dial = m.dial
	m.operator = m.clientWith(func(o *client.Options) { o.Endpoints = []string{"0"} })
	m.rival = m.session(m.operator, 5*time.Minute)
	m.working, m.stopWorking = context.WithCancel(t.Context())
	m.elections, m.stopElections = context.WithCancel(m.working)
	m.locker, m.direct = m.newLocker(), m.newLocker()
	return m
}

func (m *model) newLocker() *client.Locker {
	options := client.Options{
		Endpoints: []string{"0"}, Dialer: m.link.Dial, AttemptTimeout: modelTTL / 2,
		Clock: func() time.Duration { return m.now() + time.Duration(m.paused.Load()) },
	}
	as(electionUser)(&options)
	return result(client.NewLocker(options, client.SessionOptions{TTL: modelTTL}))
}

func (m *model) run() {
	defer m.stop()
	defer closeClient(m.t, m.operator)
	steps := []func(){m.startJob, m.startJob, m.startJob, m.finishJob}
	// Each seed omits some faults, because the severe ones hide the effects of the others.
	for _, step := range []func(){
		m.delayReplies, m.loseReply, m.cutLink, m.restartNode,
		m.pauseProcess, m.killSession, m.forceUnlock, m.adoptSession, m.closeLocker,
	} {
		if m.random.IntN(3) == 0 {
			steps = append(steps, step)
		}
	}
	for range modelSteps {
		time.Sleep(time.Millisecond + m.drawDuration(modelTTL/2))
		steps[m.random.IntN(len(steps))]()
	}
	m.stopWorking()
	m.running.Wait()
	m.checkAllFree() // before the close, which would free a lock that the client has forgotten
	for _, job := range m.jobs {
		m.checkJob(job)
	}
	_ = m.locker.Close(m.t.Context()) // a fault of the link may still be active
	_ = m.direct.Close(m.t.Context())
	if m.t.Failed() {
		m.t.Log("\n" + strings.Join(m.history, "\n"))
	}
}

func (m *model) now() time.Duration { return time.Since(m.started) }

// drawDuration returns a duration below limit, and prefers short ones.
func (m *model) drawDuration(limit time.Duration) time.Duration {
	return time.Duration(m.random.Int64N(int64(limit) >> m.random.IntN(5))).Round(time.Millisecond)
}

func (m *model) record(change func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	change()
}

func (m *model) logf(format string, arguments ...any) {
	line := fmt.Sprintf("%12v  %s", m.now(), fmt.Sprintf(format, arguments...))
	m.record(func() { m.history = append(m.history, line) })
}

// beginFault records a fault. The client has a TTL to recover from it.
func (m *model) beginFault(what string, length time.Duration) {
	m.logf("%s for %v", what, length)
	m.record(func() {
		m.faults = append(m.faults, modelFault{m.now(), m.now() + length + modelTTL})
	})
}

// drawJob returns a job of the subject that has its lock and has not stopped, or nil.
func (m *model) drawJob() *modelJob {
	choice := m.random.Int()
	m.mu.Lock()
	defer m.mu.Unlock()
	active := slices.DeleteFunc(slices.Clone(m.jobs), func(job *modelJob) bool {
		return job.stopped != never || job.kind == adoptedJob
	})
	if len(active) == 0 {
		return nil
	}
	return active[choice%len(active)]
}

func (m *model) finishJob() {
	if job := m.drawJob(); job != nil {
		job.finish()
	}
}

func (m *model) delayReplies() {
	length := m.drawDuration(2 * modelTTL)
	m.beginFault("replies are late", length)
	m.link.late.extend(length)
}

func (m *model) loseReply() {
	length := m.drawDuration(modelTTL)
	m.beginFault("replies are lost", length)
	m.link.lossy.extend(length)
}

func (m *model) cutLink() {
	length := m.drawDuration(2 * modelTTL)
	m.beginFault("the link is cut", length)
	m.link.cut.extend(length)
}

func (m *model) restartNode() {
	length := m.drawDuration(2 * modelTTL)
	m.beginFault("the node is down", length)
	m.killAndRestart(0, length)
	m.beginFault("the node has been ready", 0)
}

// pauseProcess advances the subject's clock but not its timers, as a suspend does. The cluster
// keeps the sessions that the subject loses, so a premature close has a visible effect.
func (m *model) pauseProcess() {
	length := m.drawDuration(4 * modelTTL)
	m.logf("the process pauses for %v", length)
	m.paused.Add(int64(length))
}

func (m *model) killSession() {
	if job := m.drawJob(); job != nil {
		id := job.held.Session().ID()
		m.beginFault("session "+id+" is killed", 0)
		_, _ = m.operator.KillSession(m.t.Context(), id, "test", false) // it may have expired
	}
}

func (m *model) forceUnlock() {
	job := m.drawJob()
	if job == nil {
		return
	}
	m.logf("%s is unlocked by force", job.name)
	m.record(func() { job.forced = true })
	force := client.Force{Reason: "test", ID: job.held.ID()}
	_, _ = m.operator.ForceUnlock(m.t.Context(), job.name, force) // it may have expired
}

// adoptSession gives a session to another process while the subject is paused.
func (m *model) adoptSession() {
	job, length := m.drawJob(), m.drawDuration(4*modelTTL)
	if job == nil || job.held.Remaining() == 0 {
		return
	}
	previous := job.held.Session()
	credentials := previous.Credentials()
	m.record(func() { m.adopted[previous] = true })
	m.beginFault("the process pauses for the adoption of "+previous.ID(), 100*time.Millisecond)
	m.link.cut.extend(100 * time.Millisecond)
	m.paused.Add(int64(2 * modelTTL))
	session, locks, err := m.operator.AdoptSession(m.t.Context(), credentials)
	if err != nil {
		m.logf("the adoption failed: %v", err)
		return
	}
	m.running.Go(func() {
		ctx, cancel := context.WithTimeout(m.working, length)
		defer cancel()
		var jobs sync.WaitGroup
		for _, held := range locks {
			jobs.Go(func() { m.useLock(ctx, jobPlan{kind: adoptedJob, name: held.Name()}, held) })
		}
		jobs.Wait()
		_ = session.Close(m.t.Context()) // or it expires
	})
}

// closeLocker shuts the subject's Locker down as the manual advises, and starts another.
func (m *model) closeLocker() {
	m.logf("the locker is closed")
	m.stopElections()
	previous := m.locker
	m.running.Go(func() { m.logf("Close returned %v", previous.Close(m.t.Context())) })
	m.locker = m.newLocker()
	m.elections, m.stopElections = context.WithCancel(m.working)
}
