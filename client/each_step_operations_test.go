package client_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/internal/jobrun"
)

// operations are the subjects of TestEachStepFails. Each gives back what it knows that it holds.
var operations = map[string]func(*trial){
	"Dial": func(k *trial) {
		options := client.Options{Dialer: k.served.dial}
		oneEndpoint(&options)
		as(infoUser)(&options)
		k.faults.intercept(&options)
		c, err := client.Dial(k.ctx, options)
		if err == nil {
			k.outlasts(c.Close())
		} else if fault := k.faults.plan[0].fault; !fault.closes && !fault.stalls {
			k.outlasts(err)
		}
	},
	"keepalive": func(k *trial) {
		held, err := k.session.TryLock(k.ctx, k.name)
		time.Sleep(trialTTL / 2)
		k.release(held, err)
	},
	"Session.Close": func(k *trial) {
		if session, err := k.subject.OpenSession(k.ctx, trialSession); k.ok(err) {
			if held, err := session.TryLock(k.ctx, k.name); k.ok(err) {
				k.got(held.Token())
			}
			k.outlasts(session.Close(k.ctx))
		}
	},
	"AdoptSession": adoptOperation,

	"TryLock": func(k *trial) { k.release(k.session.TryLock(k.ctx, k.name)) },
	"RLock":   func(k *trial) { k.release(k.session.RWLock(k.name).RLock(k.ctx)) },
	"Semaphore": func(k *trial) {
		k.release(k.session.Semaphore(k.name, 3).Acquire(k.ctx, 2))
	},
	"MultiLock": func(k *trial) {
		k.block(time.Second)
		k.release(k.session.MultiLock([]string{k.name + "/other", k.name}).Lock(k.ctx))
	},
	"Lock across connections": func(k *trial) {
		k.block(2 * time.Second)
		time.AfterFunc(time.Second, k.faults.disconnect)
		k.release(k.session.Lock(k.ctx, k.name))
	},
	"Lock cancelled": func(k *trial) {
		k.block(2 * time.Second)
		_, err := k.session.Lock(k.cancelledAfter(time.Second), k.name, client.Owner("me"))
		k.mayFail(err)
		k.release(k.session.Lock(k.ctx, k.name, client.Owner("me")))
	},
	"Lock timed out": func(k *trial) {
		k.block(2 * time.Second)
		ctx, cancel := context.WithTimeout(k.ctx, time.Second)
		defer cancel()
		k.mayFail(errorOf(k.session.Lock(ctx, k.name)))
	},
	"Do": func(k *trial) {
		k.ok(k.session.Do(k.ctx, k.name, func(_ context.Context, token uint64) error {
			k.got(token)
			return nil
		}, client.MaxHold(time.Hour)))
	},
	"job": func(k *trial) {
		k.block(time.Second)
		run := jobrun.Run{Period: time.Hour}
		held, mark, err := k.session.LockRun(k.ctx, k.name, run, true)
		if err == nil {
			k.outlasts(mark(k.ctx))
		}
		k.release(held, err)
	},
	"ReleaseLater": func(k *trial) {
		if held, err := k.session.Lock(k.ctx, k.name); k.ok(err) {
			k.got(held.Token())
			held.ReleaseLater()
			k.release(k.session.Lock(k.ctx, k.name))
		}
	},
	"Reentrant": func(k *trial) {
		mutex := k.session.Mutex(k.name, client.Reentrant())
		outer, err := mutex.Lock(k.ctx)
		k.release(mutex.Lock(k.ctx))
		if err == nil {
			time.Sleep(2 * refusalTime)
			info := result(k.other.Info(k.ctx, k.name))
			if info.Token != outer.Token() || outer.Context().Err() != nil {
				k.errorf("the inner hold has ended the outer one")
			}
		}
		k.release(outer, err)
	},
	"Describe and Check": func(k *trial) {
		held, err := k.session.Lock(k.ctx, k.name)
		if err == nil {
			k.ok(held.Describe(k.ctx, "text"))
			k.ok(held.Check(k.ctx))
		}
		k.release(held, err)
	},
	"forced unlock": func(k *trial) {
		held, err := k.session.Lock(k.ctx, k.name)
		if k.ok(err) {
			k.got(held.Token())
			result(k.other.ForceUnlock(k.ctx, k.name, client.Force{Reason: "test"}))
			k.eventually("the loss is known", func() bool { return held.Context().Err() != nil })
			releaseLost(k.ctx, held)
		}
	},

	"TryLease": func(k *trial) { k.useLease(k.subject.TryLease(k.ctx, k.name, time.Hour)) },
	"Lease": func(k *trial) {
		k.block(time.Second)
		k.useLease(k.subject.Lease(k.ctx, k.name, time.Hour))
	},
	"Lease cancelled": func(k *trial) {
		k.block(time.Second) // the grant and the cancellation come together
		k.useLease(k.subject.Lease(k.cancelledAfter(time.Second), k.name, time.Hour))
	},

	"Run and Transfer": runOperation,
	"Observe":          observeOperation,
	"Watch":            watchOperation,
	"Router":           routerOperation,
	"Worker.Leave": func(k *trial) {
		k.withWorker(func(w *client.Worker) error { return w.Leave(k.ctx) })
	},
	"Worker.Restart": func(k *trial) {
		k.faults.pause(true) // Worker.Leave has the steps of joining
		k.withWorker(func(w *client.Worker) error { return w.Restart(k.ctx, time.Second) })
	},
	"Worker rejoins": func(k *trial) {
		k.faults.pause(true)
		k.withWorker(func(w *client.Worker) error {
			first := w.Session()
			result(k.other.KillSession(k.ctx, first.ID(), "test", true))
			k.eventually("the worker has rejoined", func() bool {
				return w.Session() != first && len(w.Owned()) == 1
			})
			return w.Close(k.ctx)
		})
	},

	"inspection": func(k *trial) {
		k.ok(errorOf(k.subject.Info(k.ctx, k.name)))
		k.ok(errorOf(k.subject.Inspect(k.ctx, k.name)))
		k.ok(errorOf(k.subject.History(k.ctx, k.name, 1)))
		k.ok(errorOf(k.subject.LocksPage(k.ctx, client.ListOptions{Count: 1})))
		k.ok(errorOf(k.subject.SessionInfo(k.ctx, k.session.ID())))
	},
	"ForceUnlock": func(k *trial) {
		held := result(k.rival.Lock(k.ctx, k.name))
		k.got(held.Token())
		_, err := k.subject.ForceUnlock(k.ctx, k.name, client.Force{Reason: "test", Now: true})
		k.wantEffect(err, func() bool { return held.Check(k.ctx) != nil })
		if err := held.Release(k.ctx); !errors.Is(err, client.ErrLost) {
			must(err)
		}
	},
	"KillSession": func(k *trial) {
		victim := k.served.session(k.other, time.Hour)
		_, err := k.subject.KillSession(k.ctx, victim.ID(), "test", true)
		k.wantEffect(err, func() bool { return errorOf(k.other.SessionInfo(k.ctx, victim.ID())) != nil })
	},
	"Pool.Create": func(k *trial) {
		_, err := k.subject.Pool(k.name).Create(k.ctx, client.PoolSettings{Partitions: 1})
		k.wantEffect(err, func() bool { return errorOf(k.other.Pool(k.name).Info(k.ctx)) == nil })
	},
	"Client.Do": func(k *trial) {
		_, err := k.subject.Do(k.ctx, "SET", k.name+"/key", "value")
		k.wantEffect(err, func() bool {
			return result(k.other.Do(k.ctx, "EXISTS", k.name+"/key")).Integer == 1
		})
	},
}

