package main

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/redis/rueidis/rueidislock"

	"github.com/coordd/coordd/internal/testkit"
)

// scenario is a row of latencies.
type scenario struct {
	name, title string
	run         workload
	limit       func(delays) time.Duration
	follower    bool // the clients connect to a follower
	redis       bool // they use the Redis protocol, which etcd lacks
	refusals    bool // they may give up on a free lock
	headline    bool // the manual has the row too
}

// workload runs one turn.
type workload func(context.Context, *turn) error

// turn is one run of a scenario on one cluster.
type turn struct {
	recorder
	cluster        *zonedCluster
	leader, target *zone
	client         locker        // connected to target
	commit         time.Duration // the physical limit of a write
}

// The scenarios that other code refers to.
const (
	scenarioSingle        = "single"
	scenarioWatch         = "watch"
	scenarioWatchFollower = "watch-follower"
	scenarioSeparate      = "separate"
	scenarioFailover      = "failover"
	scenarioSlowDisks     = "slow-disks"
	scenarioLoopback      = "loopback"
)

var zoneScenarios = []scenario{
	{name: scenarioSingle, title: "One caller", run: looping(1), limit: delays.commit, headline: true},
	{name: "callers", title: "16 callers", run: looping(16), limit: delays.commit},
	{name: "light", title: "500 requests/s",
		run: poissonWrites(500), limit: delays.commit, headline: true},
	{name: "poisson", title: "1,000 requests/s", run: poissonWrites(1000), limit: delays.commit},
	{name: "follower", title: "1,000 requests/s at a follower",
		run: poissonWrites(1000), limit: delays.forwarded, follower: true},
	{name: "reads", title: "2,000 reads/s", run: poissonReads(2000), limit: delays.read},
	{name: "handover", title: "Hand-over of a contended lock", run: handOver, limit: delays.commit},
	{name: scenarioWatch, title: "Watch", run: watchGrants, limit: delays.commit},
	{name: scenarioWatchFollower, title: "Watch at a follower", run: watchGrants, follower: true,
		limit: func(d delays) time.Duration { return d.commit() + d.peer/2 }},
	{name: "shared", title: "2,000 `SET NX`/s on one connection",
		run: poissonSetNX(2000), limit: delays.commit, redis: true},
	{name: scenarioSeparate, title: "The same, with a write for each command",
		run: poissonSeparateSetNX(2000), limit: delays.commit, redis: true},
	// rueidislock writes two keys, one after the other.
	{name: "rueidislock", title: "rueidislock, 8 callers",
		run: tryRueidislock(8), redis: true, refusals: true,
		limit: func(d delays) time.Duration { return 2 * d.commit() }},
	{name: "rueidislock-follower", title: "rueidislock, 8 callers at a follower",
		run: tryRueidislock(8), redis: true, refusals: true, follower: true,
		limit: func(d delays) time.Duration { return 2 * d.forwarded() }},
}

// regionRoundTrip is the peer round trip of regionScenarios.
const regionRoundTrip = 70 * time.Millisecond

var regionScenarios = []scenario{
	{name: "regions", title: "60 requests/s, 70 ms between nodes",
		run: poissonWrites(60), limit: delays.commit, headline: true},
}

func scenarioNames() (names []string) {
	for _, s := range slices.Concat(zoneScenarios, regionScenarios) {
		names = append(names, s.name)
	}
	return append(names, scenarioFailover, scenarioSlowDisks, scenarioLoopback)
}

// looping has callers acquire and release free locks without a pause.
func looping(callers int) workload {
	return func(ctx context.Context, t *turn) error {
		return t.loop(ctx, callers, func(ctx context.Context, _ int) error {
			start := time.Now()
			held, err := t.client.lock(ctx, newLockName())
			if err != nil {
				return err
			}
			t.record(start)
			defer t.record(time.Now())
			return held.release(ctx)
		})
	}
}

// poissonWrites makes each arrival release a lock if one is held, and acquire one otherwise.
func poissonWrites(perSecond float64) workload {
	return func(ctx context.Context, t *turn) error {
		locks := make(chan heldLock, int(perSecond))
		return t.poisson(ctx, perSecond, func(ctx context.Context) error {
			select {
			case held := <-locks:
				return held.release(ctx)
			default:
			}
			held, err := t.client.lock(ctx, newLockName())
			if err != nil {
				return err
			}
			select {
			case locks <- held:
			default: // the end of the session releases it
			}
			return nil
		})
	}
}

