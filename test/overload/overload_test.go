package overload

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/internal/testkit/testsize"
)

// A job with several names loads the log like as many plain ones, and costs the test less.
var bottlenecks = map[string]struct {
	setup
	capacity float64 // the most jobs per second at which a queue still drains
}{
	"slow syncs": {setup{
		nodes: 1, sync: 100 * time.Millisecond, clients: 8, names: 1, deadline: time.Second,
	}, 2600},
	"slow syncs and one client": {setup{
		nodes: 1, sync: 100 * time.Millisecond, clients: 1, names: 1, deadline: time.Second,
	}, 1400},
	"distant nodes": {setup{
		nodes: 3, roundTrip: 200 * time.Millisecond, clients: 8, names: 20, deadline: 2 * time.Second,
	}, 170},
	"slow apply loop": {setup{
		nodes: 1, applyPerKiB: 10 * time.Millisecond, clients: 4, names: 100, deadline: 2 * time.Second,
	}, 80},
}

func TestPeakKeepsUsefulWorkAndEnds(t *testing.T) {
	testsize.Slow(t)
	for name, test := range bottlenecks {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				c, span := startCluster(t, test.setup), 3*test.deadline
				c.offerJobs(2*test.capacity, span)
				if test.clients == 1 {
					// A single connection is signaled only once the node reads its callers' cancels,
					// about three deadlines into the peak. Its window adapts after that.
					span *= 3
				}
				peak := c.offerJobs(2*test.capacity, span)
				c.offerJobs(test.capacity/4, 2*test.deadline)
				after := c.offerJobs(test.capacity/4, test.deadline)
				peak.Wait()
				after.Wait()
				useful := float64(peak.done.Load()) / span.Seconds()
				t.Logf("%.0f jobs/s with %d signals", useful, c.countSignals())
				if useful < test.capacity/2 || c.countSignals() == 0 {
					t.Errorf("want at least %.0f jobs/s, and signals", test.capacity/2)
				}
				if failed := after.failed.Load(); failed > 0 {
					t.Errorf("%d jobs failed after the peak", failed)
				}
			})
		})
	}
}

func TestSlowClusterIsNotTakenForOverloaded(t *testing.T) {
	testsize.Slow(t)
	for name, test := range bottlenecks {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				c := startCluster(t, test.setup)
				for _, share := range []float64{0.08, 0.8} {
					jobs := c.offerJobs(share*test.capacity, 3*test.deadline)
					if jobs.Wait(); jobs.failed.Load() > 0 || c.countSignals() > 0 {
						t.Errorf("at %g of the capacity: %d failed jobs and %d signals, want none",
							share, jobs.failed.Load(), c.countSignals())
					}
				}
			})
		})
	}
}
