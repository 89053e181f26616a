//go:build integration && linux

package conformance

import (
	"os"
	"sync"
	"testing"
	"time"

	"github.com/coordd/coordd/internal/testkit/respproxy"
)

// safeFor is the formula of docs/guarantees.md for the reply to an open or a renewal.
func safeFor(ttl time.Duration) time.Duration { return ttl*9/11 - 20*time.Millisecond }

// checkDeadline compares the deadline with the last open or renewal. The package has sent that
// before the tap saw it, and checks later than the suite, so no slack is needed above.
func (h *hold) checkDeadline(tap *tap, ttl time.Duration) {
	h.r.Helper()
	for {
		calls := tap.seen(open, renew)
		deadline := calls[len(calls)-1].at.Add(safeFor(ttl))
		beyond := h.check(time.Until(deadline) + 5*time.Millisecond)
		within := h.check(time.Until(deadline) - 2*slack)
		if len(tap.seen(open, renew)) == len(calls) {
			h.expect("a check beyond the deadline", beyond, lost)
			h.expect("a check before the deadline", within, ok)
			return
		}
	}
}

func TestDeadlineCountsFromTheRequest(t *testing.T) {
	each(t, func(r *run) {
		l, tap := r.tapped()
		tap.set(afterReply(func(*respproxy.Message) { time.Sleep(600 * time.Millisecond) }, open))
		h := l.lock(r.name, fields{"ttl_ms": time.Minute})
		h.checkDeadline(tap, time.Minute)
		h.leave(ok) // a failed margin does not end the hold
	})
}

func TestDeadlineFollowsRenewals(t *testing.T) {
	each(t, func(r *run) {
		const ttl = 12 * time.Second
		l, tap := r.tapped()
		tap.set(afterReply(func(*respproxy.Message) { time.Sleep(600 * time.Millisecond) }, renew))
		h := l.lock(r.name, fields{"ttl_ms": ttl})
		tap.awaitMore(renew, 1)
		renewed := tap.seen(renew)[0].at
		r.eventually("the renewal extends the deadline", func() bool {
			return h.check(time.Until(renewed.Add(safeFor(ttl)-slack))).kind() == ok
		})
		h.checkDeadline(tap, ttl)
		h.leave(ok)
	})
}

func TestDeadlineIgnoresTheGrant(t *testing.T) {
	each(t, func(r *run) {
		l, tap := r.tapped()
		v := r.rival().take(r.name)
		h := l.start(r.name, fields{"ttl_ms": time.Minute, "wait_ms": time.Hour})
		r.awaitQueued(r.name, 1)
		time.Sleep(time.Second)
		v.release()
		h.entered().checkDeadline(tap, time.Minute)
		h.leave(ok)
	})
}

func TestCutOffHolderLearnsBeforeTheRival(t *testing.T) {
	each(t, func(r *run) {
		l, tap := r.tapped()
		h := l.lock(r.name, fields{"ttl_ms": safeTTL})
		resume := tap.silence()
		v := r.rival().take(r.name)
		taken := time.Now()
		if r.program.signals {
			if at := h.await("signalled").at(); at.After(taken) {
				r.Errorf("the holder was told %v after the rival got the lock", at.Sub(taken))
			}
		}
		h.is(lost)
		resume()
		h.leave(lost)
		if text(r.holder(r.name), "session") != v.id {
			r.Error("the rival has lost the lock")
		}
	})
}

// The node keeps renewing the session, but its replies arrive after the deadline.
func TestLossIsFinal(t *testing.T) {
	each(t, func(r *run) {
		l, tap := r.tapped()
		h := l.lock(r.name, fields{"ttl_ms": shortTTL})
		wait, resume := r.gate()
		tap.set(afterReply(func(*respproxy.Message) { wait() }, renew))
		h.awaitLoss()
		resume()
		tap.expectQuiet(time.Second, closing)
		h.is(lost)
		h.leave(lost)
	})
}