func poissonReads(perSecond float64) workload {
	return func(ctx context.Context, t *turn) error {
		held, err := t.client.lock(ctx, newLockName())
		if err != nil {
			return err
		}
		return t.poisson(ctx, perSecond, held.check)
	}
}

// handOver measures from the call that releases a lock until the next of its waiters has it.
func handOver(ctx context.Context, t *turn) (err error) {
	var clients [6]locker // callers of one etcd session would share the lock
	for i := range clients {
		if clients[i], err = t.cluster.connect(ctx, t.target); err != nil {
			return err
		}
		defer clients[i].close(ctx)
	}
	name := newLockName()
	var released atomic.Pointer[time.Time]
	return t.loop(ctx, len(clients), func(ctx context.Context, caller int) error {
		held, err := clients[caller].lock(ctx, name)
		if err != nil {
			return err
		}
		if start := released.Load(); start != nil {
			t.record(*start)
		}
		time.Sleep(t.commit / 2) // the previous holder's next acquire is then in flight
		released.Store(new(time.Now()))
		return held.release(ctx)
	})
}

// randomPause keeps callers out of step with each other and with the servers' timers.
func randomPause() time.Duration { return rand.N(20 * time.Millisecond) }

// watchGrants measures from an acquire at the leader to its event, on a quiet cluster.
func watchGrants(ctx context.Context, t *turn) error {
	writer, err := t.cluster.connect(ctx, t.leader)
	if err != nil {
		return err
	}
	defer writer.close(ctx)
	watching, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	prefix, events := newLockName(), make(chan string)
	var started atomic.Bool
	go func() {
		stop(t.client.watch(watching, prefix, func(name string) {
			started.Store(true)
			select {
			case events <- name:
			case <-watching.Done():
			}
		}))
	}()
	for !started.Load() { // only an event shows that the watch is in place
		if _, err := writer.lock(watching, prefix+newLockName()); err != nil {
			return err
		}
	}
	return t.loop(watching, 1, func(ctx context.Context, _ int) error {
		name, start, replied := prefix+newLockName(), time.Now(), make(chan struct{})
		go func() { // the event may precede the reply
			defer close(replied)
			if _, err := writer.lock(ctx, name); err != nil {
				stop(err)
			}
		}()
		for seen := ""; seen != name; {
			select {
			case seen = <-events:
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		}
		t.record(start)
		<-replied
		return testkit.Sleep(ctx, 2*t.commit+randomPause())
	})
}

func poissonSetNX(perSecond float64) workload {
	return func(ctx context.Context, t *turn) error {
		conn, err := dialShared(t.target.client.Address, t.cluster.servers.App)
		if err != nil {
			return err
		}
		defer conn.Close()
		return t.poisson(ctx, perSecond, func(ctx context.Context) error {
			// The TTL is long, so that the keys do not expire during another turn.
			set := conn.B().Set().Key(newLockName()).Value("owner").Nx().Px(time.Hour)
			return conn.Do(ctx, set.Build()).Error()
		})
	}
}

func poissonSeparateSetNX(perSecond float64) workload {
	return func(ctx context.Context, t *turn) error {
		conn, err := dialSeparateWriter(t.target.client.Address, t.cluster.servers.App)
		if err != nil {
			return err
		}
		defer conn.close()
		return t.poisson(ctx, perSecond, func(ctx context.Context) error {
			_, err := conn.setNX(ctx, newLockName(), "owner", time.Hour)
			return err
		})
	}
}

// tryRueidislock has callers try free locks through one locker with its default timeout.
func tryRueidislock(callers int) workload {
	return func(ctx context.Context, t *turn) error {
		options := sharedOptions(t.target.client.Address, t.cluster.servers.App)
		locks, err := rueidislock.NewLocker(rueidislock.LockerOption{ClientOption: options})
		if err != nil {
			return err
		}
		defer locks.Close()
		return t.loop(ctx, callers, func(ctx context.Context, _ int) error {
			start := time.Now()
			_, release, err := locks.TryWithContext(ctx, newLockName())
			if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, rueidislock.ErrNotLocked) {
				t.recordRefusal(start)
				return nil
			}
			if err != nil {
				return err
			}
			t.record(start)
			defer release()
			return testkit.Sleep(ctx, randomPause())
		})
	}
}
