package client

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coordd/coordd/client/internal/conn"
	"github.com/coordd/coordd/internal/testkit/testsize"
)

var (
	fastCluster = clusterTiming{sync: 2 * time.Millisecond}
	farCluster  = clusterTiming{sync: 2 * time.Millisecond, link: 70 * time.Millisecond}
	slowDisks   = clusterTiming{sync: 600 * time.Millisecond}
)

func TestPeakKeepsUsefulWorkAndEnds(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, test := range []struct {
		capacity, clients int
		peak              float64
		timeout, link     time.Duration
	}{
		{300, 2, 1.2, 300 * time.Millisecond, 0},
		{300, 2, 5, 300 * time.Millisecond, 0},
		{300, 20, 2, 300 * time.Millisecond, 0},
		{300, 20, 2, time.Second, 0},
		{300, 20, 2, time.Second, 70 * time.Millisecond},
		{1000, 1, 1.5, 300 * time.Millisecond, 40 * time.Millisecond},
		{300, 1, 1.5, 300 * time.Millisecond, 90 * time.Millisecond},
		{300, 50, 1.2, time.Second, 0},
		{300, 50, 5, time.Second, 0},
		{200, 20, 5, 5 * time.Second, 0},
		{30, 2, 2, time.Second, 0},
		{1500, 1, 2, 300 * time.Millisecond, 0},
	} {
		testsize.Sample(t, fmt.Sprint(test), func(t *testing.T) {
			if testing.Short() && test.capacity > 1000 {
				t.Skip("too slow for the race detector")
			}
			timing := clusterTiming{capacity: test.capacity, link: test.link}
			withLoadedCluster(t, timing, test.clients, func(t *testing.T, c *loadedCluster) {
				normal, peak := test.capacity/2, int(test.peak*float64(test.capacity))
				c.offer(normal, 3*time.Second, test.timeout)
				c.offer(peak, 5*time.Second, test.timeout)
				late := c.offer(peak, 5*time.Second, test.timeout)
				c.offer(normal, 2*time.Second, test.timeout)
				c.offer(normal, 2*time.Second, test.timeout).wantAll(t, test.timeout)
				late.Wait()
				useful := 100 * int(late.done.Load()) / (5 * test.capacity)
				t.Logf("useful work: %d %% of the capacity", useful)
				if useful < 70 {
					t.Error("want at least 70 %")
				}
			})
		})
	}
}

func TestBatchKeepsItsRateWhenDisksBecomeSlow(t *testing.T) {
	t.Parallel()
	withLoadedCluster(t, clusterTiming{capacity: 200}, 1, func(t *testing.T, c *loadedCluster) {
		jobs := c.offer(1000, 5*time.Second, 0)
		c.setTiming(slowDisks)
		jobs.wantAll(t, 30*time.Second)
	})
}

// Every limit on the latency is what the cluster itself needs, so no caller has been held back.
func TestSlowClusterIsNotTakenForOverloaded(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	uneven := clusterTiming{sync: 100 * time.Millisecond, jitter: 500 * time.Millisecond}
	for name, test := range map[string]struct{ before, after clusterTiming }{
		"far":                 {farCluster, farCluster},
		"becomes far":         {fastCluster, farCluster},
		"slow disks":          {slowDisks, slowDisks},
		"disks become slow":   {fastCluster, slowDisks},
		"far, then slow":      {farCluster, slowDisks},
		"disks become uneven": {fastCluster, uneven},
	} {
		latency := 2*(test.after.sync+test.after.jitter) + test.after.link
		for _, timeout := range []time.Duration{0, latency * 5 / 4, 3 * latency} {
			for _, rate := range []int{2, 20, 200} {
				testsize.Sample(t, fmt.Sprint(name, "/", timeout, "/", rate), func(t *testing.T) {
					withLoadedCluster(t, test.before, 1, func(t *testing.T, c *loadedCluster) {
						c.offer(rate, 2*time.Second, timeout)
						c.setTiming(test.after)
						steady := c.offer(rate, 8*time.Second, timeout)
						c.burst(300, timeout).wantAll(t, latency)
						steady.wantAll(t, latency)
					})
				})
			}
		}
	}
}

