//go:build integration && linux

package conformance

import (
	"syscall"
	"testing"
	"time"

	"github.com/coordd/coordd/internal/testkit/respproxy"
)

func TestDeadWaiterCostsNothing(t *testing.T) {
	allInterfacesAtOnce(t, func(r *run) {
		live := r.locker()
		for i, end := range []func(*hold){
			func(h *hold) { h.send("exit") },
			func(h *hold) { r.must(syscall.Kill(h.worker.PID(), syscall.SIGTERM)) },
			func(h *hold) { r.must(syscall.Kill(h.worker.PID(), syscall.SIGKILL)) },
		} {
			name, w := r.numbered(i), r.ownWorker()
			l, tap := r.tapped()
			holder, dying := live.lock(name), l.start(name)
			r.awaitQueued(name, 1)
			if i == 0 { // the wait must also be withdrawn at a later connection
				tap.Disconnect()
				time.Sleep(time.Second)
				r.awaitQueued(name, 1)
			}
			next := live.start(name)
			r.awaitQueued(name, 2)
			end(dying)
			r.eventually("the worker exits", func() bool { return !w.Running() })
			start := time.Now()
			r.awaitQueued(name, 1)
			holder.leave(ok)
			next.entered()
			r.took("the handover", start, 0, time.Second)
			next.leave(ok)
		}
	})
}

// The readers wait only because of the writer before them.
func TestWithdrawalGrantsNothingToTheDeadProcess(t *testing.T) {
	each(t, func(r *run) {
		const readers = 50
		shared := fields{"shared": 1}
		live := r.locker().lock(r.name, shared)
		w := r.ownWorker()
		l := r.locker()
		l.start(r.name)
		r.awaitQueued(r.name, 1)
		for range readers {
			l.start(r.name, shared)
		}
		r.awaitQueued(r.name, 1+readers)
		r.must(syscall.Kill(w.PID(), syscall.SIGKILL))
		r.awaitQueued(r.name, 0)
		if holders := number(r.info(r.name), "holders_total"); holders != 1 {
			r.Errorf("%d dead readers hold the lock", holders-1)
		}
		live.leave(ok)
	})
}

// The node learns of the death after the grant, which the process never saw.
func TestDeadWaiterKeepsItsGrant(t *testing.T) {
	each(t, func(r *run) {
		w := r.ownWorker()
		v := r.rival().take(r.name)
		r.locker().start(r.name)
		r.awaitQueued(r.name, 1)
		r.must(w.Suspend())
		v.release()
		r.must(syscall.Kill(w.PID(), syscall.SIGKILL))
		time.Sleep(time.Second)
		if r.rival().try(r.name) {
			r.Fatal("the closed connection has ended a hold")
		}
	})
}

// The node reads the end of the first connection only after the waiter has moved to another one.
func TestWaiterKeepsItsPlaceAfterALateClose(t *testing.T) {
	each(t, func(r *run) {
		l, tap := r.tapped()
		v := r.rival().take(r.name)
		first := l.start(r.name)
		r.awaitQueued(r.name, 1)
		second := r.locker().start(r.name)
		r.awaitQueued(r.name, 2)
		wait, resume := r.gate()
		accepted := tap.accepted()
		tap.set(func(c call, _ *respproxy.Message) func(*respproxy.Message) {
			if c.connection <= accepted {
				wait()
			}
			return nil
		})
		r.eventually("the waiter asks on a new connection", func() bool {
			asked := tap.seen(acquire)
			return len(asked) > 0 && asked[len(asked)-1].connection > accepted
		})
		resume()
		time.Sleep(time.Second)
		v.release()
		r.eventually("a waiter enters", func() bool {
			second.waiting()
			return first.has("entered")
		})
		first.entered().leave(ok)
		second.entered().leave(ok)
	})
}

func TestWaiterKeepsWaitingIfABalancerCloses(t *testing.T) {
	each(t, func(r *run) {
		l, tap := r.tapped()
		v := r.rival().take(r.name)
		h := l.start(r.name)
		for range 3 {
			r.awaitQueued(r.name, 1)
			tap.Disconnect()
			time.Sleep(300 * time.Millisecond)
		}
		h.waiting()
		v.release()
		h.entered().leave(ok)
		r.awaitFree(r.name)
	})
}

func TestLostPushIsAskedForAgain(t *testing.T) {
	each(t, func(r *run) {
		l, tap := r.tapped()
		v := r.rival().take(r.name)
		h := l.start(r.name)
		r.awaitQueued(r.name, 1)
		tap.beforePushes(loseReply)
		v.release()
		h.entered().leave(ok)
	})
}

func TestRenewalsAreConnectedBeforeTheBlock(t *testing.T) {
	each(t, func(r *run) {
		l, tap := r.tapped()
		h := l.lock(r.name, fields{"ttl_ms": safeTTL})
		greeted := map[int]bool{}
		for _, c := range tap.seen("INFO") {
			greeted[c.connection] = true
		}
		tap.awaitMore(renew, 1)
		if !greeted[tap.seen(renew)[0].connection] {
			r.Error("the connection for renewals was opened during the block")
		}
		h.leave(ok)
	})
}
