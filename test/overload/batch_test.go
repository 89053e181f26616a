package overload

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/internal/testkit/testsize"
)

func TestMultiLockBatchDoesNotStarveSmallerCalls(t *testing.T) {
	testsize.Slow(t)
	for names, perSecond := range map[int]float64{1: 300, 30: 50} {
		t.Run(fmt.Sprint(names, " names"), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				c := startCluster(t, setup{
					nodes: 1, sync: 100 * time.Millisecond, clients: 2, names: names,
					deadline: 1800 * time.Millisecond,
				})
				const span = 10 * time.Second
				batch, end := &jobs{}, time.Now().Add(span)
				for i := range 60 {
					batch.Go(func() {
						time.Sleep(time.Duration(i) * 5 * time.Millisecond)
						for time.Now().Before(end) {
							c.runJob(c.sessions[i%len(c.sessions)], 100, time.Minute, batch)
						}
					})
				}
				small := c.offerJobs(perSecond, span)
				small.Wait()
				batch.Wait()
				// The log is saturated, so a few replies are late even if nothing is held back.
				done, failed := small.done.Load(), small.failed.Load()
				t.Logf("%d small jobs failed and %d succeeded", failed, done)
				if 10*failed > done+failed {
					t.Errorf("want at most a tenth to fail; there were %d signals", c.countSignals())
				}
				if batch.failed.Load() > 0 || batch.done.Load() < 200 {
					t.Errorf("%d jobs of the batch failed and %d succeeded, want 0 and at least 200",
						batch.failed.Load(), batch.done.Load())
				}
			})
		})
	}
}

func TestPeakOfMultiLocksOfAllSizesKeepsUsefulWork(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, setup{
			nodes: 1, sync: 100 * time.Millisecond, clients: 3, names: 20, deadline: time.Second,
		})
		const capacity, perSecond, seconds = 550, 900, 12
		peak := &jobs{}
		for i := range perSecond * seconds {
			peak.Go(func() { c.runJob(c.sessions[i%len(c.sessions)], 1+i%c.names, c.deadline, peak) })
			time.Sleep(time.Second / perSecond)
		}
		peak.Wait()
		useful := peak.done.Load() / seconds
		t.Logf("%d jobs/s with %d signals", useful, c.countSignals())
		if useful < capacity/2 {
			t.Errorf("want at least %d jobs/s", capacity/2)
		}
	})
}
