//go:build integration && linux

package conformance

import (
	"testing"
	"time"
)

func TestOnceMarksAreSharedBetweenInterfaces(t *testing.T) {
	each(t, func(r *run) {
		const tick = "2027-01-05T02:00 ü€😀"
		var others []locker
		for _, p := range suite.programs {
			other := *r
			other.program, other.worker = p, p.shared
			others = append(others, other.locker())
		}
		h := r.locker().once(r.name, tick).entered()
		for _, l := range others {
			l.once(r.name, tick).skips(runningElsewhere)
		}
		h.finish()
		for _, l := range others {
			l.once(r.name, tick).skips(alreadyDone)
		}
	})
}

func TestOnceRepeatsTheWorkOfACrashedRunner(t *testing.T) {
	each(t, func(r *run) {
		l, w := r.locker(), r.ownWorker()
		// A call without a wait leaves a new process little time to connect.
		r.locker().once(r.name, "1", briefly, fields{"ttl_ms": shortTTL}).entered()
		w.Kill()
		r.eventually("another instance runs the tick", func() bool {
			e := l.expect("once", l.once(r.name, "1", fields{"work_ms": 0}).await("left"), ok)
			if e.Get("outcome") == alreadyDone {
				r.Fatal("the tick of a crashed runner counts as done")
			}
			time.Sleep(250 * time.Millisecond)
			return e.Get("outcome") == ran
		})
		l.once(r.name, "1").skips(alreadyDone)
	})
}

func TestOnceDoesNotRepeatARunnerThatCrashesAfterDone(t *testing.T) {
	onlyOnNewNodes(t)
	each(t, func(r *run) {
		l, w := r.locker(), r.ownWorker()
		runner := r.locker()
		runner.cycle(r.name) // a call without a wait leaves a new process little time to connect
		for i, schedule := range schedules {
			runner.start(r.numbered(i), schedule, fields{"ttl_ms": safeTTL}).entered().done()
			l.awaitMark(r.numbered(i), schedule)
		}
		w.Kill()
		for i, schedule := range schedules {
			r.awaitFree(r.numbered(i))
			l.start(r.numbered(i), schedule).skips(alreadyDone)
		}
	})
}
