//go:build integration && linux

package conformance

import (
	"testing"
	"time"

	"github.com/coordd/coordd/internal/testkit/respproxy"
	"github.com/coordd/coordd/internal/testkit/testsize"
)

// loseFirstReplies is a rule by which each command runs, but its first reply is lost.
func (t *tap) loseFirstReplies(c call, _ *respproxy.Message) func(*respproxy.Message) {
	if len(t.seen(c.command)) == 1 {
		return loseReply
	}
	return nil
}

func TestSeveralNamesSurviveLostMessages(t *testing.T) {
	eachAsFullUser(t, func(r *run) {
		l, tap := r.tapped()
		a, b := r.numbered(1), r.numbered(2)
		tap.set(tap.loseFirstReplies)
		l.hasNoHolder(a)
		v := r.rival().take(b)
		h := l.start("", several(b, a))
		r.eventually("the repeated acquire is answered", func() bool {
			calls := tap.seen(acquireAll)
			return len(calls) > 1 && text(calls[len(calls)-1].reply, "waiter") != ""
		})
		tap.beforePushes(loseReply)
		v.release()
		h.entered()
		l.heldBy(a, h, "")
		l.heldBy(b, h, "")
		h.leave(ok)
		r.awaitFree(a)
		r.awaitFree(b)
		tap.awaitClosed()
	})
}

// The grant arrives late, so a deadline that counted from its arrival would be too late.
func TestMaxHoldCountsFromTheRequest(t *testing.T) {
	each(t, func(r *run) {
		l, tap := r.tapped()
		tap.set(afterReply(func(*respproxy.Message) { time.Sleep(600 * time.Millisecond) }, acquire))
		h := l.lock(r.name, fields{"ttl_ms": time.Hour, "max_hold_ms": time.Minute})
		until, holder := number(r.holder(r.name), "until_ms"), text(r.holder(r.name), "session")
		if length := until - number(r.holder(r.name), "since_ms"); length != 60_000 {
			r.Fatalf("the node limits the hold to %d ms", length)
		}
		var deadline time.Time
		for _, c := range tap.seen(open) {
			if text(c.reply, "session") == holder {
				left := time.Duration(until-number(c.reply, "now_ms")) * time.Millisecond
				deadline = c.at.Add(safeFor(left))
			}
		}
		h.expect("a check beyond the deadline", h.check(time.Until(deadline)+5*time.Millisecond), lost)
		h.expect("a check before the deadline", h.check(time.Until(deadline)-2*slack), ok)
		h.leave(ok)
	})
}

// The session is old at the grant, and only a renewal can show that enough of max_hold remains.
func TestMaxHoldAfterALongWait(t *testing.T) {
	each(t, func(r *run) {
		v := r.rival().take(r.name)
		h := r.locker().start(r.name, fields{
			"ttl_ms": time.Hour, "wait_ms": time.Hour, "max_hold_ms": shortTTL,
		})
		r.awaitQueued(r.name, 1)
		time.Sleep(testsize.Pick(time.Second, 20*time.Second))
		v.release()
		h.entered()
		r.rival().take(r.name)
		taken := time.Now()
		h.is(lost)
		if r.program.signals {
			if at := h.await("signalled").at(); at.After(taken) {
				r.Errorf("the holder was told %v after the rival got the lock", at.Sub(taken))
			}
		}
		h.leave(lost)
	})
}

// The allowance for drift grows with the age of the last reply, and would shorten the hold.
func TestMaxHoldBringsOneRenewalForward(t *testing.T) {
	each(t, func(r *run) {
		const maxHold = 8 * time.Second
		l, tap := r.tapped()
		start := time.Now()
		h := l.lock(r.name, fields{"ttl_ms": time.Hour, "max_hold_ms": maxHold})
		r.eventually("the session is renewed", func() bool { return len(tap.seen(renew)) > 0 })
		if d := tap.seen(renew)[0].at.Sub(start); d < maxHold/4*9/10 {
			r.Errorf("the session was renewed after %v", d)
		}
		tap.expectQuiet(time.Second, renew)
		h.send("leave")
	})
}

func TestRedisKeyIsAHolder(t *testing.T) {
	eachAsFullUser(t, func(r *run) {
		r.must(r.do("SET", r.name, "value", "NX", "PX", "600000").Err())
		l := r.locker()
		e := l.expect("holder", l.holder(r.name), ok)
		token, _ := r.do("FENCE", r.name).Int()
		if e.number("found") != 1 || e.number("token") != token {
			r.Errorf("the holder is %v, want the token %d", e.Values, token)
		}
	})
}

func TestWaitForALossSendsNothing(t *testing.T) {
	each(t, func(r *run) {
		l, tap := r.tapped()
		h := l.lock(r.name, fields{"ttl_ms": time.Hour})
		h.send("wait_lost")
		tap.expectQuiet(time.Second)
		h.leave(ok)
		h.woken()
	})
}

func TestClosedLockerRenewsUntilTheLastBlockEnds(t *testing.T) {
	each(t, func(r *run) {
		w := r.ownWorker()
		l := r.locker()
		sockets, _ := w.usage()
		h, waiter := l.lock(r.name, fields{"ttl_ms": safeTTL}), l.start(r.name)
		r.awaitQueued(r.name, 1)
		l.close()
		waiter.fails(closed)
		r.awaitQueued(r.name, 0)
		time.Sleep(safeTTL)
		if r.rival().try(r.name) {
			r.Fatal("the running block has lost its lock")
		}
		h.leave(ok)
		r.awaitFree(r.name)
		r.eventually("the connections end", func() bool {
			now, _ := w.usage()
			return now <= sockets
		})
	})
}

// The node has granted the lock, but the package has not heard of it.
func TestCloseReleasesAGrantOnItsWay(t *testing.T) {
	each(t, func(r *run) {
		l, tap := r.tapped()
		wait, resume := r.gate()
		tap.set(afterReply(func(*respproxy.Message) { wait() }, acquire))
		h := l.start(r.name)
		r.eventually("the lock is granted", func() bool {
			return text(r.info(r.name), "state") == "held"
		})
		l.close()
		resume()
		h.fails(closed)
		r.awaitFree(r.name)
		tap.awaitClosed()
	})
}

func TestCloseEndsWaitsDuringAnOutage(t *testing.T) {
	each(t, func(r *run) {
		l, tap := r.tapped()
		r.rival().take(r.name)
		endless := fields{"wait_ms": unlimited}
		queued := l.start(r.name, endless)
		r.awaitQueued(r.name, 1)
		tap.silence()
		opening := l.start(r.numbered(1), endless)
		start := time.Now()
		l.close()
		r.took("the close", start, 0, releaseWait)
		queued.fails(closed)
		opening.fails(closed)
	})
}

func TestSlowOrFailingHookDelaysNothing(t *testing.T) {
	each(t, func(r *run) {
		hooked, ttl := r.settings().with("hook", 1), fields{"ttl_ms": safeTTL}
		slow := r.lockerWith(hooked.with("hook_ms", 2*timeout))
		failing := r.lockerWith(hooked.with("hook_fails", 1))
		a, b, other := r.numbered(1), r.numbered(2), r.numbered(3)
		holds := []*hold{slow.lock(a, ttl), failing.lock(b, ttl)}
		slow.reports("granted", "", a)
		failing.reports("granted", "", b)
		slow.cycle(other)
		failing.cycle(other)
		failing.reports("granted", "", other)
		failing.reports("released", "", other)
		time.Sleep(safeTTL)
		for _, h := range holds {
			h.leave(ok)
		}
		failing.reports("released", "", b)
		r.awaitFree(a)
	})
}
