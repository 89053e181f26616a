package raftnode_test

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/testkit/testsize"
	"github.com/coordd/coordd/raftnode/clustertest"
)

// withSyncDelays runs a test on a cluster with one node for each delay, the leader's first. The
// followers' disks become slow a moment after the leader's, and after a write that was still fast.
func withSyncDelays(t *testing.T, delaysMs []int, test func(*testing.T, *clustertest.Cluster)) {
	testsize.Sample(t, fmt.Sprint(delaysMs), func(t *testing.T) {
		options := clustertest.Options{Founded: true, Nodes: len(delaysMs)}
		inBubble(t, options, func(t *testing.T, c *clustertest.Cluster) {
			c.Do(0, set("before", "v"))
			time.Sleep(3 * time.Second)
			leader := c.Leader()
			for i, delay := range delaysMs {
				disk := c.Disk((leader + i) % c.Size())
				disk.SetSyncDelay(time.Duration(delay) * time.Millisecond)
				defer disk.SetSyncDelay(0)
				if i == 0 {
					go func() { _, _ = c.Try(leader, lease("held", "me", time.Hour)) }()
					time.Sleep(50 * time.Millisecond)
				}
			}
			test(t, c)
		})
	})
}

func TestSlowLeaderYieldsOnceToFasterMajority(t *testing.T) {
	t.Parallel()
	for _, delays := range [][]int{
		{500, 0, 0}, {900, 2, 10}, {800, 1, 1}, {1300, 1, 1}, {9000, 1, 1}, {900, 900, 1, 1, 1},
	} {
		withSyncDelays(t, delays, func(t *testing.T, c *clustertest.Cluster) {
			slow := c.Leader()
			term := c.Node(slow).Status().Term
			limit := 880 * time.Millisecond // 930 ms after the disk became slow; see maxCommitDelay
			for i := range 15 {
				start := time.Now()
				c.Do((slow+i)%c.Size(), set("key", "v"))
				if took := time.Since(start); took > limit {
					t.Errorf("write %d took %v", i, took)
				}
				limit = 100 * time.Millisecond
				time.Sleep(500 * time.Millisecond)
			}
			if got := c.Node(c.Leader()).Status().Term; got != term+1 {
				t.Errorf("the term went from %d to %d", term, got)
			}
		})
	}
}

// keepWriting starts a write every 40 ms, so that entries queue behind a slow one.
func keepWriting(c *clustertest.Cluster, duration time.Duration) {
	var writes sync.WaitGroup
	for end := time.Now().Add(duration); time.Now().Before(end); time.Sleep(40 * time.Millisecond) {
		writes.Go(func() { _, _ = c.Try(0, set("key", "v")) })
	}
	writes.Wait()
}

func TestSingleSlowSyncsCauseNoElection(t *testing.T) {
	t.Parallel()
	for _, pauseMs := range []time.Duration{80, 400, 800, 840} {
		withSyncDelays(t, []int{2, 2, 2}, func(t *testing.T, c *clustertest.Cluster) {
			leader, pause := c.Leader(), pauseMs*time.Millisecond
			term := c.Node(leader).Status().Term
			for _, busy := range []time.Duration{time.Millisecond, 2 * time.Second, pause, pause} {
				c.Disk(leader).SetSyncDelay(time.Hour)
				time.AfterFunc(pause, func() { c.Disk(leader).SetSyncDelay(2 * time.Millisecond) })
				keepWriting(c, busy)
				time.Sleep(4 * time.Second)
			}
			if got := c.Node(leader).Status().Term; got != term {
				t.Errorf("pauses of %v took the term from %d to %d", pause, term, got)
			}
		})
	}
}

// stallRepeatedly stalls a node's disk at the start of each period.
func stallRepeatedly(c *clustertest.Cluster, node int, stall, period time.Duration, times int) {
	for range times {
		c.Disk(node).SetSyncDelay(time.Hour)
		time.Sleep(stall)
		c.Disk(node).SetSyncDelay(2 * time.Millisecond)
		time.Sleep(period - stall)
	}
}

func TestLeaderYieldsIfStallsTakeMuchOfItsTime(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		stallMs, periodMs int
		times             int
		elections         uint64
	}{
		{700, 1000, 4, 1}, {700, 1000, 20, 1}, {700, 2000, 4, 1}, {800, 3000, 4, 1}, {500, 1000, 8, 1},
		{800, 1000, 2, 0}, {800, 4100, 6, 0}, {600, 3000, 8, 0}, {70, 100, 100, 0},
	} {
		withSyncDelays(t, []int{2, 2, 2}, func(t *testing.T, c *clustertest.Cluster) {
			leader, period := c.Leader(), time.Duration(test.periodMs)*time.Millisecond
			stall := time.Duration(test.stallMs) * time.Millisecond
			term := c.Node(leader).Status().Term
			var disk sync.WaitGroup
			disk.Go(func() { stallRepeatedly(c, leader, stall, period, test.times) })
			keepWriting(c, period*time.Duration(test.times))
			disk.Wait()
			if got := c.Node(c.Leader()).Status().Term - term; got != test.elections {
				t.Errorf("%d stalls of %d ms in every %v caused %d elections, want %d",
					test.times, test.stallMs, period, got, test.elections)
			}
		})
	}
}

