package client_test

import (
	"fmt"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/internal/testkit/testsize"
)

// atLeader returns a client with default options that is connected to the leader, and the leader.
func (f *faultTest) atLeader() (*client.Client, int) {
	c := f.faultyClient(false)
	time.Sleep(10 * time.Second)
	return c, f.cluster.AwaitLeader(-1)
}

// awaitGrant returns how long it takes until a node other than the given one grants a lease.
func (f *faultTest) awaitGrant(except int) time.Duration {
	began := time.Now()
	probe := f.clientWith(func(o *client.Options) {
		o.Endpoints, o.IgnoreLeader = []string{strconv.Itoa((except + 1) % 3)}, true
	})
	defer closeClient(f.t, probe)
	result(probe.TryLease(f.t.Context(), "job:probe", time.Minute))
	return time.Since(began)
}

func TestCallsFollowClusterAfterSilentLeader(t *testing.T) {
	t.Parallel()
	for _, frozen := range []bool{false, true} {
		withFaultsFor(t, featureUser, func(t *testing.T, f *faultTest) {
			c, leader := f.atLeader()
			defer closeClient(t, c)
			ctx, session := t.Context(), f.session(c, client.DefaultSessionTTL)
			long, short := result(session.Lock(ctx, "job:long")), result(session.Lock(ctx, "job:short"))
			pool := c.Pool("job:views")
			result(f.other.Pool("job:views").Create(ctx, client.PoolSettings{Partitions: 4}))
			f.cluster.Isolate(leader)
			if frozen {
				f.links.hang(strconv.Itoa(leader))
			}
			began, outage := time.Now(), make(chan time.Duration, 1)
			go func() { outage <- f.awaitGrant(leader) }()
			limit := sync.OnceValue(func() time.Duration { return <-outage + 500*time.Millisecond })
			var callers sync.WaitGroup
			for name, call := range map[string]func() error{
				"lock":    func() error { _, err := session.Lock(ctx, "job:new"); return err },
				"release": func() error { return short.Release(ctx) },
				"pool":    func() error { _, err := pool.Info(ctx); return err },
				"campaign": func() error {
					_, err := c.Election("job:scheduler").Campaign(ctx, session, "me")
					return err
				},
			} {
				callers.Go(func() {
					err := call()
					if took := time.Since(began); err != nil || took > limit() {
						t.Errorf("frozen %v: %s took %v, want at most %v: %v", frozen, name, took, limit(), err)
					}
				})
			}
			callers.Wait()
			time.Sleep(3 * client.DefaultSessionTTL)
			if long.Context().Err() != nil {
				t.Errorf("frozen %v: the long lock was lost", frozen)
			}
		})
	}
}

func TestObserverAndRouterFollowClusterAfterSilentLeader(t *testing.T) {
	t.Parallel()
	withFaultsFor(t, featureUser, func(t *testing.T, f *faultTest) {
		c, leader := f.atLeader()
		defer closeClient(t, c)
		ctx, pool := t.Context(), f.subject.Pool("job:views") // subject stays at a follower
		result(f.other.Pool("job:views").Create(ctx, client.PoolSettings{Partitions: 4}))
		router := result(c.Pool("job:views").Router(ctx))
		observed := observe(t, c.Election("job:scheduler"))
		time.Sleep(900 * time.Millisecond) // the next heartbeat is almost due
		f.cluster.Isolate(leader)
		f.links.hang(strconv.Itoa(leader))
		result(f.subject.Election("job:scheduler").Campaign(ctx, f.session(f.subject, time.Minute), "b"))
		result(pool.Join(ctx, client.WorkerConfig{ID: "w"}, nil))
		time.Sleep(750 * time.Millisecond)
		if observed.Load() != "b" || len(router.Members()) != 1 {
			t.Errorf("the leader is %q and the members are %v", observed.Load(), router.Members())
		}
	})
}

func TestCallsLeaveFollowerThatIsNotReady(t *testing.T) {
	t.Parallel()
	withFaultsFor(t, infoUser, func(t *testing.T, f *faultTest) {
		c := f.clientWith(func(o *client.Options) {
			o.Endpoints = []string{f.follower, strconv.Itoa(f.cluster.Leader())}
			o.IgnoreLeader, o.AttemptTimeout, o.Dialer = true, time.Hour, f.faultyDial
		})
		defer closeClient(t, c)
		session := f.session(c, time.Hour)
		f.cluster.Isolate(result(strconv.Atoi(f.follower)))
		f.links.hang(f.follower)
		if _, err := session.Lock(timeout(t, 4750*time.Millisecond), "job"); err != nil {
			t.Error(err)
		}
	})
}

func TestSlowLinkMovesNoClient(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	const ms = time.Millisecond
	for _, delay := range []time.Duration{100 * ms, 400 * ms, time.Second} {
		withFaultsFor(t, infoUser, func(t *testing.T, f *faultTest) {
			leader := strconv.Itoa(f.cluster.Leader())
			c := f.clientWith(func(o *client.Options) {
				o.Dialer = f.faultyDial
				o.Endpoints = []string{leader, f.follower}
				o.Hooks = &client.Hooks{Reconnected: func(event client.ReconnectEvent) {
					t.Errorf("a delay of %v moved the client: %+v", delay, event)
				}}
			})
			defer closeClient(t, c)
			session := f.session(c, time.Hour)
			f.links.delay(func(endpoint string, _ []byte) time.Duration {
				if endpoint == leader {
					return delay
				}
				return 0
			})
			for i := range 30 {
				must(result(session.Lock(t.Context(), fmt.Sprint("job", i))).Release(t.Context()))
			}
		})
	}
}
