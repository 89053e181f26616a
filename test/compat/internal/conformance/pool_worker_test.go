//go:build integration && linux

package conformance

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/internal/testkit/respproxy"
)

func TestRunCreatesThePool(t *testing.T) {
	eachAsPoolUser(t, func(r *run) {
		// A cluster that has deleted a pool refuses the first POOL.CREATE.
		r.createPool(1)
		r.deletePool()
		p := pool{r.locker(), 3}
		m := p.run()
		var numbers []int64
		for range p.partitions {
			numbers = append(numbers, m.started().number("partition"))
		}
		if slices.Sort(numbers); !slices.Equal(numbers, []int64{0, 1, 2}) {
			r.Errorf("the function was called for the partitions %v", numbers)
		}
		other := pool{r.locker(), 4}
		other.run(fields{"worker": "other"}).ends(misconfigured)
		other.expect("owner", other.owner(0), misconfigured)
		m.undisturbed()
		p.close()
		m.ends(ok)
		if workers := number(r.do("POOL.INFO", r.name), "workers_total"); workers != 0 {
			r.Errorf("the pool has %d workers after run has returned", workers)
		}
	})
}

func (r *run) deletePool() {
	r.Helper()
	r.must(r.do("POOL.DELETE", r.name, text(r.do("POOL.INFO", r.name), "incarnation")).Err())
}

func TestPartitionIsReleasedAfterItsFunction(t *testing.T) {
	for name, begin := range map[string]func(pool){
		"move":  func(p pool) { p.r.pin(0, rivalID) },
		"close": func(p pool) { p.call("close") },
	} {
		t.Run(name, func(t *testing.T) {
			eachAsPoolUser(t, func(r *run) {
				p, _ := r.tappedPool(1)
				defer p.call("close")
				r.pin(0, workerID)
				m := p.run(fields{"stop_ms": 2500 * time.Millisecond})
				started := m.started()
				r.rivalWorker(rivalID, rivalAddress)
				begin(p)
				p.awaitOwner(0, rivalID)
				moved := time.Now()
				if at := m.stops(started, false).at(); at.After(moved) {
					r.Errorf("the partition was released %v before its function returned", at.Sub(moved))
				}
			})
		})
	}
}

func TestCutOffWorkerStopsAtItsDeadlineAndJoinsAgain(t *testing.T) {
	eachAsPoolUser(t, func(r *run) {
		p, tap := r.tappedPool(1)
		defer p.call("close")
		m := p.run(fields{"ttl_ms": safeTTL, "watch": 1})
		first := m.started()
		tap.awaitMore(renew, 1)
		resume := tap.silence()
		stopped := m.await("stopped")
		var deadline time.Time
		for _, c := range tap.seen(open, renew) {
			if number(c.reply, "deadline_ms") > 0 {
				deadline = c.at.Add(safeFor(safeTTL))
			}
		}
		if late := time.UnixMicro(stopped.number("checked_us")).Sub(deadline); late > 0 {
			r.Errorf("a check of the partition succeeded %v after the deadline", late)
		}
		r.eventually("the session expires", func() bool { return text(p.ownerOf(0), "owner") == "" })
		resume()
		if second := m.started(); second.number("token") <= first.number("token") {
			r.Errorf("token %s follows token %s", second.Get("token"), first.Get("token"))
		}
		// A function that only checks is not told of a move.
		p.leave(fields{"timeout_ms": 0}).await("pool_left")
		tap.killWorker()
		m.ends(ok)
	})
}

func TestWorkerJoinsAgainAfterItsOldWork(t *testing.T) {
	eachAsPoolUser(t, func(r *run) {
		p, tap := r.tappedPool(1)
		m := p.run(fields{"stop_ms": 500 * time.Millisecond})
		first, h := m.started(), p.serve(0).entered()
		tap.killWorker()
		m.stops(first, true)
		tap.expectQuiet(500*time.Millisecond, poolJoin, closing)
		h.leave(lost)
		second := m.started()
		p.close()
		m.stops(second, false)
		m.ends(ok)
	})
}

func TestWorkerLearnsOfAMoveWithoutItsPush(t *testing.T) {
	eachAsPoolUser(t, func(r *run) {
		p, tap := r.tappedPool(1)
		defer p.call("close")
		r.pin(0, workerID)
		m := p.run()
		started := m.started()
		v := r.rivalWorker(rivalID, rivalAddress)
		tap.beforePushes(dropPush)
		p.move(0, rivalID)
		m.stops(started, false)

		tap.beforePushes(nil)
		tap.Disconnect()
		p.move(0, workerID, v)
		m.started()
	})
}

func TestEvictedWorkerFails(t *testing.T) {
	for name, now := range map[string]bool{"handing-over": false, "now": true} {
		t.Run(name, func(t *testing.T) {
			eachAsPoolUser(t, func(r *run) {
				p, tap := r.tappedPool(1)
				m := p.run()
				started := m.started()
				evict := []string{"POOL.EVICT", r.name, workerID, "REASON", "test"}
				if now {
					evict = append(evict, "NOW")
				}
				r.must(r.do(evict...).Err())
				m.stops(started, now)
				if e := m.await("left"); e.kind() == ok || !strings.Contains(e.Get("message"), "evict") {
					r.Errorf("run gave %v after an eviction", e)
				}
				session := tap.seen(poolJoin)[0].option("SESSION")
				r.eventually("the session is closed", func() bool {
					return isError(r.do("SESSION.INFO", session), "NOSESSION")
				})
			})
		})
	}
}

