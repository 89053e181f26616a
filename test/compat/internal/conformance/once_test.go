//go:build integration && linux

package conformance

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coordd/coordd/internal/testkit/respproxy"
)

func TestOnceMarksAreSharedBetweenInterfaces(t *testing.T) {
	eachAsFullUser(t, func(r *run) {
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
		info := r.info(mark(r.name, tick))
		left := time.Duration(number(info, "until_ms")-number(info, "now_ms")) * time.Millisecond
		if left > day || left < day-time.Hour {
			r.Errorf("the mark lasts for %v, want a day", left)
		}
	})
}

func TestOnceRepeatsTheWorkOfACrashedRunner(t *testing.T) {
	eachAsFullUser(t, func(r *run) {
		l, w := r.locker(), r.ownWorker()
		r.locker().once(r.name, "1", fields{"ttl_ms": shortTTL}).entered()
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

// The process stops while it reads the mark under the lock, and continues when a rival has that.
func TestOnceDoesNotStartAfterALoss(t *testing.T) {
	eachAsFullUser(t, func(r *run) {
		w := r.ownWorker()
		l, tap := r.tapped()
		stopped := make(chan error, 1)
		stop := sync.OnceFunc(func() { stopped <- w.Suspend() })
		tap.set(afterReply(func(*respproxy.Message) {
			if len(tap.seen(acquire)) > 0 {
				stop()
			}
		}, lockInfo))
		h := l.once(r.name, "1", fields{"ttl_ms": shortTTL})
		r.eventually("the mark is read under the lock", func() bool { return len(stopped) > 0 })
		r.must(<-stopped)
		r.rival().take(r.name)
		r.must(w.Resume())
		e, entered := h.awaitEither("entered", "left")
		if entered || e.Get("outcome") == ran || e.Get("outcome") == alreadyDone {
			r.Fatalf("once gave %v while the rival had the lock", e.Values)
		}
	})
}

// isMarking reports whether the call writes a mark.
func (c call) isMarking() bool {
	return c.command == acquire && strings.Contains(c.words[1], mark("", ""))
}

// refuseMarks answers the first calls that write a mark with an error of a quota.
func (t *tap) refuseMarks(count int64) {
	var seen atomic.Int64
	t.set(func(c call, request *respproxy.Message) func(*respproxy.Message) {
		if c.isMarking() && seen.Add(1) <= count {
			return refuse("QUOTA test")(c, request)
		}
		return nil
	})
}

func TestOnceMarksBeforeItReleases(t *testing.T) {
	eachAsFullUser(t, func(r *run) {
		l, tap := r.tapped()
		h := l.once(r.name, "1").entered()
		late := r.locker().once(r.name, "1", briefly)
		r.awaitQueued(r.name, 1)
		tap.refuseMarks(2)
		h.finish()
		late.skips(alreadyDone)
		r.awaitFree(r.name)
		tap.awaitClosed()
	})
}

// An error would make the caller repeat finished work.
func TestOnceReportsFinishedWorkWithoutItsMark(t *testing.T) {
	eachAsFullUser(t, func(r *run) {
		l, tap := r.tapped()
		h := l.once(r.name, "1", fields{"ttl_ms": shortTTL}).entered()
		tap.refuseMarks(1 << 30)
		h.finish()
		r.awaitFree(r.name)
		r.locker().once(r.name, "1").entered().finish()
	})
}

func TestOnceMarksAfterAClose(t *testing.T) {
	eachAsFullUser(t, func(r *run) {
		l, tap := r.tapped()
		h := l.once(r.name, "1").entered()
		l.close()
		tap.refuseMarks(1)
		h.finish()
		r.locker().once(r.name, "1").skips(alreadyDone)
		tap.awaitClosed()
	})
}

func TestOnceMarksAfterItsCallerIsCancelled(t *testing.T) {
	allInterfacesAtOnce(t, func(r *run) {
		const cancelAfter = 3 * time.Second
		r.user = fullUser
		r.ownWorker()
		l, tap := r.tapped()
		l.hasNoHolder(r.name)
		start := time.Now()
		h := l.once(r.name, "1", fields{"cancel_after_us": cancelAfter.Microseconds()}).entered()
		resume := tap.silence(open)
		h.send("leave")
		r.eventually("the package asks for the mark's session", func() bool {
			return len(tap.seen(open)) > 1
		})
		time.Sleep(time.Until(start.Add(cancelAfter + 500*time.Millisecond)))
		resume()
		h.await("left")
		r.eventually("the tick is marked", func() bool {
			return text(r.info(mark(r.name, "1")), "state") != "free"
		})
	})
}

func TestOnceOfAFinishedTickWritesNothing(t *testing.T) {
	eachAsFullUser(t, func(r *run) {
		r.locker().once(r.name, "1").entered().finish()
		l, tap := r.tapped()
		l.once(r.name, "1").skips(alreadyDone)
		l.hasNoHolder(r.numbered(1))
		if calls := tap.seen(open, acquire); len(calls) > 0 {
			r.Errorf("the package sent %s", calls[0].command)
		}
	})
}