// The nodes signal, but only their disks cause the delay.
func TestSlowDisksAtStarvedNodesFailNoCall(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	slow := clusterTiming{sync: 300 * time.Millisecond, starved: true}
	for _, test := range []struct {
		before       clusterTiming
		timeout, ttl time.Duration
	}{
		{slow, time.Second, time.Minute},
		{slow, 5 * time.Second, 3 * time.Second},
		{fastCluster, 5 * time.Second, 3 * time.Second},
	} {
		withLoadedCluster(t, test.before, 1, func(t *testing.T, c *loadedCluster) {
			openSession(t, c.clients[0], test.ttl)
			c.offer(300, 3*time.Second, test.timeout)
			c.setTiming(slow)
			c.offer(300, 15*time.Second, test.timeout).wantAll(t, test.timeout)
		})
	}
}

func TestFirstBurstIsNotHeldBack(t *testing.T) {
	t.Parallel()
	withLoadedCluster(t, slowDisks, 1, func(t *testing.T, c *loadedCluster) {
		c.burst(1000, time.Second).wantAll(t, slowDisks.sync)
	})
}

// To a client, a failover is one very long commit.
func TestCallsAfterStallAreNotHeldBack(t *testing.T) {
	t.Parallel()
	for _, stall := range []time.Duration{150 * time.Millisecond, 1500 * time.Millisecond} {
		withLoadedCluster(t, farCluster, 1, func(t *testing.T, c *loadedCluster) {
			const timeout, latency = 100 * time.Millisecond, 74 * time.Millisecond
			c.offer(200, time.Second, timeout)
			c.setTiming(clusterTiming{sync: stall, link: farCluster.link})
			c.offer(200, 20*time.Millisecond, timeout)
			c.setTiming(farCluster)
			c.offer(200, stall, timeout)
			after := c.offer(200, latency, timeout)
			c.burst(300, timeout).wantAll(t, latency)
			after.wantAll(t, latency)
		})
	}
}

func TestLimitEndsWithOverload(t *testing.T) {
	t.Parallel()
	for _, rate := range []int{0, 50} {
		withLoadedCluster(t, clusterTiming{capacity: 100}, 1, func(t *testing.T, c *loadedCluster) {
			c.offer(300, 5*time.Second, time.Second).Wait()
			c.setTiming(farCluster)
			if rate == 0 {
				time.Sleep(time.Second)
			} else { // the window outlasts the last signal by a few round trips
				first := c.offer(rate, time.Second, time.Second)
				defer first.wantAll(t, 2*74*time.Millisecond)
				c.offer(rate, time.Second, 100*time.Millisecond).wantAll(t, 74*time.Millisecond)
			}
			c.burst(500, 100*time.Millisecond).wantAll(t, 74*time.Millisecond)
		})
	}
}

// To a client, a gradual rise looks like a growing queue.
func TestGraduallySlowerRepliesFailNoCall(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, test := range []struct{ delay, timeout, ttl time.Duration }{
		{840 * time.Millisecond, time.Second, time.Minute},
		{1400 * time.Millisecond, 5 * time.Second, time.Minute},
		{430 * time.Millisecond, 5 * time.Second, 3 * time.Second},
	} {
		for _, rate := range []int{3, 25, 250} {
			withLoadedCluster(t, fastCluster, 1, func(t *testing.T, c *loadedCluster) {
				openSession(t, c.clients[0], test.ttl)
				all := []*offeredJobs{c.offer(rate, 3*time.Second, test.timeout)}
				for step := range time.Duration(30) {
					c.setTiming(clusterTiming{link: test.delay * (step + 1) / 30})
					all = append(all, c.offer(rate, 100*time.Millisecond, test.timeout))
				}
				for _, jobs := range append(all, c.offer(rate, 10*time.Second, test.timeout)) {
					jobs.wantAll(t, test.delay)
				}
			})
		}
	}
}