// A leader with a short session hands over at the first stall, which is the upper limit here.
func TestStallsAtAllNodesCauseFewElections(t *testing.T) {
	t.Parallel()
	const stall, times = 700 * time.Millisecond, 15
	elections := func(period, offset time.Duration, ttlMs int64) (count uint64) {
		withSyncDelays(t, []int{2, 2, 2}, func(_ *testing.T, c *clustertest.Cluster) {
			leader := c.Leader()
			term := c.Node(leader).Status().Term
			var group sync.WaitGroup
			for i := range c.Size() {
				group.Go(func() {
					time.Sleep(time.Duration(i) * offset)
					stallRepeatedly(c, (leader+i)%c.Size(), stall, period, times)
				})
			}
			for range times {
				group.Go(func() { _, _ = c.Try(0, command.SessionOpen{TTLMilliseconds: ttlMs}) })
				keepWriting(c, period)
			}
			group.Wait()
			count = c.Node(c.Leader()).Status().Term - term
		})
		return count
	}
	if got := elections(time.Second, 0, 60_000); got != 0 {
		t.Errorf("simultaneous stalls caused %d elections", got)
	}
	const period = 2100 * time.Millisecond
	got, limit := elections(period, stall, 60_000), elections(period, stall, 4999)
	t.Logf("stalls in turn: %d elections, and %d with a short session", got, limit)
	if got > limit {
		t.Errorf("stalls in turn caused %d elections, want at most %d", got, limit)
	}
}

func TestLeaderWaitsForItsDiskOnlyIfAllSessionsCan(t *testing.T) {
	t.Parallel()
	for ttlMs, wantYield := range map[int64]bool{2000: true, 4999: true, 5000: false, 50_000: false} {
		withSyncDelays(t, []int{2, 2, 2}, func(t *testing.T, c *clustertest.Cluster) {
			yields := func() bool {
				leader, start := c.Leader(), time.Now()
				c.Disk(leader).SetSyncDelay(time.Hour)
				time.AfterFunc(800*time.Millisecond, func() { c.Disk(leader).SetSyncDelay(0) })
				c.Do((leader+1)%c.Size(), set("key", "v"))
				took := time.Since(start)
				time.Sleep(time.Second)
				if c.Leader() != leader && took > 600*time.Millisecond {
					t.Errorf("TTL %d ms: a write took %v despite the hand-over", ttlMs, took)
				}
				return c.Leader() != leader
			}
			c.Do(0, command.SessionOpen{TTLMilliseconds: ttlMs})
			if got := yields(); got != wantYield {
				t.Errorf("TTL %d ms: hand-over is %t, want %t", ttlMs, got, wantYield)
			}
			time.Sleep(15 * time.Second)
			if yields() {
				t.Errorf("TTL %d ms: hand-over although no short session is left", ttlMs)
			}
		})
	}
}

// An entry waits for two writes here, so it is late although each is shorter than the timeout.
func TestBusyLeaderWithModeratelySlowDiskYields(t *testing.T) {
	t.Parallel()
	for _, delays := range [][]int{{250, 1, 1}, {300, 1, 1}} {
		withSyncDelays(t, delays, func(t *testing.T, c *clustertest.Cluster) {
			slow := c.Leader()
			keepWriting(c, 3*time.Second)
			if c.Leader() == slow {
				t.Error("the slow node still leads")
			}
		})
	}
}

func TestLeaderStaysWithoutMuchFasterMajority(t *testing.T) {
	t.Parallel()
	for _, delays := range [][]int{
		{600, 600, 600}, {600, 200, 200}, {600, 600, 0}, {0, 600, 600}, {100, 0, 0},
		{600, 600, 600, 0, 0},
	} {
		withSyncDelays(t, delays, func(t *testing.T, c *clustertest.Cluster) {
			leader := c.Leader()
			term := c.Node(leader).Status().Term
			time.Sleep(time.Second)
			for range 8 {
				c.Do(leader, set("key", "v"))
			}
			if got := c.Node(leader).Status().Term; got != term {
				t.Errorf("the term went from %d to %d", term, got)
			}
		})
	}
}

func TestHungLeaderYieldsEvenToSlowMajority(t *testing.T) {
	t.Parallel()
	withSyncDelays(t, []int{9000, 400, 400}, func(t *testing.T, c *clustertest.Cluster) {
		follower := c.Node((c.Leader() + 1) % c.Size())
		term := follower.Status().Term
		time.Sleep(5 * time.Second)
		if follower.Status().Term == term {
			t.Error("the leader has kept its term")
		}
	})
}

// A read waits for the commit index, which may be that of a probe's entry.
func TestProbeDoesNotDelayReads(t *testing.T) {
	t.Parallel()
	for _, delays := range [][]int{{600, 150, 150}, {300, 80, 80}} {
		withSyncDelays(t, delays, func(t *testing.T, c *clustertest.Cluster) {
			for range 50 {
				start := time.Now()
				c.Do(c.Leader(), get("before"))
				if took := time.Since(start); took > 50*time.Millisecond {
					t.Errorf("a read took %v", took)
				}
				time.Sleep(100 * time.Millisecond)
			}
		})
	}
}
