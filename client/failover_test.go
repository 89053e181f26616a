package client_test

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/internal/testkit/testsize"
)

func TestShortDeadlinesLeaveFailedNode(t *testing.T) {
	t.Parallel()
	for name, fail := range map[string]func(*faultTest){
		"hung":     func(f *faultTest) { f.links.hang(f.follower) },
		"isolated": func(f *faultTest) { f.cluster.Isolate(result(strconv.Atoi(f.follower))) },
	} {
		withFaults(t, func(t *testing.T, f *faultTest) {
			fail(f)
			for i := range 12 {
				ctx := timeout(t, 500*time.Millisecond)
				if _, err := f.subject.TryLease(ctx, fmt.Sprint("job", i), time.Minute); err == nil {
					return
				}
				<-ctx.Done()
			}
			t.Errorf("the client stayed with the %s node", name)
		})
	}
}

func TestIdleWaiterLeavesHungNode(t *testing.T) {
	t.Parallel()
	withFaults(t, func(t *testing.T, f *faultTest) {
		first := result(f.session(f.other, time.Hour).Lock(t.Context(), "job"))
		time.AfterFunc(time.Second, func() {
			f.links.hang(f.follower)
			first.ReleaseLater()
		})
		ctx, cancel := context.WithCancel(t.Context())
		defer time.AfterFunc(12*time.Second, cancel).Stop()
		result(f.session(f.subject, time.Hour).Lock(ctx, "job"))
	})
}

// observe keeps the latest value of an election's leader.
func observe(t *testing.T, election *client.Election) *atomic.Value {
	var latest atomic.Value
	go func() {
		for leader, err := range election.Observe(t.Context()) {
			if err == nil {
				latest.Store(leader.Value)
			}
		}
	}()
	time.Sleep(time.Second)
	return &latest
}

// firstEvent delivers the error, if any, of the first result of a watch.
func firstEvent(t *testing.T, c *client.Client, name string) <-chan error {
	first, ctx := make(chan error, 1), timeout(t, time.Minute)
	go func() {
		for _, err := range c.Watch(ctx, client.WatchOptions{Names: []string{name}}) {
			first <- err
			return
		}
	}()
	time.Sleep(time.Second)
	return first
}

func TestObserverAndRouterLeaveHungNode(t *testing.T) {
	t.Parallel()
	withFaultsFor(t, featureUser, func(t *testing.T, f *faultTest) {
		ctx, pool := t.Context(), f.other.Pool("job:views")
		result(pool.Create(ctx, client.PoolSettings{Partitions: 4}))
		router := result(f.subject.Pool("job:views").Router(ctx))
		leader := observe(t, f.subject.Election("job:scheduler"))
		f.links.hang(f.follower)
		result(f.other.Election("job:scheduler").Campaign(ctx, f.session(f.other, time.Minute), "b"))
		result(pool.Join(ctx, client.WorkerConfig{ID: "w"}, nil))
		time.Sleep(5 * time.Second)
		if leader.Load() != "b" || len(router.Members()) != 1 {
			t.Errorf("the leader is %q and the members are %v", leader.Load(), router.Members())
		}
	})
}

func TestQuietWatchResumesInBusyCluster(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	withFaultsFor(t, watchUser, func(t *testing.T, f *faultTest) {
		first, session := firstEvent(t, f.subject, "job:quiet"), f.session(f.other, time.Hour)
		names := make([]string, client.MaxNames)
		for i := range names {
			names[i] = strconv.Itoa(i)
		}
		for range 35 { // more events than a node retains
			must(result(session.MultiLock(names).Lock(t.Context())).Release(t.Context()))
			time.Sleep(200 * time.Millisecond)
		}
		f.kill(result(strconv.Atoi(f.follower)))
		result(session.Lock(t.Context(), "job:quiet"))
		if err := <-first; err != nil {
			t.Error(err)
		}
	})
}