func TestOwnAcquiresDoNotStarveKeepalivesOrReleases(t *testing.T) {
	t.Parallel()
	withLoadedCluster(t, clusterTiming{capacity: 100}, 1, func(t *testing.T, c *loadedCluster) {
		short := openSession(t, c.clients[0], 3*time.Second)
		c.offer(50, time.Second, 0)
		jobs := c.offer(300, 10*time.Second, 0)
		jobs.wantAll(t, 25*time.Second)
		slowest := time.Duration(jobs.slowestUnlock.Load())
		if cause := context.Cause(short.Context()); cause != nil || slowest > time.Second {
			t.Errorf("the slowest release took %v; the other session: %v", slowest, cause)
		}
	})
}

func TestBatchFinishesBesideAnotherSession(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, callers := range []int{conn.MaxInFlight, conn.MaxInFlight + 1, 5000, 50_000} {
		if testing.Short() && callers > 5000 {
			continue // too many goroutines for the race detector
		}
		withLoadedCluster(t, clusterTiming{capacity: 5000}, 1, func(t *testing.T, c *loadedCluster) {
			other := openSession(t, c.clients[0], time.Minute)
			batch := c.burst(callers, 0)
			time.Sleep(time.Millisecond)
			var single offeredJobs
			single.start(other, "other", 0)
			single.wantAll(t, 500*time.Millisecond)
			batch.wantAll(t, time.Duration(callers)*time.Second/4900)
		})
	}
}

func TestBatchDoesNotStarveHandlers(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, workers := range []int{80, 800, 8000} {
		for _, timeout := range []time.Duration{0, time.Minute} {
			withLoadedCluster(t, clusterTiming{capacity: 500}, 1, func(t *testing.T, c *loadedCluster) {
				openSession(t, c.clients[0], 3*time.Second)
				var batch sync.WaitGroup
				end := time.Now().Add(10 * time.Second)
				for i := range workers {
					batch.Go(func() {
						for time.Now().Before(end) {
							var job offeredJobs
							job.start(c.sessions[0], fmt.Sprint("batch", i), timeout)
							job.wantAll(t, 30*time.Second)
						}
					})
				}
				time.Sleep(5 * time.Second) // its first acquires were sent before any signal
				c.offer(20, 5*time.Second, time.Second).wantAll(t, time.Second)
				batch.Wait()
			})
		}
	}
}

// The requests that arrive during a pause of the process are a burst, and the replies look late.
func TestCallsAfterPauseAreNotHeldBack(t *testing.T) {
	t.Parallel()
	withLoadedCluster(t, farCluster, 1, func(t *testing.T, c *loadedCluster) {
		const timeout, latency = 500 * time.Millisecond, 74 * time.Millisecond
		for range 10 {
			c.offer(100, time.Second, timeout).Wait()
			c.setTiming(clusterTiming{link: time.Second})
			c.burst(7, timeout)
			time.Sleep(time.Millisecond)
			c.setTiming(farCluster)
			time.Sleep(time.Second)
			arrived := c.burst(100, timeout)
			c.offer(100, time.Second, timeout).wantAll(t, latency)
			arrived.wantAll(t, latency)
		}
	})
}

func TestHookReportsTheTimeHeldBack(t *testing.T) {
	t.Parallel()
	for _, older := range []bool{false, true} {
		timing := clusterTiming{capacity: 100, older: older}
		withLoadedCluster(t, timing, 1, func(t *testing.T, c *loadedCluster) {
			var longest, overloaded atomic.Int64
			c.clients[0].observer = observe(nil, &Hooks{
				Acquired: func(_ context.Context, e AcquireEvent) {
					raiseTo(&longest, e.HeldBack)
					if errors.Is(e.Err, ErrOverloaded) && e.HeldBack == e.Took {
						overloaded.Add(1)
					}
				},
			})
			c.offer(200, 1500*time.Millisecond, 600*time.Millisecond).Wait()
			if (longest.Load() == 0) != older || (overloaded.Load() == 0) != older {
				t.Errorf("older nodes %t: %d calls were held back until their deadline, one for %v",
					older, overloaded.Load(), time.Duration(longest.Load()))
			}
		})
	}
}