func TestForcedUnlock(t *testing.T) {
	each(t, func(r *run) {
		const ttl = 9 * time.Second
		l, tap := r.tapped()
		h := l.lock(r.name, fields{"ttl_ms": ttl})
		r.force(r.name)
		h.awaitLoss()
		time.Sleep(time.Second)
		if len(tap.seen(closing)) > 0 {
			r.Fatal("the session was closed during the block")
		}
		for _, c := range tap.seen(renew) {
			if c.option("ACK") != "" {
				r.Fatal("the loss was acknowledged during the block")
			}
		}
		h.leave(lost)
		if len(tap.seen(closing)) == 0 {
			tap.awaitMore(closing, 1)
		}
		r.awaitFree(r.name)
	})
}

func TestKilledSession(t *testing.T) {
	each(t, func(r *run) {
		const ttl = 12 * time.Second
		l, tap := r.tapped()
		h := l.lock(r.name, fields{"ttl_ms": ttl})
		r.must(r.do("SESSION.KILL", text(r.holder(r.name), "session"), "REASON", "test").Err())
		r.eventually("a renewal is refused", func() bool {
			renewals := tap.seen(renew)
			return len(renewals) > 0 && isError(renewals[len(renewals)-1].reply, "NOSESSION")
		})
		refused := time.Now()
		h.awaitLoss()
		r.took("the loss after NOSESSION", refused, 0, 0)
		time.Sleep(500 * time.Millisecond)
		if len(tap.seen(closing)) > 0 {
			r.Fatal("the session was closed during the block")
		}
		if e := h.leave(workFailed, fields{"fail": 1}); e.number("carries_loss") == 0 {
			r.Error("the work's error does not carry the loss")
		}
	})
}

func TestWaiterWhoseSessionEndsQueuesAgain(t *testing.T) {
	each(t, func(r *run) {
		l, tap := r.tapped()
		v := r.rival().take(r.name)
		h := l.start(r.name)
		r.awaitQueued(r.name, 1)
		for _, id := range tap.sessions() {
			r.must(r.do("SESSION.KILL", id, "REASON", "test", "NOW").Err())
		}
		r.awaitQueued(r.name, 1)
		v.release()
		h.entered().leave(ok)
	})
}

// After the pause, the checks of the work run before any timer.
func TestPausedHolder(t *testing.T) {
	each(t, func(r *run) {
		w := r.ownWorker()
		h := r.locker().lock(r.name, fields{"ttl_ms": shortTTL})
		h.send("watch")
		h.await("watching")
		r.must(w.Suspend())
		r.rival().take(r.name)
		taken := time.Now()
		r.must(w.Resume())
		if safe := time.UnixMicro(h.await("watched").number("safe_us")); safe.After(taken) {
			r.Errorf("a check passed %v after the rival got the lock", safe.Sub(taken))
		}
		h.leave(lost)
	})
}

// A test cannot suspend its machine, so a library moves the clocks as a suspension does.
func TestSuspendedMachine(t *testing.T) {
	onlyInFull(t)
	each(t, func(r *run) {
		dir, b := r.TempDir(), builder{ctx: r.Context()}
		b.run("", "gcc", "-Wall", "-Werror", "-shared", "-fPIC", "-o", dir+"/suspend.so",
			workers("../testdata/suspend.c"))
		r.must(b.err)
		r.ownWorker("LD_PRELOAD="+dir+"/suspend.so", "SUSPENDED="+dir+"/suspended")
		l, ttl := r.locker(), fields{"ttl_ms": 10 * time.Minute}
		asking, told := l.lock(r.name, ttl), l.lock(r.numbered(1), ttl)
		asking.is(ok)
		r.must(os.WriteFile(dir+"/suspended", nil, 0o600))
		resumed := time.Now()
		asking.is(lost)
		told.awaitLoss()
		r.took("the report of the loss", resumed, 0, time.Second)
		asking.leave(lost)
		l.cycle(r.name)
	})
}