func TestWorkerDoesNotCreateADeletedPoolAgain(t *testing.T) {
	eachAsPoolUser(t, func(r *run) {
		p, tap := r.tappedPool(1)
		m := p.run()
		started, h := m.started(), p.serve(0).entered()
		tap.killWorker()
		m.stops(started, true)
		r.deletePool()
		h.leave(lost)
		if e := m.await("left"); e.kind() == ok {
			r.Error("run has succeeded in a deleted pool")
		}
		if !isError(r.do("POOL.INFO", r.name), "NOPOOL") {
			r.Error("the pool exists again")
		}
	})
}

func TestWorkerWaitsForItsID(t *testing.T) {
	eachAsPoolUser(t, func(r *run) {
		p, tap := r.tappedPool(1)
		former := r.rivalWorker(workerID, rivalAddress)
		l, otherTap := r.tapped()
		abandoned, m := pool{l, 1}.run(), p.run()
		otherTap.awaitMore(poolJoin, 2)
		l.close()
		abandoned.ends(ok)
		tap.awaitMore(poolJoin, 1)
		m.undisturbed()
		former.release()
		m.started()
		p.close()
		m.ends(ok)
	})
}

func TestCloseDuringAnOutageEndsRun(t *testing.T) {
	eachAsPoolUser(t, func(r *run) {
		p, tap := r.tappedPool(1)
		m := p.run(losable)
		m.started()
		tap.set(refuse("LOADING test"))
		p.close()
		m.await("stopped")
		m.ends(ok)
	})
}

func TestParkedPartition(t *testing.T) {
	eachAsPoolUser(t, func(r *run) {
		p, _ := r.tappedPool(1)
		defer p.call("close")
		m := p.run()
		started := m.started()
		p.awaitRoute(0, workerID)
		r.must(r.do("POOL.PARK", r.name, "0", "REASON", "test").Err())
		m.stops(started, false)
		r.eventually("owner gives parked", func() bool { return p.owner(0).kind() == parked })
		p.serve(0).fails(parked)
		pool{r.locker(), 1}.serve(0).fails(parked)

		r.must(r.do("POOL.RESUME", r.name, "0").Err())
		m.started()
		p.awaitRoute(0, workerID)
		p.serve(0).entered().leave(ok)
	})
}

func TestWorkerNeedsNoWarmUpAndReportsNoLoad(t *testing.T) {
	for name, options := range map[string][]string{
		"warm-up": {"WARMUP", "600000"},
		"load":    {"BALANCE", "load", "REPORT", "100"},
	} {
		t.Run(name, func(t *testing.T) {
			eachAsPoolUser(t, func(r *run) {
				p, _ := r.tappedPool(2, options...)
				v := r.rivalWorker(rivalID, rivalAddress)
				r.eventually("the rival owns the pool", func() bool { return v.handOver() == 2 })
				m := p.run()
				r.eventually("the worker gets its share", func() bool { return v.handOver() == 1 })
				kept := strconv.FormatInt(1-m.started().number("partition"), 10)
				for range 10 {
					r.must(v.do("POOL.REPORT", kept, "1000000").Err())
					time.Sleep(100 * time.Millisecond)
				}
				m.undisturbed()
				v.release()
				p.close()
				m.ends(ok)
			})
		})
	}
}

// The lock has a short TTL, so no other case runs meanwhile.
func TestBusyPoolDelaysNoRenewal(t *testing.T) {
	allInterfacesAtOnce(t, func(r *run) {
		r.user = poolUser
		p, tap := r.tappedPool(1024, "MOVES", "1024")
		h := p.lock(r.name, fields{"ttl_ms": shortTTL})
		tap.set(afterReply(func(*respproxy.Message) { time.Sleep(200 * time.Millisecond) }, poolSync))
		m := p.run(fields{"no_work": 1})
		p.awaitRoute(0, workerID)
		for start := time.Now(); time.Since(start) < shortTTL; {
			v := r.rivalWorker(rivalID, rivalAddress)
			r.eventually("the rival gets its share", func() bool { return v.handOver() == 512 })
			v.release()
		}
		h.leave(ok)
		p.close()
		m.ends(ok)
		renews := map[int]bool{}
		for _, c := range tap.seen(renew) {
			renews[c.connection] = true
		}
		for _, c := range tap.seen() {
			if renews[c.connection] && strings.HasPrefix(c.command, "POOL.") {
				r.Fatalf("%s shares a connection with renewals", c.command)
			}
		}
	})
}

func TestPoolPermissions(t *testing.T) {
	eachAsPoolUser(t, func(r *run) {
		r.createPool(1)
		as := func(user string) pool { return pool{r.lockerWith(r.settings().with("user", user)), 1} }
		working, routing, locking := as(workerUser), as(routerUser), as(user)
		m := working.run()
		m.started()
		working.serve(0).entered().leave(ok)
		routing.awaitRoute(0, workerID)
		routing.expect("a newer route", routing.owner(0, fields{"newer": 1, "wait_ms": 100}), ok)
		locking.run(fields{"worker": "other"}).ends(misconfigured)
		locking.expect("owner", locking.owner(0), misconfigured)
		working.close()
		m.ends(ok)
		routing.close()
	})
}