func TestLateKeepaliveStopsAcquiresUntilItIsAnswered(t *testing.T) {
	t.Parallel()
	withLoadedCluster(t, clusterTiming{}, 1, func(t *testing.T, c *loadedCluster) {
		time.Sleep(3 * time.Second) // the keepalive is due at 3.3 s, and late at 5 s
		c.setTiming(clusterTiming{sync: 3 * time.Second})
		c.offer(200, 20*time.Millisecond, 0)
		c.setTiming(clusterTiming{})
		jobs := c.burst(conn.MaxInFlight+100, 0)
		time.Sleep(time.Second)
		before := len(c.requests)
		time.Sleep(1900 * time.Millisecond)
		if sent := len(c.requests) - before; sent > 10 {
			t.Errorf("%d requests were sent after the late keepalive", sent)
		}
		jobs.wantAll(t, 3100*time.Millisecond)
	})
}

func TestHeldBackCallersOfALockKeepTheirOrder(t *testing.T) {
	t.Parallel()
	withLoadedCluster(t, clusterTiming{capacity: 500}, 1, func(t *testing.T, c *loadedCluster) {
		var jobs offeredJobs
		for i := range 3000 {
			jobs.start(c.sessions[0], fmt.Sprint("job", i%7), time.Duration(i%3)*time.Minute,
				Owner(fmt.Sprintf("%04d", i)))
			time.Sleep(500 * time.Microsecond)
		}
		jobs.wantAll(t, time.Minute)
		last := map[string]string{}
		for _, request := range c.acquired {
			if request.owner <= last[request.name] {
				t.Fatalf("call %s has overtaken call %s", last[request.name], request.owner)
			}
			last[request.name] = request.owner
		}
	})
}

func TestHeldBackCallerCostsNothing(t *testing.T) {
	t.Parallel()
	for name, try := range map[string]func(context.Context, *loadedCluster) error{
		"TryLock": func(ctx context.Context, c *loadedCluster) error {
			_, err := c.sessions[0].TryLock(ctx, "job")
			return err
		},
		"TryLease": func(ctx context.Context, c *loadedCluster) error {
			_, err := c.clients[0].TryLease(ctx, "job", time.Minute)
			return err
		},
	} {
		withLoadedCluster(t, clusterTiming{capacity: 50}, 1, func(t *testing.T, c *loadedCluster) {
			const calls = 2000
			var unsent atomic.Int64
			var callers sync.WaitGroup
			for range calls {
				callers.Go(func() {
					ctx, cancel := context.WithTimeout(t.Context(), time.Second)
					defer cancel()
					err := try(ctx, c)
					if errors.Is(err, context.DeadlineExceeded) && Definite(err) &&
						errors.Is(err, ErrOverloaded) && isUnreachable(err) {
						unsent.Add(1)
					}
				})
				time.Sleep(3 * time.Millisecond)
			}
			callers.Wait()
			time.Sleep(5 * time.Second)
			c.mu.Lock()
			defer c.mu.Unlock()
			if n := int(unsent.Load()); n < calls/2 || n+len(c.acquired) != calls {
				t.Errorf("%s: of %d calls, %d failed definitely and %d reached the cluster",
					name, calls, n, len(c.acquired))
			}
		})
	}
}

func TestAcquiresAtHungNodeDoNotHoldBackOthers(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, cluster *fakeCluster, c *Client, session *Session) {
		first := c.conns.Current()
		cluster.script(func(endpoint string, _ []string) requestOutcome {
			if endpoint == first.Endpoint() {
				return ignored
			}
			return answered
		})
		var stuck, next offeredJobs
		for i := range conn.MaxInFlight {
			stuck.start(session, fmt.Sprint("job", i), 0)
		}
		time.Sleep(time.Second)
		c.conns.Leave(first) // as a late keepalive does
		next.start(session, "next", time.Second)
		next.wantAll(t, 0)
		stuck.wantAll(t, time.Minute)
	})
}
