package overload

import (
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/internal/testkit/testsize"
)

func TestLargeReadsAloneCauseNoSignal(t *testing.T) {
	testsize.Slow(t)
	for name, test := range map[string]struct {
		writers, maxConnections int
		jobsPerSecond           float64
		deadline                time.Duration
	}{
		"other commands fill the connection":  {writers: 300, jobsPerSecond: 100},
		"a quota keeps batches sequential":    {maxConnections: 100, jobsPerSecond: 750},
		"one writer keeps batches sequential": {writers: 1, jobsPerSecond: 800},
		"a connection is nearly full": {
			writers: 1, jobsPerSecond: 1000, deadline: 3 * time.Second,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				s := bottlenecks["slow syncs and one client"].setup
				s.maxConnections = test.maxConnections
				s.deadline = max(s.deadline, test.deadline)
				c := startCluster(t, s)
				const span = 4 * time.Second
				var writers sync.WaitGroup
				for i := range test.writers {
					writers.Go(func() { c.writeKey(t, strconv.Itoa(i), span) })
					time.Sleep(time.Millisecond)
				}
				jobs := c.offerJobs(test.jobsPerSecond, span)
				writers.Wait()
				c.wantNoOverload(t, jobs)
			})
		})
	}
}

// writeKey keeps setting a key through the first client for a time.
func (c *cluster) writeKey(t *testing.T, key string, span time.Duration) {
	value := strings.Repeat("v", 1000)
	for end := time.Now().Add(span); time.Now().Before(end); {
		if _, err := c.dialed[0].Do(t.Context(), "SET", key, value); err != nil {
			t.Error(err)
			return
		}
	}
}