func TestNewClusterEndsLocksRoutersAndWatches(t *testing.T) {
	t.Parallel()
	withFaultsFor(t, featureUser, func(t *testing.T, f *faultTest) {
		ctx, pool := t.Context(), f.subject.Pool("job:views")
		result(pool.Create(ctx, client.PoolSettings{Partitions: 4}))
		router := result(pool.Router(ctx))
		held := result(f.session(f.subject, time.Hour).Lock(ctx, "job"))
		lease := result(f.subject.TryLease(ctx, "job:lease", time.Hour))
		first, leader := firstEvent(t, f.subject, "job:quiet"), observe(t, f.subject.Election("job:boss"))

		next := startServedFor(t, featureUser)
		defer next.stop()
		f.links.nodes.Store(next)
		for i := range 3 {
			f.closeDoor(i)
		}
		result(f.subject.Election("job:boss").Campaign(ctx, f.session(f.subject, time.Hour), "new"))
		for _, lock := range []context.Context{held.Context(), lease.Context()} {
			if cause := context.Cause(lock); !errors.Is(cause, client.ErrLost) {
				t.Errorf("a lock of the old cluster has the cause %v", cause)
			}
		}
		time.Sleep(2 * time.Second)
		if _, changed := errors.AsType[*client.PoolChangedError](router.Err()); !changed {
			t.Errorf("the router has the error %v", router.Err())
		}
		if _, gap := errors.AsType[*client.GapError](<-first); !gap {
			t.Error("the watch reported no gap")
		}
		if leader.Load() != "new" {
			t.Errorf("the observer sees %q", leader.Load())
		}
	})
}

func TestClientPrefersLeader(t *testing.T) {
	t.Parallel()
	withFaultsFor(t, infoUser, func(t *testing.T, f *faultTest) {
		ctx, c := t.Context(), f.faultyClient(false)
		defer closeClient(t, c)
		atLeader := func(c *client.Client) bool {
			info := result(c.Do(timeout(t, 100*time.Millisecond), "INFO", "coordd"))
			return strings.Contains(string(info.Text), "raft_role:leader")
		}
		synctest.Wait()
		if !atLeader(c) || atLeader(f.subject) {
			t.Errorf("at the leader: %t, and %t with IgnoreLeader", atLeader(c), atLeader(f.subject))
		}

		session := f.session(c, time.Minute)
		first := result(session.Lock(ctx, "job"))
		time.AfterFunc(time.Second, func() { result(f.other.Do(ctx, "COORDD.TRANSFER")) })
		time.AfterFunc(12*time.Second, first.ReleaseLater)
		result(session.Lock(timeout(t, time.Minute), "job")) // the wait moves too
		if !atLeader(c) {
			t.Error("the client did not follow the new leader")
		}

		f.links.hang(strconv.Itoa(f.cluster.Leader()))
		time.Sleep(11 * time.Second)
		for range 140 {
			time.Sleep(500 * time.Millisecond)
			if atLeader(c) {
				t.Fatal("the client uses a leader that it cannot reach")
			}
		}
	})
}

func TestPositionAdvancesWithoutEvents(t *testing.T) {
	t.Parallel()
	withFaults(t, func(t *testing.T, f *faultTest) {
		read := func(from string) string {
			position, _ := result(f.other.Do(t.Context(), "EVENTS.READ", from)).Lookup("position")
			return string(position.Text)
		}
		f.session(f.other, time.Second) // its keepalives are entries without events
		before := read("$")
		time.Sleep(time.Second)
		if read(before) == before {
			t.Errorf("the position is still %s", before)
		}
	})
}

// The wait cannot be repeated elsewhere, because it may have been granted.
func TestLeaseWaitFailsAtHungNode(t *testing.T) {
	t.Parallel()
	withFaults(t, func(t *testing.T, f *faultTest) {
		result(f.other.TryLease(t.Context(), "job", time.Hour))
		time.AfterFunc(30*time.Second, func() { f.links.hang(f.follower) })
		ctx, began := timeout(t, 50*time.Second), time.Now()
		_, err := f.subject.Lease(ctx, "job", time.Second)
		if err == nil || client.Definite(err) || ctx.Err() != nil || time.Since(began) < 30*time.Second {
			t.Errorf("Lease returned %v after %v", err, time.Since(began))
		}
	})
}
