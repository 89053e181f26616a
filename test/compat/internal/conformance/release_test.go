//go:build integration && linux

package conformance

import (
	"math/rand/v2"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/coordd/coordd/internal/testkit/respproxy"
	"github.com/coordd/coordd/internal/testkit/testsize"
)

// releaseWait is the longest time for which a release delays the end of a block, or an exit.
const releaseWait = 2 * time.Second

func TestLeavingWaitsForTheRelease(t *testing.T) {
	each(t, func(r *run) {
		l, tap := r.tapped()
		h := l.lock(r.name)
		time.AfterFunc(400*time.Millisecond, tap.silence(closing))
		start := time.Now()
		h.leave(ok)
		r.took("leaving the block", start, 350*time.Millisecond, releaseWait)
	})
}

func TestFailedReleaseIsRepeated(t *testing.T) {
	each(t, func(r *run) {
		l, tap := r.tapped()
		h := l.lock(r.name)
		tap.set(refuse("LOADING test", closing))
		start := time.Now()
		h.leave(ok)
		r.took("leaving the block", start, 0, releaseWait)
		tap.awaitMore(closing, 1)
		tap.set(nil)
		r.awaitFree(r.name)
	})
}

func TestFailedReleaseEndsWithTheTTL(t *testing.T) {
	each(t, func(r *run) {
		l, tap := r.tapped()
		h := l.lock(r.name, fields{"ttl_ms": shortTTL})
		tap.set(refuse("LOADING test", closing))
		start := time.Now()
		h.leave(ok)
		r.awaitFree(r.name) // so renewals have stopped
		time.Sleep(time.Until(start.Add(shortTTL + slack)))
		tap.expectQuiet(2 * time.Second)
	})
}

func TestFailedReleaseDelaysExitBriefly(t *testing.T) {
	allInterfacesAtOnce(t, func(r *run) {
		w := r.ownWorker()
		l, tap := r.tapped()
		h := l.lock(r.name)
		tap.silence()
		start := time.Now()
		h.leave(ok)
		r.took("leaving the block", start, 0, releaseWait)
		start = time.Now()
		w.input.Close()
		r.awaitExit()
		r.took("the exit", start, 0, releaseWait)
	})
}

func TestExitDuringTheBlockDoesNotRelease(t *testing.T) {
	allInterfacesAtOnce(t, func(r *run) {
		for i, exit := range []func(*hold){
			func(h *hold) { h.send("exit") },
			func(h *hold) { r.must(syscall.Kill(h.worker.PID(), syscall.SIGTERM)) },
		} {
			w := r.ownWorker()
			h := r.locker().lock(r.numbered(i))
			start := time.Now()
			exit(h)
			r.eventually("the worker exits", func() bool { return !w.Running() })
			r.took("the exit", start, 0, releaseWait)
			time.Sleep(200 * time.Millisecond) // for a close that was sent without waiting
			if r.rival().try(r.numbered(i)) {
				r.Fatal("the exit has released the lock")
			}
		}
	})
}

func TestIdleLockerAllowsExit(t *testing.T) {
	allInterfacesAtOnce(t, func(r *run) {
		w := r.ownWorker()
		l := r.locker()
		h, waiter := l.lock(r.name), l.start(r.name)
		r.awaitQueued(r.name, 1)
		h.leave(ok)
		waiter.entered().leave(ok)
		start := time.Now()
		w.input.Close()
		r.awaitExit()
		r.took("the exit", start, 0, 0)
		r.awaitFree(r.name)
	})
}

func TestWaitThatTimesOutLeavesNothing(t *testing.T) {
	each(t, func(r *run) {
		l, tap := r.tapped()
		v := r.rival().take(r.name)
		l.start(r.name, noWait).fails(busy)
		start := time.Now()
		e := l.start(r.name, fields{"wait_ms": 1500 * time.Millisecond}).fails(busy)
		r.took("the wait", start, 1490*time.Millisecond, 1500*time.Millisecond)
		if holder := e.Get("holder"); holder != rivalName {
			r.Errorf("the holder is %q, want %q", holder, rivalName)
		}
		r.awaitQueued(r.name, 0)
		tap.awaitClosed()
		v.release()
		r.awaitFree(r.name)
	})
}

// loseReply closes the connection instead of passing the reply on.
func loseReply(reply *respproxy.Message) { reply.Raw, reply.Last = nil, true }

// Each command runs, but its first reply is lost.
func TestLostRepliesAreRepeated(t *testing.T) {
	each(t, func(r *run) {
		for i, kind := range []fields{{}, {"limit": 2}} {
			l, tap := r.tapped()
			tap.set(tap.loseFirstReplies)
			h := l.lock(r.numbered(i), kind)
			if holders := number(r.info(r.numbered(i)), "holders_total"); holders != 1 {
				r.Errorf("the lock has %d holders", holders)
			}
			h.leave(ok)
			r.awaitFree(r.numbered(i))
		}
	})
}

func TestLateAcquireHasNoEffect(t *testing.T) {
	each(t, func(r *run) {
		l, tap := r.tapped()
		wait, deliver := r.gate()
		var delayed atomic.Bool
		tap.set(func(c call, _ *respproxy.Message) func(*respproxy.Message) {
			if c.command == acquire && !delayed.Swap(true) {
				wait()
			}
			return nil
		})
		l.cycle(r.name)
		tap.awaitClosed()
		deliver()
		r.eventually("the late acquire is refused", func() bool {
			return isError(tap.seen(acquire)[0].reply, "NOSESSION")
		})
		r.awaitFree(r.name)
	})
}

func TestUnansweredAcquireLeavesNothing(t *testing.T) {
	each(t, func(r *run) {
		l, tap := r.tapped()
		tap.set(afterReply(loseReply, acquire))
		l.start(r.name, noWait).fails(unavailable)
		r.awaitFree(r.name)
		tap.awaitClosed()
	})
}

func TestInterruptsLeaveNothing(t *testing.T) {
	each(t, func(r *run) {
		r.ownWorker()
		l, tap := r.tapped()
		// A new JVM on a busy machine can still be connecting at the interrupt, instead of waiting.
		l.cycle(r.name)
		v := r.rival().take(r.name)
		start := time.Now()
		l.start(r.name, fields{"cancel_after_us": 1_500_000, "wait_ms": unlimited}).fails(cancelled)
		r.took("the interrupted wait", start, time.Second, 1500*time.Millisecond)

		// The limit of the delay adapts, so that the interrupts cover a whole cycle on any machine.
		limit, interrupted := 20*time.Millisecond, 0
		rounds := testsize.Pick(60, 1000)
		for i := range rounds {
			name, delay := r.numbered(i), 1+rand.N(limit).Microseconds()
			if i%4 == 0 {
				name = r.name
			}
			e := l.start(name, fields{"cancel_after_us": delay, "work_ms": 0}).await("left")
			switch {
			case e.kind() == cancelled && name != r.name:
				interrupted++
				limit += limit / 20
			case e.kind() == ok && name != r.name:
				limit -= limit / 5
			case e.kind() != cancelled:
				r.Fatalf("the interrupted acquire gave %v", e)
			}
		}
		if interrupted < rounds/10 {
			r.Errorf("only %d of %d cycles were interrupted", interrupted, rounds)
		}
		r.awaitQueued(r.name, 0)
		v.release()
		l.cycle(r.name)
		for i := range rounds {
			r.awaitFree(r.numbered(i))
		}
		tap.awaitClosed()
		time.Sleep(time.Second)
		tap.expectQuiet(testsize.Pick(time.Second, 12*time.Second))
	})
}
