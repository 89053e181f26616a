//go:build integration && linux

package conformance

import (
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/internal/testkit"
)

// health returns what the worker knows about the calls of the run's check.
func (m member) health(l locker) event {
	m.r.Helper()
	return l.call("pool_health", fields{"run": m.id}).await("health")
}

// awaitChecks waits until further calls of the check have begun.
func (m member) awaitChecks(l locker, count int64) {
	m.r.Helper()
	want := m.health(l).number("calls") + count
	m.r.eventually("the check is called", func() bool { return m.health(l).number("calls") >= want })
}

func (m member) setHealth(l locker, is string) time.Time {
	m.r.Helper()
	at := time.Now()
	l.call("pool_health", fields{"run": m.id, "is": is}).await("health")
	return at
}

func TestUnhealthyWorkerHandsOver(t *testing.T) {
	eachAsPoolUser(t, func(r *run) {
		p, tap := r.tappedPool(3)
		defer p.call("close")
		// Enough healthy workers must remain.
		a, b := r.rivalWorker("a", rivalAddress), r.rivalWorker("b", rivalAddress)
		r.eventually("the rivals share the pool", func() bool {
			return a.handOver()*b.handOver() == 2
		})
		m := p.run(fields{"health": "fail"})
		tap.awaitReport(time.Time{}, "UNHEALTHY", true)
		time.Sleep(time.Second)
		for _, c := range tap.seen(poolSync) {
			if slices.Contains(c.words, "STARTED") {
				r.Fatal("the worker reported its start before its first successful check")
			}
		}
		m.setHealth(p.locker, "ok")
		r.eventually("the worker gets a partition", func() bool {
			a.handOver()
			b.handOver()
			return m.has("started")
		})
		started := m.started()
		m.setHealth(p.locker, "fail")
		m.stops(started, false)
		m.undisturbed()
	})
}

func TestHangingHealthCheckIsUnhealthy(t *testing.T) {
	eachAsPoolUser(t, func(r *run) {
		p, tap := r.tappedPool(1)
		defer p.call("close")
		m := p.run(fields{"health": "ok"})
		m.started()
		tap.awaitReport(time.Time{}, "STARTED", true)
		since := m.setHealth(p.locker, "hang")
		if d := tap.awaitReport(since, "UNHEALTHY", true).at.Sub(since); d < 4*time.Second {
			r.Errorf("the worker was unhealthy after %v", d)
		}
		// The cluster does not drain its only worker, and the package decides nothing.
		p.serve(0).entered().leave(ok)
		m.undisturbed()
		tap.awaitReport(m.setHealth(p.locker, "ok"), "UNHEALTHY", false)
	})
}

func TestHungHealthCheckIsCalledAgain(t *testing.T) {
	eachAsPoolUser(t, func(r *run) {
		p, tap := r.tappedPool(1)
		defer p.call("close")
		m := p.run(fields{"health": "ok"})
		m.started()
		unhealthy := tap.awaitReport(m.setHealth(p.locker, "hang-once"), "UNHEALTHY", true)
		tap.awaitReport(unhealthy.at, "UNHEALTHY", false)
		m.undisturbed()
	})
}

func TestAbandonedHealthChecksAreLimited(t *testing.T) {
	eachAsPoolUser(t, func(r *run) {
		const limit = 3
		p, tap := r.tappedPool(1)
		defer p.call("close")
		m := p.run(fields{"health": "hang"})
		hung := func() int64 { return m.health(p.locker).number("hung") }
		awaitHung := func(count int64) {
			testkit.Eventually(r, timeout, "the check is called again", func() bool {
				time.Sleep(200 * time.Millisecond)
				return hung() >= count
			})
		}
		awaitHung(limit)
		if r.program.cancelsChecks {
			awaitHung(limit + 1)
		} else if time.Sleep(9 * time.Second); hung() > limit { // a timeout and a pause take 7 s
			r.Errorf("%d calls of the check hang, want %d", hung(), limit)
		}
		p.expectNotStarted("without a successful check")
		tap.awaitReport(m.setHealth(p.locker, "ok"), "STARTED", true)
	})
}

func TestChangedHealthReasonIsReported(t *testing.T) {
	eachAsPoolUser(t, func(r *run) {
		p, tap := r.tappedPool(1)
		defer p.call("close")
		m := p.run(fields{"health": "ok"})
		m.started()
		awaitReason := func(reason string) {
			testkit.Eventually(r, timeout, "the worker reports "+reason, func() bool {
				return slices.ContainsFunc(tap.seen(poolSync), func(c call) bool {
					return strings.Contains(c.option("UNHEALTHY"), reason)
				})
			})
			r.eventually("the worker logs "+reason, func() bool {
				return strings.Contains(r.worker.LogTail(5000), reason)
			})
		}
		first, second := r.name+"-refused", r.name+"-full"
		start := m.setHealth(p.locker, first)
		awaitReason(first)
		m.setHealth(p.locker, second)
		awaitReason(second)
		if d := time.Since(start); d < 9900*time.Millisecond {
			r.Errorf("two reasons were reported within %v", d)
		}
	})
}

// The functions use up the processors, so no other case runs meanwhile.
func TestBusyFunctionsTakeTurns(t *testing.T) {
	takeTurns := func(r *run, partitions int) {
		r.user = poolUser
		r.ownWorker()
		r.createPool(partitions)
		p := pool{r.locker(), partitions}
		m := p.run(fields{"busy": 1, "health": "ok"})
		for range partitions {
			m.started()
		}
		m.awaitChecks(p.locker, 1)
		leave := p.leave()
		for range partitions {
			m.await("stopped")
		}
		leave.gives(true)
		m.ends(ok)
	}
	t.Run("small", func(t *testing.T) {
		alone(t, func(r *run) { takeTurns(r, min(runtime.NumCPU()+4, 32)) })
	})
	t.Run("virtual-threads", func(t *testing.T) {
		alone(t, func(r *run) { takeTurns(r, 257) }, "java")
	})
}