func TestLossDuringBlockingWorkIsReported(t *testing.T) {
	each(t, func(r *run) {
		r.ownWorker()
		l, tap := r.tapped()
		h := l.lock(r.name, fields{"ttl_ms": shortTTL})
		tap.set(refuse("LOADING test", renew))
		h.leave(lost, fields{"block_ms": shortTTL})
	})
}

// The process stops just before its grant arrives, and continues when a rival has the lock.
func TestExpiredGrantIsNotEntered(t *testing.T) {
	each(t, func(r *run) {
		w := r.ownWorker()
		l, tap := r.tapped()
		stopped := make(chan error, 1)
		stop := sync.OnceFunc(func() { stopped <- w.Suspend() })
		tap.set(afterReply(func(*respproxy.Message) { stop() }, acquire))
		h := l.start(r.name, fields{"ttl_ms": shortTTL})
		r.eventually("the lock is granted", func() bool { return len(stopped) > 0 })
		r.must(<-stopped)
		v := r.rival().take(r.name)
		r.must(w.Resume())
		r.eventually("the acquire fails or queues again", func() bool {
			if h.has("entered") {
				r.Fatal("the block was entered while the rival had the lock")
			}
			return h.has("left") || number(r.info(r.name), "queued") == 1
		})
		if h.has("left") {
			h.fails(lost)
			return
		}
		v.release()
		h.entered().leave(ok)
	})
}

// The reply to a renewal arrives while the event loop is blocked for longer than the timeout.
func TestBlockedEventLoopKeepsItsConnection(t *testing.T) {
	each(t, func(r *run) {
		r.ownWorker()
		l, tap := r.tapped()
		h := l.lock(r.name, fields{"ttl_ms": 12 * time.Second})
		wait, pass := r.gate()
		tap.set(afterReply(func(*respproxy.Message) { wait() }, renew))
		tap.awaitMore(renew, 1)
		h.send("block", fields{"block_ms": 2 * time.Second})
		time.Sleep(50 * time.Millisecond)
		pass()
		h.await("blocked")
		h.leave(ok)
		if renewals := tap.seen(renew); len(renewals) > 1 &&
			renewals[1].connection != renewals[0].connection {
			r.Error("the renewal was repeated on another connection")
		}
	}, "asyncio", "node")
}

func TestRenewalKeepsTrying(t *testing.T) {
	each(t, func(r *run) {
		const ttl = 18 * time.Second
		l, tap := r.tapped()
		h := l.lock(r.name, fields{"ttl_ms": ttl})
		first := tap.seen(open)[0].at
		tap.set(refuse("WRONGPASS invalid username-password pair", "AUTH", "HELLO"))
		tap.Disconnect()
		time.Sleep(time.Until(first.Add(ttl/3 + 2*time.Second))) // an acquire has given up by then
		for _, message := range []string{"LOADING test", "NOPERM test"} {
			tap.set(refuse(message, renew))
			tap.awaitMore(renew, 1)
		}
		tap.set(nil)
		r.eventually("a renewal succeeds", func() bool {
			h.is(ok)
			return h.check(time.Until(first.Add(ttl))).kind() == ok
		})
		h.leave(ok)
	})
}

// Java can copy no context of a caller.
func TestHookHasTheContextOfItsCaller(t *testing.T) {
	each(t, func(r *run) {
		l := r.lockerWith(r.settings().with("hook", 1))
		expect := func(kind, problem string, h *hold) {
			r.Helper()
			if got := l.reports(kind, problem, r.name).Get("context"); got != h.id {
				r.Errorf("the hook has the context %q for %s, want %q", got, kind, h.id)
			}
		}
		first := l.lock(r.name)
		expect("granted", "", first)
		first.leave(ok)
		expect("released", "", first)
		second := l.lock(r.name, losable)
		expect("granted", "", second)
		r.force(r.name)
		expect("lost", lost, second)
		second.leave(lost)
	}, "python", "asyncio", "node")
}
