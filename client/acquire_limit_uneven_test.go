package client

import (
	"testing"
	"time"
)

func TestUnevenCommitsFailNoCallBelowCapacity(t *testing.T) {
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
	withLoadedCluster(t, farCluster, 1, func(t *testing.T, c *loadedCluster) {
		short := make(chan *offeredJobs)
		go func() { short <- c.offer(100, 8*time.Second, 25*time.Millisecond) }()
		c.offer(10, 8*time.Second, 100*time.Millisecond).wantAll(t, 74*time.Millisecond)
		(<-short).Wait()
	})
}

// An acquire takes one to two syncs, so this deadline fails a fifth of the calls at any load.
func TestDeadlineBelowTwoSyncsIsNotTakenForOverload(t *testing.T) {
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

// In both cases, twice the base delay is more than the callers allow.
func TestPeakIsLimitedDespiteLongBaseDelay(t *testing.T) {
	const capacity, deadline, delay = 150, 300 * time.Millisecond, 180 * time.Millisecond
	for _, first := range []clusterTiming{{sync: delay}, {link: delay}} {
		first.capacity = capacity
		usual := clusterTiming{capacity: capacity, link: first.link}
		withLoadedCluster(t, usual, 2, func(t *testing.T, c *loadedCluster) {
			c.offer(capacity/2, 3*time.Second, deadline)
			c.setTiming(first)
			c.offer(2*capacity, 50*time.Millisecond, deadline)
			c.setTiming(usual)
			c.offer(2*capacity, 5*time.Second, deadline)
			late := c.offer(2*capacity, 5*time.Second, deadline)
			late.Wait()
			if useful := 100 * late.done.Load() / (5 * capacity); useful < 50 {
				t.Errorf("%+v: useful work is %d %% of the capacity", first, useful)
			}
		})
	}
}
