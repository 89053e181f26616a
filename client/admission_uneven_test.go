package client

import (
	"strconv"
	"testing"
	"time"
)

func TestUnevenCommitsFailNoCallBelowCapacity(t *testing.T) {
	t.Parallel()
	uneven := clusterTiming{sync: 5 * time.Millisecond, jitter: 400 * time.Millisecond}
	t.Run("bursts", func(t *testing.T) {
		withLoadedCluster(t, uneven, 1, func(t *testing.T, c *loadedCluster) {
			var all []*offeredJobs
			for range 8 {
				all = append(all, c.burst(100, time.Second), c.offer(10, time.Second, time.Second))
			}
			for _, jobs := range all {
				jobs.wantAll(t, time.Second)
			}
		})
	})
	t.Run("more load", func(t *testing.T) {
		withLoadedCluster(t, uneven, 1, func(t *testing.T, c *loadedCluster) {
			c.offer(5, 10*time.Second, time.Second)
			c.offer(100, 8*time.Second, time.Second).wantAll(t, time.Second)
		})
	})
}

func TestShortDeadlinesDoNotHoldBackOtherCallers(t *testing.T) {
	t.Parallel()
	withLoadedCluster(t, farCluster, 1, func(t *testing.T, c *loadedCluster) {
		short := make(chan *offeredJobs)
		go func() { short <- c.offer(100, 8*time.Second, 25*time.Millisecond) }()
		c.offer(10, 8*time.Second, 100*time.Millisecond).wantAll(t, 74*time.Millisecond)
		(<-short).Wait()
	})
}

// Together, the callers exceed the capacity. Those with long deadlines alone do not.
func TestCallersThatCannotSucceedTakeNoTurns(t *testing.T) {
	t.Parallel()
	const long = 2 * time.Second
	for _, short := range []time.Duration{10 * time.Millisecond, 100 * time.Millisecond} {
		withLoadedCluster(t, clusterTiming{capacity: 300}, 1, func(t *testing.T, c *loadedCluster) {
			c.offer(100, 2*time.Second, long)
			var impatient offeredJobs
			impatient.Go(func() {
				for i := range 2000 {
					impatient.start(c.sessions[0], strconv.Itoa(i), short)
					time.Sleep(5 * time.Millisecond)
				}
			})
			c.offer(200, 10*time.Second, long).wantAll(t, long)
			impatient.Wait()
		})
	}
}

// An acquire takes one to two syncs, so this deadline fails a fifth of the calls at any load.
func TestDeadlineBelowTwoSyncsIsNotTakenForOverload(t *testing.T) {
	t.Parallel()
	const deadline = 1080 * time.Millisecond
	slow := clusterTiming{sync: 600 * time.Millisecond}
	withLoadedCluster(t, slow, 1, func(t *testing.T, c *loadedCluster) {
		c.offer(5, 10*time.Second, deadline)
		jobs := c.offer(100, 8*time.Second, deadline)
		jobs.Wait()
		if done, failed := jobs.done.Load(), jobs.failed.Load(); failed > (done+failed)/4 {
			t.Errorf("%d of %d calls failed", failed, done+failed)
		}
	})
}

// These deadlines are so tight that some calls fail at any load. Such failures must not keep the
// limit of an earlier peak in place.
func TestLimitEndsAlthoughSomeRepliesAreLate(t *testing.T) {
	t.Parallel()
	const ms, rate, period = time.Millisecond, 30, 12 * time.Second
	for deadline, timing := range map[time.Duration]clusterTiming{
		300 * ms: {link: 150 * ms, sync: 70 * ms},
		967 * ms: {link: 70 * ms, sync: 200 * ms, jitter: 400 * ms},
	} {
		withLoadedCluster(t, timing, 1, func(t *testing.T, c *loadedCluster) {
			before, overloaded := c.offer(rate, period, deadline), timing
			overloaded.capacity = 50
			c.setTiming(overloaded)
			c.offer(100, 2*time.Second, deadline)
			c.setTiming(timing)
			c.offer(rate, 5*time.Second, deadline)
			after := c.offer(rate, period, deadline)
			after.Wait()
			if got, usual := after.done.Load(), before.done.Load(); got < usual*3/4 {
				t.Errorf("%+v: %d calls succeed after the peak, and %d before it", timing, got, usual)
			}
		})
	}
}