// operationUsers has the operations that need more permissions than those of lockUser.
var operationUsers = map[string]string{
	"Semaphore": semaphoreUser, "Describe and Check": checkUser, "keepalive": infoUser,
	"Run and Transfer": electionUser, "Observe": electionUser, "Watch": watchUser,
	"Router": poolUser, "Worker.Leave": poolUser, "Worker.Restart": poolUser,
	"Worker rejoins": poolUser, "Pool.Create": poolUser,
	"ForceUnlock": operator, "KillSession": operator, "Client.Do": operator,
}

// acquiringOperations also meet a rival from their start, and lasting faults.
var acquiringOperations = []string{
	"TryLock", "RLock", "MultiLock", "Lock cancelled", "Lock timed out", "Do", "ReleaseLater",
	"TryLease", "Lease", "Lease cancelled",
}

func errorOf[T any](_ T, err error) error { return err }

// wantEffect compares the result of a call with its effect, once a stalled request has arrived.
func (k *trial) wantEffect(err error, happened func() bool) {
	k.faults.pause(len(k.faults.plan) == 0) // the probes of this time are not the call's steps
	time.Sleep(stallTime + time.Second)
	if happened := happened(); err == nil && !happened || client.Definite(err) && happened {
		k.errorf("the call returned %v, but its effect is %t", err, happened)
	}
}

func (k *trial) useLease(lease *client.Lease, err error) {
	if !k.mayFail(err) {
		return
	}
	k.got(lease.Token())
	k.ok(lease.Renew(k.ctx, 2*time.Hour))
	err = lease.Release(k.ctx)
	k.outlasts(err)
	refusal, answered := errors.AsType[*client.ServerError](err)
	k.mu.Lock()
	defer k.mu.Unlock()
	k.refused = answered && refusal.Code == "NOPERM"
}

func adoptOperation(k *trial) {
	previous := k.served.clientWith(oneEndpoint)
	session := k.served.session(previous, trialTTL)
	for range 2 {
		k.got(result(session.Lock(k.ctx, k.name, client.Owner("me"), client.Reentrant())).Token())
	}
	credentials := session.Credentials()
	must(previous.Close())
	if _, held, err := k.subject.AdoptSession(k.ctx, credentials); k.ok(err) {
		if len(held) != 1 {
			k.errorf("%d locks were adopted", len(held))
			return
		}
		k.release(held[0], nil)
	}
}

// runOperation leads, hands over to the last of two candidates, and leads again after them.
func runOperation(k *trial) {
	k.block(time.Second)
	var candidates sync.WaitGroup
	defer candidates.Wait()
	terms := 0
	k.outlasts(k.subject.Election(k.name).Run(k.ctx, trialSession, "first",
		func(ctx context.Context, leadership *client.Leadership) error {
			k.got(leadership.Token())
			if terms > 0 {
				return nil
			}
			terms++
			k.ok(leadership.Proclaim(ctx, "second"))
			leaders := make(chan string, 2)
			for _, owner := range []string{"next", "named"} {
				candidates.Go(func() {
					held := result(k.rival.Lock(k.ctx, k.name, client.Owner(k.name+owner)))
					leaders <- owner
					k.got(held.Token())
					must(held.Release(k.ctx))
				})
				time.Sleep(100 * time.Millisecond)
			}
			// A refused list of candidates leaves the leadership as it is.
			err := leadership.Transfer(ctx, k.name+"named")
			if leadership.Context().Err() == nil {
				k.ok(err)
			} else if k.outlasts(err) && <-leaders != "named" {
				k.errorf("the next in line leads")
			}
			return nil
		}))
	if k.ctx.Err() != nil {
		k.errorf("Run did not lead twice")
	}
	k.mayFail(context.Canceled) // Run does not report the campaigns that it repeats
}

// loop runs a loop in the background. ended reports whether it has returned an error.
func (k *trial) loop(run func(ctx context.Context) error) (ended func() bool, stop func()) {
	ctx, cancel := context.WithCancel(k.ctx)
	var running sync.WaitGroup
	var failed atomic.Bool
	running.Go(func() {
		err := run(ctx)
		if ctx.Err() == nil {
			failed.Store(!k.outlasts(err))
		}
	})
	return failed.Load, func() { cancel(); running.Wait() }
}

func observeOperation(k *trial) {
	var seen atomic.Uint64
	ended, stop := k.loop(func(ctx context.Context) error {
		for leader, err := range k.subject.Election(k.name).Observe(ctx) {
			if err != nil {
				return err
			}
			seen.Store(leader.Token)
		}
		return errors.New("the observer ended without an error")
	})
	defer stop()
	for range 2 {
		held := result(k.rival.Lock(k.ctx, k.name))
		k.got(held.Token())
		k.eventually("the leader is observed", func() bool {
			return seen.Load() == held.Token() || ended()
		})
		must(held.Release(k.ctx))
	}
}

func watchOperation(k *trial) {
	page := result(k.other.LocksPage(k.ctx, client.ListOptions{Count: 1}))
	var seen, want []uint64
	var count atomic.Int32
	ended, stop := k.loop(func(ctx context.Context) error {
		options := client.WatchOptions{From: page.Position, Names: []string{k.name}}
		for event, err := range k.subject.Watch(ctx, options) {
			if err != nil {
				return err
			}
			if event.Type == "began" {
				seen = append(seen, event.Token)
				count.Add(1)
			}
		}
		return errors.New("the watch ended without an error")
	})
	for range 3 {
		held := result(k.rival.Lock(k.ctx, k.name))
		want = append(want, held.Token())
		k.got(held.Token())
		must(held.Release(k.ctx))
		time.Sleep(700 * time.Millisecond)
	}
	k.eventually("all events have come", func() bool { return count.Load() >= 3 || ended() })
	stop()
	if !ended() && !slices.Equal(seen, want) {
		k.errorf("the watch saw tokens %v, want %v", seen, want)
	}
}

// joinRival creates the pool, with two partitions and one worker.
func (k *trial) joinRival() *client.Worker {
	pool := k.other.Pool(k.name)
	result(pool.Create(k.ctx, client.PoolSettings{Partitions: 2, Debounce: -1, Warmup: time.Minute}))
	config := client.WorkerConfig{ID: "rival", Session: client.SessionOptions{TTL: time.Hour}}
	return result(pool.Join(k.ctx, config, nil))
}

func routerOperation(k *trial) {
	rival := k.joinRival()
	router, err := k.subject.Pool(k.name).Router(k.ctx)
	if !k.outlasts(err) {
		must(rival.Close(k.ctx))
		return
	}
	defer router.Close()
	_ = router.Await(timeout(k.t, 500*time.Millisecond), 1<<40) // asks for the table
	must(rival.Close(k.ctx))
	k.eventually("the router has followed", func() bool {
		return router.At(0).Owner.ID == "" || router.Err() != nil
	})
	k.outlasts(router.Err())
}

// withWorker joins beside the rival, waits for a partition, and ends the worker.
func (k *trial) withWorker(end func(*client.Worker) error) {
	rival := k.joinRival()
	defer func() { must(rival.Close(k.ctx)) }()
	config := client.WorkerConfig{ID: "subject", Session: trialSession}
	if worker, err := k.subject.Pool(k.name).Join(k.ctx, config, nil); k.ok(err) {
		k.eventually("the worker has its partition", func() bool { return len(worker.Owned()) == 1 })
		k.faults.pause(false)
		if err := errors.Join(worker.Router().Err(), end(worker)); err != nil {
			k.errorf("%v", err)
		}
	}
	k.eventually("the rival has both partitions", func() bool { return len(rival.Owned()) == 2 })
}
